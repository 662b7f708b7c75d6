"""The version of a build and of its package, and the order in which dpkg puts them."""

import json
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from members.sidecars import BINARY, ROOT  # noqa: E402

DEBIAN_12 = 'ID=debian\nVERSION_ID="12"\n'


def command_output(*args):
    return subprocess.run(args, capture_output=True, text=True, check=True).stdout.strip()


def git(tree, *args):
    return command_output(
        "git", "-C", tree, "-c", "user.name=test", "-c", "user.email=test@test.invalid", *args
    )


def make_source_tree(tree):
    (tree / "packaging").mkdir(parents=True)
    shutil.copy(ROOT / "packaging/version", tree / "packaging")
    (tree / "meson.build").write_text("project('x',\n  version: '1.2.3',\n  meson_version: '>= 0.56')\n")
    return tree


def package_version(tree, os_release=DEBIAN_12):
    (tree / "os-release").write_text(os_release)
    return command_output(tree / "packaging/version", "--deb", tree / "os-release")


def assert_rising(versions):
    for older, newer in zip(versions, versions[1:]):
        subprocess.run(["dpkg", "--compare-versions", older, "lt", newer], check=True)


@pytest.fixture
def clone(tmp_path):
    tree = make_source_tree(tmp_path / "clone")
    git(tree, "init")
    git(tree, "add", ".")
    git(tree, "commit", "--message=first")
    return tree


def test_program_prints_the_version():
    version = json.loads(command_output(BINARY, "version", "--json"))["version"]
    assert (
        command_output(BINARY, "version") == command_output(BINARY, "--version") == f"galera-lease {version}"
    )
    assert re.fullmatch(r"\d+\.\d+\.\d+(\+git\d+\.[0-9a-f]{7,})?", version)
    assert version.split("+")[0] == command_output(ROOT / "packaging/version").split("+")[0]
    assert_rising(["0.1.0~deb13u1", f"{version}~deb11u1"])  # the released packages


def test_each_commit_is_an_upgrade(clone):
    versions = ["1.2.3~deb12u1"]
    for count in range(1, 12):
        versions.append(package_version(clone))
        assert versions[-1] == f"1.2.3+git{count}.{git(clone, 'rev-parse', '--short=7', 'HEAD')}~deb12u1"
        git(clone, "commit", "--allow-empty", "--message=next")
    assert_rising([*versions, "1.2.4~deb12u1"])


def test_sources_without_git_ignore_a_repository_above(clone):
    assert command_output(make_source_tree(clone / "unpacked") / "packaging/version") == "1.2.3"


def test_shallow_clone_warns(clone, tmp_path):
    git(clone, "commit", "--allow-empty", "--message=next")
    git(tmp_path, "clone", "--depth=1", clone.as_uri(), "shallow")
    done = subprocess.run(tmp_path / "shallow/packaging/version", capture_output=True, text=True, check=True)
    assert done.stdout.startswith("1.2.3+git0.") and "git fetch --unshallow" in done.stderr


@pytest.mark.parametrize(
    "name, releases, suffixes",
    [
        ("debian", ["11", "12", "13", ""], ["deb11u1", "deb12u1", "deb13u1", "unstable"]),
        ("ubuntu", ["22.04", "24.04"], ["ubuntu22.04.1", "ubuntu24.04.1"]),
    ],
)
def test_package_names_its_distribution(tmp_path, name, releases, suffixes):
    tree = make_source_tree(tmp_path)
    versions = [package_version(tree, f'ID={name}\nVERSION_ID="{release}"\n') for release in releases]
    assert versions == [f"1.2.3~{suffix}" for suffix in suffixes]
    assert_rising(versions)
