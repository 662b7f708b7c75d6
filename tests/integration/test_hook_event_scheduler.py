"""The hook `event-scheduler` with a server that is down or has changed."""

import pathlib
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from members.hook_host import RUNNING, STOPPED, Host  # noqa: E402


@pytest.fixture
def scheduler_host(tmp_path):
    host = Host(tmp_path, "event-scheduler")
    host.server.write_text("OFF 0\n")
    host.conf.write_text(f'SOCKET="{host.server}"\n')
    return host


def test_vanished_server_counts_as_stopped(scheduler_host):
    assert scheduler_host.run("check") == (STOPPED, "")
    scheduler_host.server.unlink()
    assert scheduler_host.run("check") == (STOPPED, "")
    assert scheduler_host.run("demote") == (0, "")
    code, message = scheduler_host.run("promote")
    assert code == 1 and "2002" in message


def test_scheduler_is_stopped_although_new_login_fails(scheduler_host):
    assert scheduler_host.run("promote") == (0, "")
    scheduler_host.conf.write_text(f'SOCKET="{scheduler_host.server}"\nDEFAULTS_FILE=/nowhere\n')
    code, message = scheduler_host.run("check")
    assert (
        code == RUNNING
        and "with DEFAULTS_FILE /nowhere the server says: Could not open required defaults file" in message
    )
    assert scheduler_host.run("demote")[0] == 0 and scheduler_host.server.read_text() == "OFF 0\n"
    assert scheduler_host.run("check")[0] == STOPPED
    assert scheduler_host.run("promote")[0] == 1 and scheduler_host.server.read_text() == "OFF 0\n"


def test_both_servers_are_checked_after_a_change(scheduler_host):
    """Both servers count until the scheduler has stopped on the first."""
    second = scheduler_host.dir / "second.sock"
    second.write_text("OFF 0\n")
    assert scheduler_host.run("promote") == (0, "")
    scheduler_host.conf.write_text(f'SOCKET="{second}"\n')
    assert scheduler_host.run("check") == (RUNNING, "")
    code, message = scheduler_host.run("promote")
    assert code == 1 and "events still run at DIR/mysqld.sock" in message and second.read_text() == "OFF 0\n"
    assert scheduler_host.run("demote") == (0, "")
    assert scheduler_host.run("check") == (STOPPED, "")
    assert scheduler_host.run("promote") == (0, "") and second.read_text() == "ON 0\n"
    assert scheduler_host.run("fence") == (0, "") and second.read_text() == "OFF 0\n"
    scheduler_host.server.write_text("ON 0\n")  # this server is no longer ours
    second.unlink()
    assert scheduler_host.run("check") == (STOPPED, "")


def test_refused_login_at_new_server_does_not_count_as_stopped(scheduler_host):
    assert scheduler_host.run("check") == (STOPPED, "")
    (scheduler_host.dir / "second.sock").write_text("ERROR 1045 (28000): Access denied\n")
    scheduler_host.conf.write_text(f'SOCKET="{scheduler_host.dir}/second.sock"\n')
    assert scheduler_host.run("check") == (
        1,
        "the server at DIR/second.sock says: ERROR 1045 (28000): Access denied. "
        "So the hook cannot tell whether events run here (CONF)\n",
    )
