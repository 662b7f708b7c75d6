"""tests/mutants/refresh on a small tree: the refreshed patch makes the same mutation, or is left alone."""

import difflib
import pathlib
import shutil
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
CODE = """\
void renew(struct lease *l)
{
    read_clock(l);
    if (l->now < l->deadline && confirmed(l))
        extend(l, true);
    log_renewal(l);
    wake(l);
}
"""
MUTATED = CODE.replace("l->now < l->deadline && ", "").replace("    wake", "    extend(l, false);\n    wake")
PATCH = "Rule: R1\nChecker: CORE confirmed(l)\ndiff --git a/a.c b/a.c\n" + "".join(
    difflib.unified_diff(CODE.splitlines(True), MUTATED.splitlines(True), "a/a.c", "b/a.c")
)


def refresh(tree, files, *options):
    for script in ("tests/mutants/refresh", "tests/lint/list-sources"):
        (tree / script).parent.mkdir(parents=True)
        shutil.copy(ROOT / script, tree / script)
    for name, text in (files | {"tests/mutants/m.patch": PATCH}).items():
        (tree / name).write_text(text)
    done = subprocess.run([tree / "tests/mutants/refresh", *options], capture_output=True, text=True)
    return done, (tree / "tests/mutants/m.patch").read_text()


@pytest.mark.parametrize(
    "name, old, new, options",
    [
        ("b.c", "", "", []),
        ("a.c", "confirmed", "is_committed", []),
        ("b.c", "extend", "prolong", []),
        ("b.c", "read_clock(l)", "l->now = now()", []),
        ("a.c", "\n    ", "\n        ", []),
        ("a.c", "&& ", "&&\n        ", []),
        ("a.c", "deadline", "time.end", ["--rename", "deadline=time.end"]),
    ],
)
def test_patch_follows_the_code(tmp_path, name, old, new, options):
    done, patch = refresh(tmp_path, {name: CODE.replace(old, new)}, *options)
    assert done.returncode == 0 and "kill m\n" in done.stdout, done
    assert patch.startswith("Rule: R1\nChecker: CORE confirmed(l)\n".replace(old, new))
    subprocess.run(["patch", "-p1", "--batch", "--fuzz=0"], cwd=tmp_path, input=patch, text=True, check=True)
    assert (tmp_path / name).read_text() == MUTATED.replace(old, new)


@pytest.mark.parametrize(
    "files, reason",
    [
        ({"a.c": CODE.replace("<", "<=")}, "has changed"),
        ({"a.c": CODE.replace("deadline", "start") + "int deadline;\n"}, "has changed"),
        ({"b.c": CODE, "c.c": CODE}, "b.c:4 and c.c:4"),
    ],
)
def test_uncertain_patch_is_named_and_kept(tmp_path, files, reason):
    done, patch = refresh(tmp_path, files)
    assert done.returncode == 1 and "FAIL m: " in done.stdout and reason in done.stdout, done
    assert patch == PATCH


def test_patch_that_applies_is_kept(tmp_path):
    done, patch = refresh(tmp_path, {"a.c": "int shifted;\n" + CODE})
    assert (done.returncode, patch) == (0, PATCH)
