"""Small steps that fixtures and tests share."""

import contextlib
import re
import time


def wait_for(what, condition, seconds, pause_s=None):
    """Most conditions start processes, so a long wait asks less often."""
    begin = time.monotonic()
    while not (found := condition()):
        waited_s = time.monotonic() - begin
        assert waited_s < seconds, f"{what}: not within {seconds} s"
        time.sleep(min(0.05 + waited_s / 30, 0.25) if pause_s is None else pause_s)
    return found


def write(machine, path, text, mode=0o644):
    file = machine.root / path
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)
    file.chmod(mode)


def switch_over(leader, successor, lease="cmon"):
    """Waits until the successor's heartbeat has reached the leader's database node."""
    follows = re.compile(rf"(?m)^f .* {successor.name} .*Accepting heartbeats")
    wait_for(
        f"{successor.name} as follower",
        lambda: follows.search(leader.run(f"galera-lease list --lease {lease}", check=False).stdout),
        60,
    )
    leader.run(f"galera-lease switchover --lease {lease} --to {successor.name}")


@contextlib.contextmanager
def track_changes(machine):
    """Yields a set. After the block, it holds the files and processes that changed."""

    def snapshot():
        files = "find /etc/galera-lease /etc/systemd/system /etc/needrestart -printf '%p %T@\\n'"
        found = machine.run(f"{files}; systemctl show -p InvocationID galera-lease@cmon")
        return set(found.stdout.splitlines())

    changed, before = set(), snapshot()
    yield changed
    changed.update(before ^ snapshot())


def apt(machine, words):
    unattended = "DEBIAN_FRONTEND=noninteractive NEEDRESTART_MODE=a"
    return machine.run(f"cd && {unattended} apt-get {words} -qy 2>&1").stdout
