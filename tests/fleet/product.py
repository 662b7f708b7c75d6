"""The product as its users get it: the Debian package, and docs/guides/install.md."""

import pathlib
import re
import shutil
import subprocess

import machines
from members import released

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
# /src in that root has the package under test.
BUILD_RELEASED = f"""root='{released.BUILD}/bare-{machines.RELEASE}'
    '{ROOT}/tests/runner/debian' make "$root" {machines.RELEASE}
    rm -rf "$root/released"
    cp -a src "$root/released"
    env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin DEB_CFLAGS_SET=-O0 unshare --mount --pid --fork --kill-child \\
        --root="$root" --mount-proc /released/packaging/deb
    cp "$root"/released/build-deb/galera-lease_*.deb ."""


def install_section():
    """Returns three lists of commands: to build and install, for the first host, and for each other host."""
    text = (ROOT / "docs/guides/install.md").read_text().split("\n## From source\n")[0]
    text = text.replace("app.service", "cmon.service")  # the controller of every fleet
    blocks, last_was_code = [], False
    for line in text.splitlines():
        code = line.startswith("    ")
        if code and not last_was_code:
            blocks.append([])
        if code:
            blocks[-1].append(line.strip())
        last_was_code = code
    assert len(blocks) == 3, f"install.md has {len(blocks)} blocks of commands, and not three: {blocks}"
    return blocks


def build(directory):
    """Runs the guide's build command, with another output directory."""
    shutil.rmtree(directory, ignore_errors=True)
    subprocess.run(
        ["sh", "-c", f'{install_section()[0][0]} "$0"', str(directory)],
        cwd=ROOT,
        check=True,
        stdout=subprocess.DEVNULL,
    )
    return next(directory.glob("galera-lease_*.deb"))


def install_from_clone(directory, prefix):
    """Commits the working tree to a new repository, and builds a clone. Returns the installation's root."""
    origin = directory / "origin"
    subprocess.run(
        ["sh", "-c", 'tests/lint/list-sources | rsync -pt --files-from=- ./ "$0"', origin],
        cwd=ROOT,
        check=True,
    )
    git = ["git", "-C", origin, "-c", "user.name=test", "-c", "user.email=test@test.invalid"]
    for args in (
        [*git, "init", "--quiet"],
        [*git, "add", "."],
        [*git, "commit", "--quiet", "--message=snapshot"],
        ["git", "clone", "--quiet", origin.as_uri(), "src"],
        [
            "meson",
            "setup",
            "build",
            "src",
            "-Dtests=false",
            "-Ddebug=false",
            "-Doptimization=g",
            f"--prefix={prefix}",
        ],
        ["meson", "install", "-C", "build", "--destdir", directory / "root"],
    ):
        subprocess.run(["nice", *args], cwd=directory, check=True, stdout=subprocess.DEVNULL)
    return directory / "root"


def build_released():
    """The package of the last release, for the machines' release of Debian."""
    if machines.is_of_release(pathlib.Path("/")):
        return released.package()
    return next(released.build(f"package-{machines.RELEASE}", BUILD_RELEASED).glob("galera-lease_*.deb"))


def with_version(package, directory, version):
    r"""Repackages the same files. In VERSION, \1 is the package's own."""
    tree, other = directory / "tree", directory / "galera-lease_other.deb"
    subprocess.run(["dpkg-deb", "-R", str(package), str(tree)], check=True)
    control = tree / "DEBIAN/control"
    control.write_text(re.sub(r"(?m)^Version: (.*)", f"Version: {version}", control.read_text()))
    subprocess.run(
        ["dpkg-deb", "--root-owner-group", "-b", str(tree), str(other)], check=True, stdout=subprocess.DEVNULL
    )
    return other
