"""enable warns about write stalls, and disable does not treat a live member as dead."""

import concurrent.futures
import time

import pytest
from steps import wait_for

pytestmark = pytest.mark.slice
CONFIG = "/etc/galera-lease/cmon.conf"


def test_enable_warns_with_the_local_socket_only(hosts):
    machine = hosts.followers()[0]
    assert "write stall" not in machine.run("galera-lease enable").stdout
    local = 'endpoints = ("unix:/run/mysqld/mysqld.sock");'
    machine.run(f"cp -p {CONFIG} /root/kept.conf && sed -zi 's|\\nendpoints = [^;]*;|\\n{local}|' {CONFIG}")
    try:
        output = machine.run("galera-lease enable --dry-run").stdout
    finally:
        machine.run(f"mv /root/kept.conf {CONFIG}")
    assert "the local socket is not enough" in output and "galera-lease hold" in output, output


def test_disable_waits_for_late_heartbeats(hosts):
    """The followers are frozen, so their heartbeats are late, as just after a stall."""
    leader, followers = hosts.leader(), hosts.followers()

    def signal_followers(name):
        for machine in followers:
            machine.run(f"systemctl kill --kill-who=main --signal={name} galera-lease@cmon")

    def is_last_member():
        return "retire the lease" in leader.run("galera-lease disable --dry-run").stdout

    with concurrent.futures.ThreadPoolExecutor() as pool:
        signal_followers("STOP")
        try:
            wait_for("silence", lambda: leader.run("galera-lease list").stdout.count("Not seen") == 2, 15)
            assert is_last_member()
            verdict = pool.submit(is_last_member)
            time.sleep(3)
        finally:
            signal_followers("CONT")
        assert not verdict.result()
