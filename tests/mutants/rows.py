"""Reads the mutants, and applies them to the sources. README.md describes the format."""

import collections
import contextlib
import functools
import pathlib
import re
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
SOURCE_FOLDERS = "sidecar", "sql", "hooks", "packaging", "tests/sim", "tests/model", "tests/lib"
CLUSTER_DRIVERS = "system", "trixie", "mysql", "fleet"
CLUSTER_WORKERS = 6  # of kill --clusters
HEADER_LINE = "(Also|What|Driver|Checker): "
COMMENT = r"(?: +/\*.*\*/$)?"  # after code, at the end of a line
STRING = r""" "(?:\\.|[^"\\\n])*" | '(?:\\.|[^'\\\n])*' """
C_TOKEN = re.compile(rf"/\*(?s:.*?)\*/ | //.* | ^\#include.* | \\$ | ({STRING} | \w+ | \S)", re.M | re.X)
SQL_TOKEN = re.compile(rf"--(?!\ only:|\ end\ only)(?:\ .*|$) | ({STRING} | \w+ | \S)", re.M | re.X)


class MutantError(Exception):
    """The mutant is invalid, or was not killed."""


@functools.cache
def files_by_name(root):
    found = collections.defaultdict(list)
    for path in (path for folder in SOURCE_FOLDERS for path in (root / folder).rglob("*") if path.is_file()):
        found[path.name].append(path)
    return found


def read(path):
    return path.read_text(errors="replace")


class Edit:
    """A line `File:`, and the lines of old and new text after it."""

    def __init__(self, text):
        self.file, *self.lines = text.strip("\n").split("\n")

    def side(self, sign):
        return "\n".join(line[1:] for line in self.lines if line[:1] in (" ", "", sign))

    def locate(self, root):
        """The file and the match. The old text has whole lines, but may be indented or wrapped anew."""
        old, new = self.side("-").split(), self.side("+").split()
        if not old or old == new or any(line[:1] not in " +-" for line in self.lines):
            raise MutantError(
                f"{self.file}: an edit needs old text, a change, and a blank, - or + on each line"
            )
        pattern = re.compile(r"^([ \t]*)" + rf"{COMMENT}\s+".join(map(re.escape, old)) + f"{COMMENT}$", re.M)
        files = files_by_name(root)
        found = [(path, match) for path in files.get(self.file, ()) for match in pattern.finditer(read(path))]
        if len(found) == 1:
            return found[0]
        if found:
            raise MutantError(f"{self.file} has the old text {len(found)} times: add a line around it")
        others = [name for name, paths in files.items() if any(pattern.search(read(path)) for path in paths)]
        hint = f", but {' and '.join(others)} has" if others else ""
        raise MutantError(f"{self.file} no longer has `{' '.join(old)[:60]}`{hint}")

    def replace(self, match, text):
        first = self.side("-").lstrip("\n")
        indent = match[1][len(first) - len(first.lstrip()) :]
        return text[: match.start()] + re.sub(r"(?m)^(?=.)", indent, self.side("+")) + text[match.end() :]


class Row:
    def __init__(self, rule, text):
        self.text = text.strip()
        self.header, *edits = self.text.split("\nFile: ")
        self.name, self.edits = self.header.partition("\n")[0], list(map(Edit, edits))
        self.rules = [rule, *" ".join(self.values("Also")).split()]
        stray = [line for line in self.header.split("\n")[1:] if not re.match(HEADER_LINE, line)]
        stray += re.findall(r"(?m)^(?:--- a|\+\+\+ b)/.*", self.text)
        if stray:
            raise MutantError(f"{self.name} has a line that is neither a header nor an edit: `{stray[0]}`")

    def values(self, key):
        return re.findall(rf"^{key}: (.*)", self.header, re.M)

    def mutated(self, root=ROOT):
        """The new text of each file that it changes."""
        texts, limits = {}, {}
        places = [(*edit.locate(root), edit) for edit in self.edits]
        for path, match, edit in sorted(places, key=lambda place: -place[1].start()):
            if match.end() > limits.get(path, match.end()):
                raise MutantError(f"two edits of {edit.file} overlap: join them")
            texts[path], limits[path] = edit.replace(match, texts.get(path, match.string)), match.start()
        return texts

    @contextlib.contextmanager
    def applied(self, root):
        texts = self.mutated(root)
        before = {path: path.read_bytes() for path in texts}
        try:
            for path, text in texts.items():
                path.write_text(text)
            yield
        finally:
            for path, data in before.items():
                path.write_bytes(data)


@functools.cache
def load(root=ROOT):
    """All mutants, by name."""
    rows = {}
    for path in sorted((root / "tests/mutants").glob("*.txt")):
        for text in re.split(r"(?m)^== ", path.read_text())[1:]:
            row = Row(re.sub(r"^r0?(?=\d)", "R", path.stem), text)
            if rows.setdefault(row.name, row) is not row:
                raise MutantError(f"two mutants have the name {row.name}")
    return rows


def code_of(text, suffix):
    """The text without comments. In C and SQL also without its line breaks and includes."""
    token = {".c": C_TOKEN, ".h": C_TOKEN, ".sql": SQL_TOKEN}.get(suffix)
    return list(filter(None, token.findall(text) if token else re.split(r"(?m)^\s*#(?!!).*|\n", text)))


def effect_of(text):
    """The drivers of a row, and the code that it removes and adds."""
    lines = re.findall(r"(?m)^(?:Driver: |Checker: |[-+]).*", text)
    return tuple(code_of("\n".join(lines), ".c"))


def changed_since(commit, rows, root=ROOT):
    """The ROWS that are new or changed, or whose source has changed. A move or a comment changes nothing."""

    def git(*arguments):
        done = subprocess.run(["git", *arguments], cwd=root, capture_output=True, text=True, check=False)
        if done.returncode > 1:
            raise MutantError(f"cannot compare with {commit}: {done.stderr.strip()}")
        return done.stdout

    old_files = git("ls-tree", "-r", "--name-only", commit).splitlines()
    old_rows = git("grep", "-h", "", commit, "--", "tests/mutants/*.txt")
    old_effects = set(map(effect_of, re.split(r"(?m)^== ", old_rows)))

    @functools.cache
    def is_unchanged(path):
        versions = (git("show", f"{commit}:{old}") for old in old_files if old.endswith(f"/{path.name}"))
        return code_of(read(path), path.suffix) in (code_of(text, path.suffix) for text in versions)

    return [
        row
        for row in rows
        if effect_of(row.text) not in old_effects or not all(map(is_unchanged, row.mutated(root)))
    ]
