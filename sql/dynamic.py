"""R30.6: rewrites the procedures for MariaDB, so that each statement on our tables is dynamic SQL.

A session keeps each procedure that it has called. After DDL on a table, MariaDB 11 parses the kept statements
on that table again, and crashes if Galera aborts the transaction meanwhile. The text of an EXECUTE IMMEDIATE
is new at each run, also in a loop, so the server never parses it again.

Conditions, loops, handlers and calls stay in the procedure. Each statement keeps its text, and runs in a
block that declares the variables that it names. So they have the same types and collations as outside.
"""

import re
import textwrap

# Users' triggers and functions call it, and must not run dynamic SQL. The server does not crash there.
KEPT = "guard_row"

PROCEDURE = re.compile(
    r"^(PROCEDURE galera_lease\.(\w+)\((.*?)\)\n    [A-Z].*?BEGIN\n)(.*?)(?=^END\$\$)", re.M | re.S
)
PARAMETER = re.compile(r"(?:IN|OUT|INOUT) (\w+) (.*?)(?:, (?=IN |OUT |INOUT )|$)")
VARIABLES = re.compile(r"\bDECLARE (?!EXIT |CONTINUE )(\w+(?:,\s+\w+)*) (.*?)(?:\s+DEFAULT\b.*)?;", re.S)
# A bare END closes a BEGIN, or the CASE of an expression.
BRACKET = re.compile(r"\b(?:BEGIN|CASE|END(?!\s+(?:IF|LOOP|REPEAT|WHILE)\b)(?:\s+CASE)?)\b")
STATEMENT = re.compile(r"^( +)(?:SELECT|INSERT|UPDATE|DELETE|REPLACE|SET STATEMENT)\b", re.M)
CURSOR = re.compile(r"\bCURSOR\b|\bFOR \w+ IN\b")
OUR_TABLE = re.compile(r"(?<!CALL )(?<!@)\bgalera_lease\.\w")
INTO = re.compile(r"(?<!INSERT )(?<!IGNORE )(?<!REPLACE )\bINTO\s+(\w+(?:,\s+\w+)*)")
# This query belongs to the write before it: outside that statement's block, ROW_COUNT() is another one.
ROW_COUNT_QUERY = re.compile(r";\s+SELECT ROW_COUNT\(\)")
ABORT_HANDLER = "DECLARE EXIT HANDLER FOR 1317 CALL galera_lease.report_abort();"


def code_of(text: str) -> str:
    """TEXT with blanks in place of its strings and comments, and of what begins a ROW_COUNT_QUERY."""
    pattern = rf"'(?:[^'\\]|\\.)*'|-- .*|{ROW_COUNT_QUERY.pattern}"
    return re.sub(pattern, lambda found: " " * len(found[0]), text)


def wrap_statement(sql: str, types: dict[str, str]) -> str:
    """Results leave the block in user variables. Those get the old values first, for a query with no row."""
    targets = []
    if into := INTO.search(code_of(sql)):
        targets = [(name, f"@galera_lease_{n}") for n, name in enumerate(re.findall(r"\w+", into[1]), 1)]
        sql = sql[: into.start(1)] + ", ".join(carrier for _, carrier in targets) + sql[into.end(1) :]
    words = re.findall(r"(?<![\w.@])\w+", code_of(sql).lower())
    used = [name for name in types if name in words]
    block = "".join(f"DECLARE {name} {types[name]} DEFAULT ?;\n" for name in used) + sql
    quoted = textwrap.indent(block, "    ").replace("\\", "\\\\").replace("'", "''")
    lines = [f"EXECUTE IMMEDIATE 'BEGIN NOT ATOMIC\n{quoted}\nEND'{' USING ' * bool(used)}{', '.join(used)};"]
    if targets:
        lines.insert(0, f"SET {', '.join(f'{carrier} = {name}' for name, carrier in targets)};")
        lines.append(f"SET {', '.join(f'{name} = {carrier}' for name, carrier in targets)};")
    return "BEGIN\n" + textwrap.indent("\n".join([ABORT_HANDLER, *lines]), "    ") + "\nEND;"


def follow_scopes(scopes: list[dict[str, str]], code: str) -> None:
    """Applies CODE, up to a semicolon, to the types of the variables in each open block."""
    for bracket in BRACKET.findall(code):
        if not bracket.startswith("END"):
            scopes.append({})
        elif len(scopes) > 1:
            scopes.pop()
        else:
            raise ValueError(f"an END has no BEGIN:{code}")
    if variables := VARIABLES.search(code):
        scopes[-1].update(dict.fromkeys(re.findall(r"\w+", variables[1]), " ".join(variables[2].split())))


def wrap_body(body: str, parameters: dict[str, str]) -> str:
    pieces, scopes = [], [dict(parameters)]
    for found in re.finditer(r"[^;]*;|[^;]+", code_of(body)):
        text, first = body[found.start() : found.end()], STATEMENT.search(found[0])
        follow_scopes(scopes, found[0])
        if table := OUR_TABLE.search(found[0]):
            if not first or table.start() < first.start() or CURSOR.search(found[0]):
                raise ValueError(f"only a statement that begins a line may name a table; no cursor:{text}")
            sql = textwrap.dedent(text[first.start() :])
            wrapped = wrap_statement(sql, {name: kind for scope in scopes for name, kind in scope.items()})
            text = text[: first.start()] + textwrap.indent(wrapped, first[1])
        pieces.append(text)
    if len(scopes) > 1:
        raise ValueError(f"a BEGIN has no END:\n{body}")
    return "".join(pieces)


def wrap_procedure(found: re.Match[str]) -> str:
    head, name, parameters, body = found.groups()
    if name == KEPT:
        return found[0]
    if re.search(r"ROW_COUNT|FOR NOT FOUND\s+SET", code_of(body)):
        raise ValueError(f"{name}: dynamic SQL changes ROW_COUNT(), and what a NOT FOUND handler sets")
    return head + wrap_body(body, dict(PARAMETER.findall(" ".join(parameters.split()))))


def wrap_procedures(text: str) -> str:
    wrapped, count = PROCEDURE.subn(wrap_procedure, text)
    if count != len(re.findall(r"\bPROCEDURE galera_lease\.\w+\(", text)):
        raise ValueError("a procedure does not have the layout of the others")
    return wrapped
