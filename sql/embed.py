#!/usr/bin/env python3
"""Turns the schema files into the C tables of sidecar/database/schema/part.h: embed.py OUTPUT FILE...

The lines from "-- only: SERVER..." to the next such line, or to "-- end only", are for those servers alone.

It knows only the forms of statement that sql/ uses. Any other form fails the build.
"""

import dataclasses
import hashlib
import json
import pathlib
import re
import sys
from collections.abc import Iterator

from dynamic import wrap_procedures

# The kind of a part, how its statement begins, and its name as init reports it.
FORMS = [
    ("SESSION", r"SET SESSION (\S+)", r"\1"),
    ("DATABASE", r"CREATE DATABASE IF NOT EXISTS (\w+)", r"DATABASE \1"),
    ("TABLE", r"CREATE TABLE IF NOT EXISTS galera_lease\.(\w+)", r"TABLE \1"),
    ("INDEX", r"ALTER TABLE \S+ ADD INDEX IF NOT EXISTS (\w+)", r"INDEX \1"),
    ("CODE", r"CREATE OR REPLACE [^.]* (VIEW|PROCEDURE|FUNCTION) galera_lease\.(\w+)", r"\1 \2"),
    ("ACCOUNT", r"CREATE USER IF NOT EXISTS (\S+)", r"USER \1"),
    ("GRANT", r"GRANT (.*)", r"\1"),
    ("ROWS", r"(?:INSERT IGNORE|REPLACE) INTO galera_lease\.(\w+)", r"ROWS \1"),
]
SERVERS = ("mariadb", "mysql", "pxc")
# Never dropped. Controllers call the first two (30_fencing.sql), and renewals on PXC need the others.
PERMANENT = (
    "PROCEDURE guard",
    "PROCEDURE refuse_writes",
    "PROCEDURE show_binary_log",
    "FUNCTION count_replication_filters",
)
EITHER_SECURITY = "INVOKER /* or DEFINER */"
SIGNATURE = re.compile(r"^(?:PROCEDURE|FUNCTION) galera_lease\..*?SQL SECURITY", re.M | re.S)
BARE_TEXT_TYPE = re.compile(r"\b([A-Z]*TEXT\b|[A-Z]*CHAR\(\d+\))(?!\s+CHARACTER SET)")
NOT_A_COLUMN = re.compile(r"(PRIMARY|UNIQUE|FOREIGN|KEY|INDEX|CONSTRAINT|CHECK)\b")


@dataclasses.dataclass
class Part:
    kind: str
    name: str
    sql: str

    @property
    def digest(self) -> str:
        """Databases store it in schema_code. Another formula would make init replace all code."""
        return hashlib.sha256(self.sql.encode()).hexdigest()[:32]


def add_character_sets(signature: re.Match[str]) -> str:
    """MySQL takes a parameter's default from the session's database, and not from the routine's."""
    return BARE_TEXT_TYPE.sub(r"\1 CHARACTER SET utf8mb4 COLLATE utf8mb4_bin", signature[0])


def select(text: str, server: str) -> str:
    """Returns the lines for SERVER, without the marks, and in the form that it needs."""
    kept, wanted = [], list(SERVERS)
    for line in text.splitlines(keepends=True):
        if line.startswith("-- only:"):
            wanted = line.split()[2:]
            if not wanted or not set(wanted) < set(SERVERS):
                raise ValueError(f"this names no known server: {line}")
        elif line == "-- end only\n":
            wanted = list(SERVERS)
        elif server in wanted:
            kept.append(line)
    if wanted != list(SERVERS):
        raise ValueError('the file lacks an "-- end only"')
    text = "".join(kept)
    return wrap_procedures(text) if server == "mariadb" else SIGNATURE.sub(add_character_sets, text)


def add_index_if_missing(alter: str, index: str) -> list[str]:
    """MySQL has no IF NOT EXISTS for an index."""
    return [
        "SET @galera_lease_ddl = (SELECT IF(COUNT(*) > 0, 'DO 0',\n"
        f"    '{alter.replace(' IF NOT EXISTS', '', 1)}')\n"
        "    FROM information_schema.statistics WHERE table_schema = 'galera_lease'\n"
        f"    AND table_name = '{table_of(alter)}' AND index_name = '{index}')",
        "PREPARE galera_lease_ddl FROM @galera_lease_ddl",
        "EXECUTE galera_lease_ddl",
    ]


def choose_security(view: str, name: str) -> list[str]:
    """A grant on one view is enough to read it only if that view is DEFINER (R29.2)."""
    head, _, rest = view.replace("\\", "\\\\").replace("'", "''").partition(EITHER_SECURITY)
    granted = " OR\n    ".join(
        f"EXISTS (SELECT 1 FROM information_schema.{kind}_privileges\n"
        f"        WHERE table_schema = 'galera_lease' AND table_name = '{name}')"
        for kind in ("table", "column")
    )
    return [
        f"SET @galera_lease_ddl = CONCAT('{head}', IF(\n    {granted}, 'DEFINER', 'INVOKER'), '{rest}')",
        "PREPARE galera_lease_ddl FROM @galera_lease_ddl",
        "EXECUTE galera_lease_ddl",
    ]


def table_of(alter: str) -> str:
    return alter.partition("galera_lease.")[2].split()[0]


