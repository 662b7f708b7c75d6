"""tests/mutants: a mutant survives a move, never changes another place, and dies only by its own test."""

import pathlib
import runpy
import subprocess

import pytest

FOLDER = pathlib.Path(__file__).parent.parent / "mutants"
ROWS = runpy.run_path(str(FOLDER / "rows.py"))
MUTANT = "== late\nFile: a.c\n-if (now < end)\n+if (now)\n     renew();\n"
SOURCE = '#include "core/a.h"\n{\n    if (now < end)\n        renew();\n}\n'


def make(root, files):
    for name, text in ({"tests/mutants/r01.txt": MUTANT} | files).items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    ROWS["load"].cache_clear()
    ROWS["files_by_name"].cache_clear()
    return ROWS["load"](root)["late"]


@pytest.mark.parametrize("source", [SOURCE, SOURCE.replace("< end", "< /* why */\n        end")])
def test_row_applies_in_any_folder_and_is_undone(tmp_path, source):
    row, path = make(tmp_path, {"sidecar/x/y/a.c": source, "sidecar/a.c": ""}), tmp_path / "sidecar/x/y/a.c"
    with row.applied(tmp_path):
        assert path.read_text() == SOURCE.replace(" < end", "")
    assert path.read_text() == source and row.rules == ["R1"]


@pytest.mark.parametrize(
    "files, error",
    [
        ({"sidecar/a.c": SOURCE * 2}, "2 times"),
        ({"sidecar/a.c": SOURCE, "sidecar/x/a.c": SOURCE}, "2 times"),
        ({"sidecar/a.c": SOURCE.replace("if", "else if")}, "no longer has"),
        ({"sidecar/b.c": SOURCE}, "but b.c has"),
        ({"sidecar/a.c": SOURCE, "tests/mutants/r02.txt": MUTANT}, "two mutants"),
        ({"tests/mutants/r01.txt": MUTANT.replace("File:", "@@ -1 +1 @@\nFile:")}, "neither a header"),
        ({"tests/mutants/r01.txt": MUTANT + "+++ b/a.c\n"}, "neither a header"),
    ],
)
def test_doubtful_row_is_refused(tmp_path, files, error):
    with pytest.raises(ROWS["MutantError"], match=error):
        make(tmp_path, files).mutated(tmp_path)


def test_only_a_change_of_source_or_row_selects_it(tmp_path):
    def is_selected(files, commit="HEAD"):
        return bool(ROWS["changed_since"](commit, [make(tmp_path, files)], tmp_path))

    make(tmp_path, {"sidecar/core/a.c": SOURCE})
    commit = "git init -q; git add .; git -c user.name=test -c user.email=test@example.invalid commit -qm a"
    subprocess.run(f"{commit} && rm -r sidecar", shell=True, cwd=tmp_path, check=True)
    assert not is_selected({"sidecar/lease/a.c": SOURCE.replace("core/", "lease/"), "sidecar/b.c": ""})
    assert not is_selected({"tests/mutants/r01.txt": MUTANT.replace("File:", "What: new words.\nFile:")})
    assert not is_selected({"sidecar/lease/a.c": "/* A member's\n * lease. */\n" + SOURCE})
    assert is_selected({"tests/mutants/r01.txt": MUTANT.replace("(now)", "(end)")})
    assert is_selected({"sidecar/lease/a.c": SOURCE + "int x;\n"})
    with pytest.raises(ROWS["MutantError"], match="cannot compare"):
        is_selected({}, "no-such-commit")


@pytest.mark.parametrize(
    "suffix, text, counts",
    [
        (".c", 'f("/* WORD */");', True),
        (".c", 'f(\'"\'); /* "WORD" */', False),
        (".sql", "DO 1; -- WORD", False),
        (".sql", "DO '-- WORD';", True),
        (".sql", "-- only: WORD", True),
        ("", "  # WORD", False),
        ("", "echo $# WORD", True),
    ],
)
def test_only_comments_are_ignored(suffix, text, counts):
    assert ("WORD" in str(ROWS["code_of"](text, suffix))) == counts


@pytest.fixture
def kill(monkeypatch):
    monkeypatch.syspath_prepend(FOLDER)
    return runpy.run_path(str(FOLDER / "kill"))


def test_failure_before_a_crash_is_a_kill(kill):
    output = (
        "[  FAILED  ] test_first\n[  ERROR   ] --- Test failed with exception: Segmentation fault(11)\n"
        "[  FAILED  ] test_crashes\n[  FAILED  ] test_later\n"
    )
    assert kill["Driver"]("unit db", "test_first").failures(output, None) == ["test_first"]


def test_safety_rule_needs_a_mutant_with_an_existing_test(kill):
    assert "R5, which prevents two controllers" in kill["uncovered"]([])
    assert not any(text.startswith("R20") for text in kill["uncovered"]([]))
    with pytest.raises(kill["MutantError"], match="there is no test"):
        kill["Driver"]("system test_guard.py::test_absent", "test_absent")
