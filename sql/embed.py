#!/usr/bin/env python3
"""Turns the schema files into the C tables of sidecar/schema/part.h: embed.py OUTPUT FILE...

It knows only the forms of statement that sql/ uses. Any other form fails the build.
"""

import dataclasses
import hashlib
import json
import pathlib
import re
import sys
from collections.abc import Iterator

# The kind of a part, how its statement begins, and its name as init reports it.
FORMS = [
    ("SESSION", r"SET SESSION (\S+)", r"\1"),
    ("DATABASE", r"CREATE DATABASE IF NOT EXISTS (\w+)", r"DATABASE \1"),
    ("TABLE", r"CREATE TABLE IF NOT EXISTS galera_lease\.(\w+)", r"TABLE \1"),
    ("COLUMNS", r"ALTER TABLE galera_lease\.(\w+)", r"COLUMNS \1"),
    ("CODE", r"CREATE OR REPLACE [^.]* (VIEW|PROCEDURE|FUNCTION|TRIGGER) galera_lease\.(\w+)", r"\1 \2"),
    ("INDEX", r"CREATE INDEX IF NOT EXISTS (\w+)", r"INDEX \1"),
    ("ACCOUNT", r"CREATE (USER|ROLE) IF NOT EXISTS (\S+)", r"\1 \2"),
    ("GRANT", r"GRANT ([^(]*)(?:\([^)]*\) )?(.*)", r"\1\2"),  # without the list of columns
    ("ROWS", r"(?:INSERT IGNORE|REPLACE) INTO galera_lease\.(\w+)", r"ROWS \1"),
]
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


def split(text: str) -> Iterator[str]:
    """Yields the statements, without empty lines and leading comments. Each ends at the end of a line."""
    delimiter = ";"
    lines: list[str] = []
    for line in text.splitlines():
        if line.startswith("DELIMITER "):
            delimiter = line.split()[1]
        elif line and (lines or not line.startswith("--")):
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
    return "\n        ".join(json.dumps(line) for line in text.splitlines(keepends=True))


def c_part(part: Part, file: str, step: str) -> str:
    fields = {
        "kind": f"SCHEMA_PART_{part.kind}",
        "file": file,
        "step": c_string(step),
        "name": c_string(part.name),
        "digest": c_string(part.digest),
        "sql": c_string(part.sql),
    }
    if part.kind == "TABLE":
        definitions = "".join(f"\n        {c_string(column)}," for column in columns(part.sql))
        fields["columns"] = f"(const char *const[]){{{definitions} NULL}}"
    return "    {" + ",\n     ".join(f".{name} = {value}" for name, value in fields.items()) + "},"


def main(output: str, paths: list[str]) -> None:
    files, parts = [], []
    for path in map(pathlib.Path, paths):
        text = path.read_text(encoding="ascii")
        file = "SCHEMA_FILE_" + path.stem.partition("_")[2].upper()
        files.append(f"    [{file}] = {c_string(text)},")
        for number, sql in enumerate(split(text), 1):
            parts.append(c_part(classify(sql), file, f"{path.name}, statement {number}"))
    lines = [
        "/* Generated from sql/ by embed.py. */",
        '#include "schema/part.h"',
        "const char *const schema_files[] = {",
        *files,
        "};",
        "const struct schema_part schema_parts[] = {",
        *parts,
        "    {0},",
        "};",
        f'_Static_assert({len(parts)} <= SCHEMA_PARTS_MAX, "raise SCHEMA_PARTS_MAX");',
        "",
    ]
    pathlib.Path(output).write_text("\n".join(lines), encoding="ascii")


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
