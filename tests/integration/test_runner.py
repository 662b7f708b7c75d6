"""tests/run passes only what has run. A copy of it runs in a tree whose suites have one test each."""

import pathlib
import re
import shutil
import subprocess

import pytest
from program import needs_root

TESTS = pathlib.Path(__file__).resolve().parents[1]
RUNNER = ("run", "runner/report.sh", "runner/systems", "runner/install", "fleet/machines.py")
SUITES = """runner/pytest runner/meson-test lint/run fuzz/run sanitize/run debian/run mutants/kill model/run
    rpm/run chaos/chaos.py debian/package ../packaging/quickstart ../build/tests/sim/sim""".split()
HELPERS = """runner/debian fleet/check-boot runner/report-loop-stalls lib/members/released.py
    runner/check-role-coverage""".split()
TOOLS = "bash cat dirname mktemp tee tail head sed sort uniq grep awk rm mkdir xargs ninja id nice cp".split()
ON_TRIXIE = "debian/run build/trixie trixie tests/run --no-install --no-build"
LACKS = "echo it lacks a thing; exit 77"


class Tree:
    def __init__(self, root):
        self.root = root
        self.env = {"PATH": str(root / "bin"), "GALERA_LEASE_SUPERVISED": "0"}
        for name in RUNNER:
            self.use_real(name)
        for name in SUITES:
            self.script(f"tests/{name}", f'echo {name} "$@" >>calls; echo 1 passed, 0 failed')
        for name in HELPERS:
            self.script(f"tests/{name}", "true")
        self.script("bin/setsid", 'shift 5; exec "$@"')  # when_idle would wait on a busy machine
        self.mysqld = self.script("build/mysql-8.4/bin/mysqld", "true")
        for build in "build", "build-clang":
            self.path(f"{build}/build.ninja").touch()
        for tool in TOOLS:
            self.path(f"bin/{tool}").symlink_to(shutil.which(tool))

    def path(self, name):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        return self.root / name

    def use_real(self, name):
        shutil.copy(TESTS / name, self.path(f"tests/{name}"))

    def script(self, name, text):
        path = self.path(name)
        path.write_text(f"#!/bin/sh\n{text}\n")
        path.chmod(0o755)
        return path

    def run(self, *suites):
        """Returns how many have failed, and how many were skipped."""
        done = subprocess.run(
            [self.root / "tests/run", *suites], env=self.env, stdout=subprocess.PIPE, text=True, timeout=120
        )
        print(done.stdout)
        self.output = done.stdout
        counts = re.fullmatch(r"\d+ passed, (\d+) failed(?:, (\d+) skipped)?", done.stdout.splitlines()[-1])
        failed, skipped = map(int, counts.groups("0"))
        assert done.returncode == (failed > 0)
        return failed, skipped

    def calls(self, *suites):
        """The command lines of the suites' programs in a run that passes."""
        self.path("calls").write_text("")
        assert self.run(*suites) == (0, 0)
        return self.path("calls").read_text().replace(f"{self.root}/", "").splitlines()


@pytest.fixture
def tree(tmp_path):
    return Tree(tmp_path)


def test_summary_has_the_error_of_a_failed_test(tree):
    tree.use_real("runner/pytest")
    tree.path("tests/watchdog/test_a.py").write_text("def test_b():\n    raise OSError('two\\nlines')\n")
    assert tree.run("watchdog") == (1, 0)
    assert tree.output.splitlines()[-2] == "FAIL test_a.py::test_b - test_a.py:2 OSError: two lines"


def test_summary_names_the_release_of_a_failed_test(tree):
    tree.script("tests/debian/run", "echo FAIL a; echo 0 passed, 1 failed")
    assert tree.run("--on", "trixie", "system") == (1, 0)
    assert tree.output.splitlines()[-2] == "FAIL a (on trixie)"


def test_other_release_builds_its_unit_tests_also_with_no_build(tree):
    (call,) = tree.calls("--no-build", "--on", "trixie", "unit")
    assert call.startswith("debian/run build/trixie trixie ") and "--no-build" not in call


def test_run_passes_if_all_has_run(tree):
    assert tree.run("ci", "fleet", "mysql", "mutants") == (0, 0)
    assert tree.output.endswith(" passed, 0 failed\n")


