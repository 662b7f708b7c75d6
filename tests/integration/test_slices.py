"""Each test that CI leaves out is in exactly one slice. test_runner.py shows that tests/run runs them."""

import pathlib
import re
import runpy
import shutil
import subprocess
import types

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]


def tool(root=ROOT):
    return types.SimpleNamespace(**runpy.run_path(str(root / "tests/runner/slices")))


def sliced(part, root=ROOT):
    """The tests of all its slices."""
    slices = tool(root).select([part])
    assert all(one.tests for one in slices), "a slice is empty"
    return [test for one in slices for test in one.tests]


def collected(suite, *options):
    listed = subprocess.check_output([*tool().COLLECT, f"tests/{suite}", *options], cwd=ROOT, text=True)
    return [f"tests/{suite}/{line}" for line in listed.splitlines() if "::" in line]


@pytest.fixture
def copy(tmp_path):
    """Its fleet has two tests."""
    for directory in "tests/runner", "tests/mutants":
        shutil.copytree(ROOT / directory, tmp_path / directory)
    (tmp_path / "tests/fleet").mkdir()
    shutil.copy(ROOT / "tests/fleet/pytest.ini", tmp_path / "tests/fleet")
    (tmp_path / "tests/fleet/test_new.py").write_text(
        "import pytest\npytestmark = pytest.mark.slice\ndef test_a(): pass\ndef test_b(): pass\n"
    )
    return tmp_path


def test_slices_have_the_rest_of_the_fleet():
    """test_runner.py pins the markers of CI."""
    assert sorted(sliced("fleet") + sliced("bookworm-fleet")) == sorted(collected("fleet", "-m", "slice"))


def test_slices_have_each_system_test_on_one_of_its_releases():
    """The part trixie has the default tier."""
    assert sorted(sliced("system")) == sorted(collected("system", "-m", "slice and not bookworm"))
    listed = (ROOT / "tests/debian/bookworm.txt").read_text().splitlines()
    assert set(collected("system", "-m", "bookworm")) - set(listed) == set()


@pytest.mark.parametrize("suite", ["watchdog", "bench"])
def test_suite_outside_ci_can_be_collected(suite):
    assert collected(suite)


def test_new_mutant_lands_in_a_slice(copy):
    (copy / "tests/mutants/new.txt").write_text("== new\nDriver: unit core\n")
    rows = "".join(f"\n{path.read_text()}" for path in copy.glob("tests/mutants/*.txt")).split("\n== ")
    elsewhere = "scenario|system|trixie|mysql|fleet"  # the parts ci and cluster-mutants run these drivers
    expected = [row.split()[0] for row in rows if re.search(f"\nDriver: (?!{elsewhere})", row)]
    assert sorted(sliced("mutants", copy)) == sorted(expected)


def test_new_file_lands_in_a_slice_unless_it_is_broken(copy):
    assert sliced("fleet", copy) == [f"tests/fleet/test_new.py::test_{name}" for name in "ab"]
    (copy / "tests/fleet/test_broken.py").write_text("import what_is_missing\n")
    with pytest.raises(SystemExit, match="what_is_missing"):
        sliced("fleet", copy)


def test_times_come_from_the_passed_cases_of_a_report(copy):
    def measure(*cases):
        case = '<testcase classname="test_new" name="test_{}" time="{}">{}</testcase>'
        (copy / "report").write_text(f"<testsuite>{''.join(case.format(*c) for c in cases)}</testsuite>")
        tool(copy).measure("fleet", copy / "report")
        (one,) = tool(copy).select(["fleet"])
        return one.seconds, one.unmeasured_s

    assert measure(("a", 100, ""), ("b", 7, "<failure/>"), ("of_ci", 7, "")) == (200, 100)
    assert measure(("a", 10, ""), ("b", 20, "")) == measure(("a", 500, "")) == (30, 0)


@pytest.mark.parametrize(
    "parts, rounds",
    [(["fleet"] * 4, 1), (["fleet"] * 5, 2), (["system", "fleet"], 2), (["bench"] * 2, 2)],
)
def test_slices_run_side_by_side_within_their_shares(parts, rounds):
    slices = tool()
    known = slices.read_parts()
    assert slices.expected_s([slices.Slice(known[name], name, [], 1, 0) for name in parts]) == rounds
