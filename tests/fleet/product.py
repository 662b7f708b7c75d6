"""The product as its users get it: the Debian package, and docs/guides/install.md."""

import pathlib
import shutil
import subprocess

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent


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


def next_version(package, directory):
    """Repackages the same files with a higher version."""
    tree, later = directory / "tree", directory / "galera-lease_later.deb"
    subprocess.run(["dpkg-deb", "-R", str(package), str(tree)], check=True)
    control = tree / "DEBIAN/control"
    control.write_text(
        "".join(
            line if not line.startswith("Version: ") else line.replace("\n", "+later1\n")
            for line in control.read_text().splitlines(keepends=True)
        )
    )
    subprocess.run(
        ["dpkg-deb", "--root-owner-group", "-b", str(tree), str(later)], check=True, stdout=subprocess.DEVNULL
    )
    return later
