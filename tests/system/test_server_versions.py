"""Behaviour that depends on the version of MariaDB or its connector. Each test passes on all of them."""

import os
import subprocess

import pytest

from members.sidecars import BINARY, BUILD, UNUSED_PROGRAM

pytestmark = pytest.mark.ci


def init(member):
    return member.cli("init", "--socket", str(member.node.socket))


def test_init_accepts_this_server(group):
    member = group.add(1)
    group.init()
    assert init(member).stderr == ""


@pytest.mark.parametrize(
    "body, message",
    [
        ("DO galera_lease.not_on_this_server()", "not_on_this_server does not exist"),
        (
            "SET NEW.name = (SELECT MIN(name) FROM galera_lease.epoch), NEW.epoch = (SELECT epoch "
            "FROM galera_lease.epoch WHERE name = NEW.name)",
            "stale controller can commit",
        ),
    ],
    ids=["fails", "accepts"],
)
def test_init_reports_broken_guard(group, body, message):
    member = group.add(1)
    group.init()
    member.node.query(
        f"CREATE TRIGGER galera_lease.break_guard BEFORE INSERT ON galera_lease.guard FOR EACH ROW {body}"
    )
    try:
        done = init(member)
    finally:
        member.node.query("DROP TRIGGER galera_lease.break_guard")
    assert done.returncode == 1
    assert "guard() does not work" in done.stderr and message in done.stderr, done.stderr
    assert init(member).returncode == 0


def test_enable_refuses_no_tls_with_old_connector(lab):
    done = subprocess.run(
        [
            BINARY,
            "enable",
            "--dry-run",
            "--lease",
            "plain",
            "--command",
            UNUSED_PROGRAM,
            "--no-tls",
            "--socket",
            lab.nodes[0].socket,
        ],
        capture_output=True,
        text=True,
        env=os.environ | {"LD_PRELOAD": str(BUILD / "tests/lib/libold_connector.so")},
    )
    assert done.returncode == 1 and "--no-tls needs Connector/C 3.3" in done.stderr, done.stderr
