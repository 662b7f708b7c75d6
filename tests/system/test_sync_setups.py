"""File sync (R18) with custom hooks, on a single server, and in a write stall."""

import random
import time

import pytest

from database.lease_row import wait_marked
from faults import write_stall
from members.member_steps import hook_script, run_verb
from members.sidecars import wait_for
from members.stall_steps import TTL, assert_undisturbed
from members.synced import (
    add_member,
    alarms,
    head,
    mark_as_seed,
    start_synced,
    switch_to,
    sync_status,
    tree,
    wait_state,
    write,
)
from observers.thread_sampler import ThreadSampler

pytestmark = pytest.mark.ci


def use_custom_hooks(member):
    """A controller that no shipped hook knows. Each start and each stop adds a line to a synced file."""
    journal, pid = member.group.root / "etc/journal", member.dir / "pid"
    alive = f'grep -qs ticker "/proc/$(cat {pid} 2>/dev/null || echo none)/cmdline"'
    wait = f"while {alive}; do sleep 0.01; done\n"
    scripts = {
        "promote": f"echo start {member.name} >>{journal}\n"
        f"{member.command} </dev/null >/dev/null 2>&1 &\necho $! >{pid}\n"
        f"until {alive}; do sleep 0.01; done\n",
        "demote": f"{alive} || exit 0\nkill $(cat {pid})\n{wait}echo stop {member.name} >>{journal}\n",
        "fence": f"{alive} || exit 0\nkill -9 $(cat {pid})\n{wait}",
        "check": f"{alive} || exit 3\n",
    }
    member.hook = {name: hook_script(member, name, text) for name, text in scripts.items()}


def test_custom_hooks_find_and_leave_the_files(group):
    first, second = add_member(group, 1), add_member(group, 2)
    for m in (first, second):
        use_custom_hooks(m)
    write(first, "etc/journal", "")
    start_synced(first, second)
    switch_to(second)
    assert (second.root / "etc/journal").read_text() == "start m1\nstop m1\nstart m2\n"


@pytest.mark.slice
def test_files_move_on_a_standalone_server(group, plain_server):
    first, second = (add_member(group, 1, name=name, standalone=True) for name in ("m1", "m2"))
    for m in (first, second):
        m.endpoints = [f"unix:{plain_server.socket}"]
        m.write_config()
    write(first, "etc/large", random.randbytes(700_000))  # several transactions
    assert first.cli("init").returncode == 0
    mark_as_seed(first)
    first.start()
    assert group.wait_leader() is first
    second.start()
    wait_state(second, "ready")
    write(first, "etc/a.cnf", "a=1\n")
    assert first.terminate() == 0
    assert group.wait_leader() is second and tree(second) == tree(first)


@pytest.mark.slice
@pytest.mark.parametrize("kind", ["ddl", "flow-control"])
def test_changes_in_a_write_stall_wait_and_do_no_harm(group, lab, kind):
    only = add_member(group, 1, restarts=0)
    write(only, "etc/a.cnf", "a=1\n")
    start_synced(only)
    wait_marked(group)
    with ThreadSampler(lab) as sampler, write_stall.KINDS[kind](lab, 2 * TTL + 2) as stall:
        while stall.left_s() > 1:
            write(only, "etc/large", random.randbytes(600_000))
            time.sleep(0.2)
        assert sync_status(only)["state"] == "unstored"
    sampler.assert_bounded(syncs=True)
    assert_undisturbed(group)
    wait_state(only, "stored")
    assert head(only)["files"] == 2 and alarms(only, "files-unstored") == []


@pytest.mark.slice
@pytest.mark.parametrize(
    "kind, seconds",
    [("ddl", 2 * TTL), pytest.param("flow-control", 40, marks=pytest.mark.slice)],  # a push has 20 s
)
def test_switchover_into_a_long_write_stall_loses_nothing(group, lab, kind, seconds):
    first, second = add_member(group, 1, stop_timeout="20s"), add_member(group, 2)
    stopping, stalled = first.dir / "stopping", first.dir / "stalled"
    first.hook["demote"] = hook_script(
        first,
        "demote",
        f'"{first.hook["demote"]}"\n[ "$GALERA_LEASE_REASON" = switchover ] || exit 0\n'
        f"touch {stopping}\nuntil [ -e {stalled} ]; do sleep 0.05; done\n",
    )
    write(first, "etc/a.cnf", "a=1\n")
    start_synced(first, second)
    wait_marked(group)
    stall = write_stall.KINDS[kind](lab, seconds)
    run_verb(second, "switchover", "--to", second.name, "--reason", "test", "--no-wait")
    wait_for("the stop", stopping.exists, 10)
    with stall:
        write(first, "etc/last", random.randbytes(8 << 20))  # a claim is quicker than its push
        stalled.touch()
    wait_for("the next controller", second.starts, 3 * TTL)
    assert tree(second) == tree(first)
    assert len(first.starts()) == 1 and alarms(first, "files-unstored") == []
    assert "keeps leading" not in first.log_text()
