#!/usr/bin/python3
"""The last release, built from git once and cached in the build directory.

As a program it builds the release, or with --package its package. --commit only prints its commit.
"""

import fcntl
import os
import pathlib
import shutil
import subprocess
import sys

import pytest

COMMIT = "9e0f6b0d"  # 0.7.0
DEBIAN_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"  # it was written for the compilers of Debian 11 to 13
ROOT = pathlib.Path(__file__).resolve().parents[3]
BUILD = pathlib.Path(os.environ.get("GALERA_LEASE_BUILD", ROOT / "build")).resolve()


def git(*args):
    top = next((d for d in (ROOT, *ROOT.parents) if (d / ".git").exists()), ROOT)  # a mutant is a copy
    done = subprocess.run(["git", "-C", top, *args], capture_output=True)
    if done.returncode != 0:
        pytest.fail(
            f"cannot read the released commit {COMMIT}. In a shallow clone: "
            f"git fetch --unshallow\n{done.stderr.decode()}",
            pytrace=False,
        )
    return done.stdout


def source(path):
    """The text of one of its files."""
    return git("show", f"{COMMIT}:{path}").decode()


def build(kind, command):
    """Runs COMMAND once, in a directory with the sources in src. Parallel tests wait for each other."""
    directory = BUILD / f"released-{COMMIT}" / kind
    directory.parent.mkdir(parents=True, exist_ok=True)
    with open(directory.with_suffix(".lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (directory / "done").exists():
            shutil.rmtree(directory, ignore_errors=True)
            (directory / "src").mkdir(parents=True)
            subprocess.run(["tar", "-x", "-C", directory / "src"], input=git("archive", COMMIT), check=True)
            shell = ["env", f"PATH={DEBIAN_PATH}", "nice", "sh", "-ec", command]
            subprocess.run(shell, cwd=directory, stdout=subprocess.DEVNULL, check=True)
            (directory / "done").touch()
    return directory


def tree():
    """Its installed files: a directory that contains usr/local. It has the options and paths of our own
    build, so the bench can compare the two."""
    command = 'meson setup -Dtests=false src/build src; DESTDIR="$PWD/root" meson install -C src/build'
    return build("tree", command) / "root"


def program():
    return tree() / "usr/local/bin/galera-lease"


def package():
    """Its Debian package."""
    return next(build("package", 'DEB_CFLAGS_SET=-O0 src/packaging/deb "$PWD"').glob("galera-lease_*.deb"))


if __name__ == "__main__":
    if "--commit" in sys.argv:
        print(COMMIT)
    elif "--package" in sys.argv:
        package()
    else:
        tree()
