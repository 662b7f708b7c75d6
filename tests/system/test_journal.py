"""Under systemd, sidecar and guardian log to the journal, with a priority and the name of the lease."""

import os
import socket
import subprocess

from members.sidecars import BINARY, wait_for


def start_with_journal(member, directory):
    """Starts the sidecar as systemd does: stderr is a socket that JOURNAL_STREAM names. A private mount
    namespace has the journal's socket in /run/systemd/journal."""
    directory.mkdir()
    journal = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    journal.bind(str(directory / "socket"))
    stderr_reader, stderr = socket.socketpair()
    stat = os.fstat(stderr.fileno())
    member.write_config()
    mount_script = (
        "mount -t tmpfs tmpfs /run && mkdir -p /run/systemd/journal "
        '&& mount --bind "$0" /run/systemd/journal && exec "$@"'
    )
    member.process = subprocess.Popen(
        [
            "nsenter",
            f"--net=/run/netns/{member.node.ns}",
            "unshare",
            "--mount",
            "--propagation",
            "private",
            "sh",
            "-c",
            mount_script,
            str(directory),
            str(BINARY),
            "run",
            "--config",
            str(member.config),
        ],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=stderr,
        start_new_session=True,
        env=os.environ | {"JOURNAL_STREAM": f"{stat.st_dev}:{stat.st_ino}"},
    )
    stderr.close()
    return journal, stderr_reader


def entries(journal):
    """The entries that have arrived, each as a dict of its fields."""
    found = []
    journal.setblocking(False)
    while True:
        try:
            text = journal.recv(65536).decode()
        except BlockingIOError:
            return found
        found.append(dict(line.split("=", 1) for line in text.splitlines()))


def test_guardian_entries_have_priority_and_lease(group, tmp_path):
    member = group.add(1)
    member.trace = None
    group.init()
    journal, stderr = start_with_journal(member, tmp_path / "journal")
    group.wait_leader(10)
    wait_for("the watch on its controller", lambda: group.observer.watched, 5)
    received = entries(journal)
    member.kill()
    wait_for("the controller's end", lambda: not group.observer.watched, 5)
    wait_for(
        "the guardian's entry",
        lambda: (
            received.extend(entries(journal)) or [e for e in received if e["GALERA_LEASE_EVENT"] == "fence"]
        ),
        5,
    )
    by_event = {e["GALERA_LEASE_EVENT"]: e for e in received}
    assert by_event["acquired"]["PRIORITY"] == "6" and by_event["fence"]["PRIORITY"] == "4"
    assert "reason=sidecar-died" in by_event["fence"]["MESSAGE"]
    assert {e["GALERA_LEASE_NAME"] for e in received} == {group.lease}
    journal.close()
    stderr.close()
