"""Finds our statements in the source, and their write sets in a binary log."""

import dataclasses
import re
import struct

from members.sidecars import ROOT

# The first word of a writing statement. Names of privileges, FOR UPDATE and REPLACE() do not match.
WRITE = re.compile(
    r"(?<!FOR )(?<!KEY )(?:INSERT|REPLACE|UPDATE|DELETE)(?=\s)(?!\s+(?:ON\b|\())(?<!OR REPLACE)"
)
C_STRING = r'"(?:[^"\\\n]|\\.)*"'
C_TEXT = rf"(?:(?:{C_STRING}|\b[A-Z]\w+)\s*)+"  # adjacent strings and macros
XID, TABLE_MAP, ROW_CHANGES, ANNOTATION = 16, 19, (23, 24, 25), 160  # types of events
HEADER_SIZE = 19


def c_texts():
    """(file, text) for each string of sidecar/, with the macros around it. An unknown part becomes %s."""
    sources = {}
    for path in sorted((ROOT / "sidecar").rglob("*.[ch]")):
        text = path.read_text().replace("\\\n", " ")
        sources[path] = re.sub(rf"({C_STRING})|/\*.*?\*/|'\\?\"'", lambda m: m[1] or "", text, flags=re.S)
    macros = dict(re.findall(r'#define (\w+) +(".*)', "\n".join(sources.values())))

    def expand(text):
        parts = re.findall(rf"{C_STRING}|\w+", text)
        return "".join(p[1:-1] if p[0] == '"' else expand(macros[p]) if p in macros else "%s" for p in parts)

    return [
        (str(path.relative_to(ROOT / "sidecar")), expand(text))
        for path, source in sources.items()
        for text in re.findall(C_TEXT, re.sub(r"#define \w+", ";", source))
        if '"' in text
    ]


def c_writes():
    """Maps "file: statement" to a pattern for its logged text."""
    return {
        f"{path}: {sql}": ".*".join(map(re.escape, re.split(r"%+\w", sql)))
        for path, text in c_texts()
        for sql in (text[found.start() :].partition(";")[0] for found in WRITE.finditer(text))
    }


def script_writes():
    """The same for the statements of sql/ outside routines, by their first lines."""
    return {
        f"{path.name}: {line}": re.escape(line.rstrip(";$"))
        for path in ROOT.glob("sql/*.sql")
        for line in path.read_text().splitlines()
        if WRITE.match(line)
    }


def routines(node, kind):
    """Maps each name to its CREATE statement, without comments."""
    names = node.query("SELECT name FROM mysql.proc WHERE db = 'galera_lease' AND type = %s", kind)
    return {
        name: re.sub("-- .*", "", node.query(f"SHOW CREATE {kind} galera_lease.`{name}`")[0][2])
        for (name,) in names
    }


def mark_procedure_writes(node):
    """Puts a numbered comment into each writing statement. Returns a map like that of c_writes()."""
    writes = {}
    for name, text in routines(node, "PROCEDURE").items():

        def mark(found):
            sql, tag = " ".join(text[found.start() :].partition(";")[0].split()), f"<{len(writes)}>"
            writes[f"{name}: {sql} {tag}"] = f" write {tag} "
            return f"{found[0]} /* write {tag} */"

        if (marked := WRITE.sub(mark, text)) != text:
            node.query_retry(marked.replace("CREATE", "CREATE OR REPLACE", 1), database="galera_lease")
    return writes


@dataclasses.dataclass
class WriteSet:
    statements: list
    opened: set  # the tables that were open for writing
    changed: set


def read_events(path):
    data, at = path.read_bytes(), 4
    while at < len(data):
        kind, size = struct.unpack_from("<4xB4xI", data, at)
        yield kind, data[at + HEADER_SIZE : at + size]
        at += size


def logged_write_sets(node):
    current, tables = WriteSet([], set(), set()), {}
    for name, *_ in node.query("SHOW BINARY LOGS"):
        for kind, body in read_events(node.binlog / name):
            if kind == ANNOTATION:
                current.statements.append(body.decode(errors="replace"))
            elif kind == TABLE_MAP:
                names = body[8:].split(b"\0")[:2]  # each begins with its length
                tables[body[:6]] = ".".join(part[1:].decode() for part in names)
                current.opened.add(tables[body[:6]])
            elif kind in ROW_CHANGES:
                current.changed.add(tables[body[:6]])
            elif kind == XID:
                yield current
                current = WriteSet([], set(), set())
