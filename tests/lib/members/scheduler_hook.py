"""Runs hooks/event-scheduler without a sidecar."""

import os
import subprocess

import pytest

from members.sidecars import HOOK_DIR

SCHEDULER_HOOK = HOOK_DIR / "event-scheduler"


@pytest.fixture
def event_schema(lab):
    """A schema in which events record the node that runs them."""
    lab.repair()
    node = lab.nodes[0]
    node.query("CREATE DATABASE ev")
    node.query("CREATE TABLE ev.t (id BIGINT AUTO_INCREMENT PRIMARY KEY, node VARCHAR(63), at DATETIME(3))")
    yield lab
    lab.repair()
    for n in lab.nodes:
        n.query("SET GLOBAL event_scheduler = OFF")
    node.query("DROP DATABASE ev")


def run_scheduler_hook(node, kind, directory, budget_ms=3000, run_dir=None, **conf):
    settings = {"SOCKET": str(node.socket)} | conf
    (directory / "event-scheduler.conf").write_text("".join(f'{k}="{v}"\n' for k, v in settings.items()))
    environment = {
        "PATH": os.environ["PATH"],
        "LANG": "C.UTF-8",
        "GALERA_LEASE_HOOK": kind,
        "GALERA_LEASE_STATEDIR": str(directory),
        "GALERA_LEASE_BUDGET_MS": str(budget_ms),
    }
    if run_dir:  # promote stores per-host state there; some tests share one directory
        environment["GALERA_LEASE_RUNDIR"] = str(run_dir)
    return subprocess.run(
        [str(SCHEDULER_HOOK)],
        env=environment,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=20,
    )
