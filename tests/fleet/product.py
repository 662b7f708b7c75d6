"""The product as its users get it: the Debian package, and the install section of README.md."""
import pathlib
import shutil
import subprocess

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent


def install_section():
    """Its commands as lists of lines: what builds and installs, what is typed on the first host, and what on
    each other one."""
    text = (ROOT / "README.md").read_text().split("\n## Install\n")[1].split("\n### From source\n")[0]
    blocks, last_was_code = [], False
    for line in text.splitlines():
        code = line.startswith("    ")
        if code and not last_was_code:
            blocks.append([])
        if code:
            blocks[-1].append(line.strip())
        last_was_code = code
    assert len(
        blocks
    ) == 3, f"README.md: the install section has {len(blocks)} blocks of commands, and not three: {blocks}"
    return blocks


def build(folder):
    """As the first line of that section does, but into another folder."""
    shutil.rmtree(folder, ignore_errors=True)
    subprocess.run(["sh", "-c", f'{install_section()[0][0]} "$0"',
                    str(folder)], cwd=ROOT, check=True, stdout=subprocess.DEVNULL)
    return next(folder.glob("galera-lease_*.deb"))


def install_from_clone(folder, prefix):
    """Commits the working tree to a new repository, and builds a clone of that. Returns a folder that holds
    the prefix."""
    origin = folder / "origin"
    subprocess.run(["sh", "-c", 'tests/lint/list-sources | rsync -pt --files-from=- ./ "$0"', origin],
                   cwd=ROOT, check=True)
    git = ["git", "-C", origin, "-c", "user.name=test", "-c", "user.email=test@test.invalid"]
    for words in ([*git, "init", "--quiet"], [*git, "add",
                                              "."], [*git, "commit", "--quiet", "--message=snapshot"],
                  ["git", "clone", "--quiet", origin.as_uri(), "src"], [
                      "meson", "setup", "build", "src", "-Dtests=false", "-Ddebug=false", "-Doptimization=g",
                      f"--prefix={prefix}"],
                  ["meson", "install", "-C", "build", "--destdir", folder / "root"]):
        subprocess.run(["nice", *words], cwd=folder, check=True, stdout=subprocess.DEVNULL)
    return folder / "root"


def next_version(package, folder):
    """The same files as a later version."""
    tree, later = folder / "tree", folder / "galera-lease_later.deb"
    subprocess.run(["dpkg-deb", "-R", str(package), str(tree)], check=True)
    control = tree / "DEBIAN/control"
    control.write_text("".join(line if not line.startswith("Version: ") else line.replace("\n", "+later1\n")
                               for line in control.read_text().splitlines(keepends=True)))
    subprocess.run(["dpkg-deb", "--root-owner-group", "-b",
                    str(tree), str(later)], check=True, stdout=subprocess.DEVNULL)
    return later
