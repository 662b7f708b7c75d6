"""Each test that CI leaves out is in exactly one slice. test_runner.py shows that tests/run runs them."""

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


# test_runner.py pins the markers of CI.
@pytest.mark.parametrize(
    "part, suite, in_ci",
    [
        ("system", ["system"], "not slice"),
        ("mysql", ["system", "--mysql"], None),
        ("fleet", ["fleet"], "not slice"),
        ("watchdog", ["watchdog"], None),
        ("bench", ["bench"], None),
    ],
)
def test_slices_have_the_rest_of_each_suite(monkeypatch, part, suite, in_ci):
    monkeypatch.setenv("GALERA_LEASE_BENCH_SHORT", "1")
    rest = collected(*suite, "-m", f"not ({in_ci})" if in_ci else "")
    assert sorted(sliced(part)) == sorted(rest)


@pytest.mark.parametrize("release", ["bullseye", "trixie"])
def test_slices_have_all_tests_of_other_releases(release):
    listed = re.findall("(?m)^tests.*", (ROOT / f"tests/debian/{release}.txt").read_text())
    assert sorted(sliced(release)) == sorted(["unit", "integration", "quickstart", *listed])


def test_new_mutant_lands_in_a_slice(copy):
    (copy / "tests/mutants/new.txt").write_text("== new\nDriver: unit core\n")
    rows = "".join(path.read_text() for path in copy.glob("tests/mutants/*.txt"))
    assert sorted(sliced("mutants", copy)) == sorted(re.findall(r"(?m)^== (.*)", rows))


def test_new_file_lands_in_a_slice_unless_it_is_broken(copy):
    (copy / "tests/watchdog").mkdir()
    (copy / "tests/watchdog/pytest.ini").touch()
    (copy / "tests/watchdog/test_new.py").write_text("def test_it(): pass\n")
    assert sliced("watchdog", copy) == ["tests/watchdog/test_new.py::test_it"]
    (copy / "tests/watchdog/test_broken.py").write_text("import what_is_missing\n")
    with pytest.raises(SystemExit, match="what_is_missing"):
        sliced("watchdog", copy)