def steps(part: Part, server: str) -> list[str]:
    """The statements that create or replace the part. MySQL can replace only a view in one step."""
    kind, _, name = part.name.partition(" ")
    if EITHER_SECURITY in part.sql:
        return choose_security(part.sql, name)
    if server != "mariadb" and kind == "INDEX":
        return add_index_if_missing(part.sql, name)
    if server != "mariadb" and kind in ("PROCEDURE", "FUNCTION"):
        return [f"DROP {kind} IF EXISTS galera_lease.{name}", part.sql.replace(" OR REPLACE", "", 1)]
    return [part.sql]


def script(text: str, server: str) -> str:
    """The file for a command-line client, which cannot look at what exists."""
    text = select(text, server)
    for part in list(map(classify, split(text))):
        if steps(part, server) == [part.sql]:
            continue
        is_routine = part.name.startswith(("PROCEDURE", "FUNCTION"))
        new = ("$$\n" if is_routine else ";\n").join(steps(part, server))
        if part.name in PERMANENT:
            new = steps(part, server)[-1].replace(" galera_lease.", " IF NOT EXISTS galera_lease.", 1)
        before, after = re.split("\n+".join(map(re.escape, part.sql.splitlines())), text, maxsplit=1)
        text = before + new + after
    return text


def split(text: str) -> Iterator[str]:
    """Yields the statements, without empty lines and leading comments. Each ends at the end of a line."""
    delimiter = ";"
    lines: list[str] = []
    for line in text.splitlines():
        if line.startswith("DELIMITER "):
            delimiter = line.split()[1]
        elif line and (lines or not line.startswith(("--", "USE "))):  # init sends its own USE
            lines.append(line)
            if line.endswith(delimiter):
                yield "\n".join(lines).removesuffix(delimiter)
                lines = []
    if lines:
        raise ValueError(f"the file ends inside a statement: {lines[0]}")


def classify(sql: str) -> Part:
    for kind, start, name in FORMS:
        match = re.match(start, " ".join(sql.split()))
        if match:
            return Part(kind, match.expand(name), sql)
    raise ValueError(f"init does not know this form of statement: {sql}")


def columns(create_table: str) -> list[str]:
    """Returns the definitions of the columns. Each begins with the column's name."""
    items = [""]
    depth = 0
    for token in re.findall(r"'[^']*'|--.*|\s+|.", create_table.partition("(")[2]):
        depth += (token == "(") - (token == ")")
        if depth < 0:
            break
        if token == "," and depth == 0:
            items.append("")
        elif not token.startswith("--"):
            items[-1] += " " if token.isspace() else token
    return [item.strip() for item in items if not NOT_A_COLUMN.match(item.strip())]


def c_string(text: str) -> str:
    """JSON and C escape ASCII text in the same way."""
    return "\n        ".join(json.dumps(line) for line in text.splitlines(keepends=True) or [""])


def c_list(texts: list[str]) -> str:
    return "(const char *const[]){" + "".join(f"\n        {c_string(text)}," for text in texts) + " NULL}"


def c_part(part: Part, server: str, file: str, step: str) -> str:
    fields = {
        "kind": f"SCHEMA_PART_{part.kind}",
        "file": file,
        "step": c_string(step),
        "name": c_string(part.name),
        "digest": c_string(part.digest),
        "sql": c_list(steps(part, server)),
    }
    if part.kind == "TABLE":
        fields["columns"] = c_list(columns(part.sql))
    if part.kind == "INDEX":
        fields["table"] = c_string("TABLE " + table_of(part.sql))
    if server != "mariadb" and part.name in PERMANENT:
        body = part.sql[part.sql.index("BEGIN\n") :]
        fields["permanent_body"] = c_string(hashlib.sha256(body.encode()).hexdigest())
    return "    {" + ",\n     ".join(f".{name} = {value}" for name, value in fields.items()) + "},"


def c_schema(server: str, texts: dict[str, str]) -> list[str]:
    files, parts = [], []
    for name, text in texts.items():
        file = "SCHEMA_FILE_" + name.removesuffix(".sql").partition("_")[2].upper()
        files.append(f"    [{file}] = {c_string(script(text, server))},")
        for number, sql in enumerate(split(select(text, server)), 1):
            parts.append(c_part(classify(sql), server, file, f"{name}, statement {number}"))
    return [
        f"static const struct schema_part {server}_parts[] = {{",
        *parts,
        "    {0},",
        "};",
        f'static_assert({len(parts)} <= SCHEMA_PARTS_MAX, "raise SCHEMA_PARTS_MAX");',
        f"static const char *const {server}_files[] = {{",
        *files,
        "};",
    ]


def main(output: str, paths: list[str]) -> None:
    texts = {path.name: path.read_text(encoding="ascii") for path in map(pathlib.Path, paths)}
    lines = [
        "/* Generated from sql/ by embed.py. */",
        '#include "database/schema/part.h"',
        *(line for server in SERVERS for line in c_schema(server, texts)),
        "const struct schema_text schema_texts[] = {",
        *(f"    [SERVER_{server.upper()}] = {{{server}_parts, {server}_files}}," for server in SERVERS),
        "};",
        "",
    ]
    pathlib.Path(output).write_text("\n".join(lines), encoding="ascii")


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
