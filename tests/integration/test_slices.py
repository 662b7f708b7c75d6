"""Each test is in the fixed part of CI, or in exactly one slice. test_runner.py shows that tests/run runs
them."""

import pathlib
import re
import runpy
import shutil
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
SLICES = "tests/runner/slices"
TOOL = runpy.run_path(str(ROOT / SLICES))


def lines(*command, root=ROOT):
    return subprocess.check_output(command, cwd=root, text=True).splitlines()


def sliced(part, root=ROOT):
    """The tests of all its slices."""
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(root)
        slices = TOOL["read_parts"]((root / f"{SLICES}.ini").read_text())[part].divide()
    assert all(slices), "a slice is empty"
    return [test for tests in slices for test in tests]


def collected(suite, *options):
    listed = lines(*TOOL["COLLECT"], f"tests/{suite}", *options)
    return [f"tests/{suite}/{line}" for line in listed if "::" in line]


@pytest.fixture
def copy(tmp_path):
    for directory in "tests/runner", "tests/mutants":
        shutil.copytree(ROOT / directory, tmp_path / directory)
    return tmp_path


# test_runner.py pins the markers of the fixed part.
@pytest.mark.parametrize(
    "part, suite, fixed",
    [
        ("system", ["system"], "not full"),
        ("mysql", ["system", "--mysql"], "not deep and not full"),
        ("fleet", ["fleet"], "not full"),
        ("watchdog", ["watchdog"], None),
        ("bench", ["bench"], None),
    ],
)
def test_slices_have_the_rest_of_each_suite(monkeypatch, part, suite, fixed):
    monkeypatch.setenv("GALERA_LEASE_BENCH_SHORT", "1")
    rest = collected(*suite, "-m", f"not ({fixed})" if fixed else "")
    assert sorted(sliced(part)) == sorted(rest)


@pytest.mark.parametrize("release", ["bullseye", "trixie"])
def test_slices_have_the_rest_of_other_releases(release):
    rest = (ROOT / f"tests/debian/{release}.txt").read_text().partition("\n\n")[2]
    assert sorted(sliced(release)) == sorted(["unit", "integration", *re.findall("(?m)^tests.*", rest)])


def test_new_mutant_lands_in_a_slice(copy):
    (copy / "tests/mutants/new.patch").write_text("Driver: unit core\n")
    assert sorted(sliced("mutants", copy)) == sorted(path.stem for path in copy.glob("tests/mutants/*.patch"))


def test_new_file_lands_in_a_slice_unless_it_is_broken(copy):
    (copy / "tests/watchdog").mkdir()
    (copy / "tests/watchdog/pytest.ini").touch()
    (copy / "tests/watchdog/test_new.py").write_text("def test_it(): pass\n")
    assert sliced("watchdog", copy) == ["tests/watchdog/test_new.py::test_it"]
    (copy / "tests/watchdog/test_broken.py").write_text("import what_is_missing\n")
    with pytest.raises(SystemExit, match="what_is_missing"):
        sliced("watchdog", copy)


def test_commit_decides_the_slice(copy, monkeypatch):
    for variable in "GIT_AUTHOR_DATE", "GIT_COMMITTER_DATE":
        monkeypatch.setenv(variable, "2020-01-01T00:00:00Z")
    git = "git", "-C", copy, "-c", "user.name=test", "-c", "user.email=test@test.invalid"
    table = copy / f"{SLICES}.ini"
    table.write_text("[system]\nslices = 2\n[fleet]\nslices = 1\n")
    lines(*git, "init", "--quiet")
    lines(*git, "add", table)
    chosen = []
    for _ in range(12):
        lines(*git, "commit", "--allow-empty", "--message=next")
        chosen += lines(copy / SLICES, "of")
    assert set(chosen) == {"1", "2", "3"}
    table.write_text("[system]\nslices = 100\n")
    assert lines(copy / SLICES, "of", "HEAD~11") == chosen[:1]