def test_group_counts_what_the_machine_cannot_run(tree, slices):
    tree.script("tests/runner/debian", LACKS)
    tree.mysqld.unlink()
    assert tree.run("ci") == (0, 2)
    for part in "fleet", "trixie":
        assert f"not run: {part}: it lacks a thing\n" in tree.output.partition(" s in all")[2]
    assert tree.run("--on", "trixie", "system") == (1, 0)
    assert tree.run("slice", "mysql") == tree.run("slice", "bullseye") == (0, 1)


@pytest.mark.parametrize("suite, parts", [("fleet", 1), ("mysql", 1), ("packages", 3), ("mutants", 3)])
def test_named_suite_fails_if_it_cannot_run(tree, suite, parts):
    tree.use_real("debian/fleet.txt")
    tree.script("tests/runner/debian", LACKS)
    tree.mysqld.unlink()
    assert tree.run(suite) == (parts, 0)


def test_fleet_is_skipped_without_nspawn(tree):
    tree.use_real("fleet/check-boot")
    assert tree.run("ci") == (0, 1) and "fleet: systemd-nspawn is not installed" in tree.output


def test_bug_in_the_fleets_harness_fails(tree):
    tree.use_real("fleet/check-boot")
    tree.path("tests/fleet/machines.py").write_text("raise OSError('a bug')")
    assert tree.run("ci") == (1, 0) and "a bug" in tree.output


@pytest.mark.parametrize("micromamba", ["exit 1", "exit 77", "true"])
def test_failed_installation_of_mysql_fails(tree, slices, micromamba):
    tree.mysqld.unlink()
    tree.script("bin/micromamba", micromamba)
    assert tree.run("slice", "mysql") == (1, 0)


def test_wrong_path_of_mysql_fails(tree, slices):
    tree.env["GALERA_LEASE_MYSQLD"] = str(tree.root / "missing")
    assert tree.run("slice", "mysql") == (1, 0)


@needs_root
@pytest.mark.parametrize("mirror_works, counts", [(True, (0, 3)), (False, (3, 0))])
def test_release_is_skipped_only_if_a_working_mirror_lacks_it(tree, slices, mirror_works, counts):
    tree.use_real("runner/debian")
    tree.script("bin/debootstrap", "exit 1")
    tree.script("bin/apt-get", f"case $3 in *SITE*) echo copy:{tree.root}/mirror ;; *) echo own ;; esac")
    tree.env["DEBOOTSTRAP_DIR"] = str(tree.root)
    for release in "bullseye", "bookworm", "trixie":
        tree.path(f"scripts/{release}").touch()
    if mirror_works:
        tree.path("mirror/dists/own/InRelease").write_text("Suite: own\n")
    assert tree.run("ci", "slice", "trixie") == counts


@pytest.mark.parametrize(
    "program",
    ["echo 3 passed, 0 failed; exit 1", "echo 0 passed, 0 failed", "echo 3 rounds, 0 left", "kill -9 $$"],
)
def test_program_without_a_clean_end_fails(tree, program):
    """ci and the default run it in the background."""
    tree.script("tests/lint/run", program)
    assert tree.run("ci", "lint") == (2, 0)
    assert tree.run() == (1, 0)


@pytest.fixture
def slices(tree):
    """The real parts, with a few tests. The file `commit` has the commit, and `changes` git's status."""
    for name in "runner/slices", "runner/parts.txt", "debian/fleet.txt", "mutants/rows.py":
        tree.use_real(name)
    tree.script("tests/debian/package", ": >bin/own.deb; echo bin/own.deb")
    tree.script("tests/runner/supervise", 'exec "$@"')
    tree.script("packaging/deb", "echo built.deb")
    tree.script("bin/git", "case $1 in rev-parse) cat commit ;; status) cat changes ;; esac")
    tree.path("commit").write_text("first")
    tree.path("changes").touch()
    tree.path("tests/mutants/a.txt").write_text("== a\nDriver: unit core\n== b\nDriver: fleet test_x.py\n")
    tree.path("pytest.py").write_text(r"print('test_x.py::test_a[a b]\ntest_y.py::test_b')")


