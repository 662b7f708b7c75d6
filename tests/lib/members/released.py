#!/usr/bin/python3
"""The released commits, built from git once and cached in the build directory.

As a program it builds all of them, or with --ci those that CI tests. --packages builds their packages
instead. --latest only prints the commit of the last release.
"""

import fcntl
import os
import pathlib
import shutil
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[3]
BUILD = pathlib.Path(os.environ.get("GALERA_LEASE_BUILD", ROOT / "build")).resolve()


def installed(build, directory):
    """Installs a build into DIRECTORY, once."""
    if not directory.exists():
        subprocess.run(
            ["meson", "install", "-C", build, "--no-rebuild", "--quiet"],
            env=os.environ | {"DESTDIR": str(directory)},  # the meson of Debian 11 has no option for it
            check=True,
        )
    return directory


class Release:
    def __init__(self, commit, form="triggers", name=None):
        """FORM is that of the lease table in a test with this release (R31)."""
        self.commit, self.form, self.name = commit, form, name or commit

    def init_flags(self):
        """With these its own init makes that form."""
        return () if self in WITHOUT_PLAIN or self.form == "plain" else ("--lease-table", self.form)

    def git(self, *args):
        top = next((d for d in (ROOT, *ROOT.parents) if (d / ".git").exists()), ROOT)  # a mutant is a copy
        done = subprocess.run(["git", "-C", top, *args], capture_output=True)
        if done.returncode != 0:
            pytest.fail(
                f"cannot read the released commit {self.commit}. In a shallow clone: "
                f"git fetch --unshallow\n{done.stderr.decode()}",
                pytrace=False,
            )
        return done.stdout

    def source(self, path):
        """The text of one of its files."""
        return self.git("show", f"{self.commit}:{path}").decode()

    def has_older_schema(self):
        return self in WITHOUT_PULSES or self.source("sql/revisions") != (ROOT / "sql/revisions").read_text()

    def build(self, kind, command):
        """Runs COMMAND once, in a directory with the sources in src. Parallel tests wait for each other."""
        directory = BUILD / f"released-{self.commit}" / kind
        directory.parent.mkdir(parents=True, exist_ok=True)
        with open(directory.with_suffix(".lock"), "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not (directory / "done").exists():
                shutil.rmtree(directory, ignore_errors=True)
                (directory / "src").mkdir(parents=True)
                sources = self.git("archive", self.commit)
                subprocess.run(["tar", "-x", "-C", directory / "src"], input=sources, check=True)
                subprocess.run(
                    ["nice", "sh", "-ec", command], cwd=directory, stdout=subprocess.DEVNULL, check=True
                )
                (directory / "done").touch()
        return directory

    def tree(self):
        """Its installed files: a directory that contains usr/local. The bench's release has the options and
        paths of our own build, so ccache has the unchanged files. The others only need to compile soon."""
        quick = self in EACH_FORM and self.commit != LATEST.commit
        kind, options = ("quick", "--buildtype=plain -Dwerror=false") if quick else ("tree", "")
        command = (
            f"meson setup -Dtests=false {options} src/build src; "
            'DESTDIR="$PWD/root" meson install -C src/build'
        )
        return self.build(kind, command) / "root"

    def package(self):
        """Its Debian package. The first release has none."""
        command = 'DEB_CFLAGS_SET=-O0 src/packaging/deb "$PWD"'
        return next(self.build("package", command).glob("galera-lease_*.deb"))


FIRST = Release("d2c9214")  # 0.1.0
SECOND = Release("d48e6b8")  # 0.1.0, too
THIRD = Release("6e31971")  # 0.2.0
FOURTH = Release("d3563bd5")  # 0.3.0
FIFTH = Release("66e4f86e")  # 0.4.0
SIXTH = Release("3ea7225b", "plain")  # 0.5.0
SIXTH_WITH_TRIGGERS = Release(SIXTH.commit, "triggers", f"{SIXTH.commit}_triggers")
LATEST = Release("c1240763", "plain")  # 0.6.0
LATEST_WITH_TRIGGERS = Release(LATEST.commit, "triggers", f"{LATEST.commit}_triggers")

ALL = FIRST, SECOND, THIRD, FOURTH, FIFTH, SIXTH, LATEST
EACH_FORM = *ALL, SIXTH_WITH_TRIGGERS, LATEST_WITH_TRIGGERS
LATEST_FORMS = LATEST, LATEST_WITH_TRIGGERS
IN_CI = FIRST, *LATEST_FORMS  # a test that needs another release is marked `slice`

WITH_PACKAGE = ALL[1:]
WITHOUT_PULSES = FIRST, SECOND  # they neither mark the row nor take a marked one (R15)
WITHOUT_RESTART = WITHOUT_SYNC = FIRST, SECOND, THIRD
WITHOUT_PLAIN = BREAK_DUMPS = FIRST, SECOND, THIRD, FOURTH, FIFTH  # R31, R29
WITH_SYNC = tuple(release for release in EACH_FORM if release not in WITHOUT_SYNC)
WITH_TRIGGERS = tuple(release for release in EACH_FORM if release.form == "triggers")


COMMIT = "9e0f6b0d"  # 0.7.0
_LAST = Release(COMMIT, "plain")
source, tree, package, build = _LAST.source, _LAST.tree, _LAST.package, _LAST.build


def cases(releases=EACH_FORM, in_ci=IN_CI):
    assert set(in_ci) <= set(IN_CI), "CI builds only the oldest and the newest release"
    return [pytest.param(r, id=r.name, marks=() if r in in_ci else pytest.mark.slice) for r in releases]


def each(releases=EACH_FORM, in_ci=IN_CI):
    """Runs a test once for each of RELEASES, as its argument `release`."""
    return pytest.mark.parametrize("release", cases(releases, in_ci))


if __name__ == "__main__":
    if "--latest" in sys.argv:
        print(LATEST.commit)
    elif "--packages" in sys.argv:
        for release in WITH_PACKAGE:
            release.package()
    else:
        for release in IN_CI if "--ci" in sys.argv else ALL:
            release.tree()
