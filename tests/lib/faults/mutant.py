"""Sidecars with one rule removed, each built from the current sources and a row of tests/mutants."""

import pathlib
import runpy
import shutil
import subprocess
import tempfile

from members.sidecars import ROOT

load_mutants = runpy.run_path(str(ROOT / "tests/mutants/rows.py"))["load"]


def copy_sources(to):
    """Copies the sources without build output. Needs no git."""
    names = subprocess.run(
        ["tests/lint/list-sources"], cwd=ROOT, capture_output=True, text=True, check=True
    ).stdout.splitlines()
    for name in names:
        (to / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, to / name, follow_symlinks=False)


class Mutants:
    """One source tree. Each mutant is applied and then undone, so each build recompiles only its files."""

    def __init__(self):
        self.tree = pathlib.Path(tempfile.mkdtemp(prefix="gl-mutants-"))
        self.tree.chmod(0o755)
        self.built = {}

    def _sources(self):
        source = self.tree / "source"
        if not source.exists():
            copy_sources(source)
            subprocess.run(
                ["meson", "setup", source / "build", source], check=True, stdout=subprocess.DEVNULL
            )
        return source

    def binary(self, name):
        """The program with the mutant NAME applied."""
        if name not in self.built:
            source = self._sources()
            with load_mutants()[name].applied(source):
                command = "ninja", "-C", source / "build", "sidecar/cli/galera-lease"
                subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
            self.built[name] = self.tree / name
            shutil.copy(source / "build/sidecar/cli/galera-lease", self.built[name])
        return self.built[name]

    def clean(self):
        shutil.rmtree(self.tree, ignore_errors=True)