def test_full_runs_each_suite(tree, slices):
    def programs(calls):
        """With the first argument, which is a report or a release for some."""
        calls = (re.sub(r"slices/[\w-]+/", "", call) for call in calls)
        return {tuple(call.split()[: 1 if call.startswith(("lint", "mutants")) else 2]) for call in calls}

    suites = set(re.findall(r"(?m)^suite_(\w+)", (TESTS / "run").read_text())) - {"slice", "full"}
    calls = tree.calls("full")
    assert programs(tree.calls(*suites, "--short")) - programs(calls) == set()
    tests = "tests/{0}/test_x.py::test_a[a b] tests/{0}/test_y.py::test_b"
    assert f"{ON_TRIXIE} --no-install system -- {tests.format('system')}" in calls
    for part, markers in ("fleet", "not bookworm"), ("bookworm-fleet", "not trixie"):
        assert f"runner/pytest build/slices/{part}-1/fleet.xml -m {markers} {tests.format('fleet')}" in calls
    assert "mutants/kill --report=build/slices/cluster-mutants-1/mutants.xml --clusters b" in calls


def test_full_repeats_what_has_not_passed_on_this_commit(tree, slices):
    def repeated(*options):
        tree.run("full", *options)
        return re.findall(r"slice (\S+) starts", tree.output)

    tree.path("tests/runner/parts.txt").write_text("fuzz 2 1 fuzz\nrpm 2 1 rpm\nmysql 2 1 mysql\n")
    tree.script("tests/rpm/run", "echo FAIL spec; echo 0 passed, 1 failed")
    tree.mysqld.unlink()
    assert tree.run("full") == (1, 1) and "FAIL spec" in tree.output
    assert re.search(r"(?m)^rpm failed \d+ first ", tree.path("build/slices/results.txt").read_text())
    assert repeated() == ["rpm", "mysql"]
    tree.path("tests/runner/parts.txt").write_text("fuzz 2 1 fuzz\n")
    tree.path("commit").write_text("second")
    assert repeated("--resume") == [] and repeated() == ["fuzz"]
    tree.path("changes").write_text(" M README.md")
    assert repeated() == repeated() == ["fuzz"]
    tree.path("tests/runner/parts.txt").write_text("fuzz 2 1 fuzz --for 1\n")
    assert repeated("--resume") == ["fuzz"]


def test_ci_leaves_out_only_what_the_slices_have(tree):
    calls = tree.calls() + tree.calls("ci")
    assert {call.split(" ", 2)[2] for call in calls if "pytest" in call} == {
        "tests/system -n 4 -m not ci and not slice",
        "tests/browser -n 2",
        "tests/fleet -m not slice",
    }
    assert f"{ON_TRIXIE} system -- -n 2 -m ci and not slice" in calls


def test_ci_runs_the_model_that_the_default_leaves_out(tree):
    assert [call.split(" ", 2)[2] for call in tree.calls() + tree.calls("ci") if "meson-test" in call] == [
        "--no-suite integration --no-suite model",
        "--suite integration",
        "--suite model",
    ]


def test_ci_fails_for_a_mutant_that_survives_its_scenario(tree):
    assert "mutants/kill --scenarios" in tree.calls("ci")
    tree.script("tests/mutants/kill", "echo FAIL mutant a; echo 0 passed, 1 failed")
    assert tree.run("ci") == (1, 0)


@pytest.mark.parametrize("failing, status", [("none", 0), ("", 1), ("ci", 1)])
def test_ci_prints_its_ratio_and_fails_only_for_a_test(tree, failing, status):
    """A function stands in for tests/run, so it can set the shell's clock."""
    tree.use_real("../.ci/run")
    script = f'tests/run() {{ ((SECONDS += $# ? 500000 : 100000)); [ "$*" != "{failing}" ]; }}; . "$0"'
    done = subprocess.run(["bash", "-c", script, tree.root / ".ci/run"], stdout=subprocess.PIPE, text=True)
    assert done.returncode == status and ": 6.00 times the " in done.stdout


def test_unknown_slice_fails(tree, slices):
    assert tree.run("slice", "flet") == tree.run("slice", "fleet-2") == (1, 0)
