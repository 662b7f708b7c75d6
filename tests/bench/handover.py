"""For comparing the handovers of two leases in one run."""

import contextlib

from members.sidecars import Group, wait_for
from members.synced import switch_to
from observers.observer import Observer


@contextlib.contextmanager
def other_group(group, name):
    """One more lease on the same cluster."""
    (group.dir / name).mkdir()
    other = Group(group.lab, group.dir / name, f"{name}.{group.lab.tag}")
    other.observer = Observer(other)
    try:
        yield other
    finally:
        other.end()
        other.observer.stop()
    assert other.observer.violations() == []


def time_handover_ms(old, new):
    """From the last action of one controller to the first of the next."""
    count = len(new.starts())
    switch_to(new)
    wait_for("its first action", lambda: len(new.starts()) > count, 10)
    return (new.starts()[-1][2] - old.starts()[-1][3]) / 1e6
