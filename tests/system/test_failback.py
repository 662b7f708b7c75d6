"""R20: prefer ranks the members, and failback_after moves the controller back to a better one."""

import json
import time

import pytest

from database.lease_row import wait_marked, wait_renewals
from faults import write_stall
from members.member_steps import hook_script, published_priority, reload, start_follower
from members.sidecars import Raw, wait_for
from members.stall_steps import TTL, assert_undisturbed, start_members

pytestmark = [pytest.mark.any_server, pytest.mark.ci]

AFTER_S = 1
AMPLE_S = AFTER_S + 3  # a failback would have been asked for by then


@pytest.fixture
def members(group):
    """The first one leads, and the last one is the best. failback_after is off."""
    start_members(group, prefer=Raw('("m3", "m2")'))
    wait_for("the ranks", lambda: group.members[1].status()["rank"] == 1, 10)
    return group.members


def turn_on(*members):
    for member in members:
        reload(member, failback_after=f"{AFTER_S}s")


def failbacks(member):
    """Each request: its target, its time and its outcome."""
    sql = "SELECT target, asked_at, outcome FROM galera_lease.request WHERE lease = %s AND origin = %s"
    return member.node.causal(sql + " ORDER BY asked_at", (member.group.lease, "failback"))


def wait_state(member, state):
    wait_for(state, lambda: member.status().get("failback", {}).get("state") == state, 10)


def wait_leads(member):
    wait_for(f"{member.name} as leader", lambda: member.group.leader() is member, 20)


def run(member, *args):
    done = member.cli(*args)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_controller_moves_once_to_the_best_member(members):
    first, second, best = members
    lines = run(first, "list", "--long").splitlines()
    assert lines[0].split() == "S VERSION NAME ADDRESS PORT EPOCH SEEN COMMENT".split()
    assert lines[5] == "Rank: m3=1, m2=2, m1=3"
    assert [m["rank"] for m in json.loads(run(first, "list", "--json"))["members"]] == [3, 2, 1]
    turn_on(second)
    time.sleep(AMPLE_S)
    assert failbacks(first) == ()
    turn_on(best)
    wait_leads(best)
    assert [request[0] for request in failbacks(first)] == ["m3"]
    assert "(a preferred member asked for the lease)" in run(first, "history")
    assert "event=database" not in best.log_text()


@pytest.mark.slice
@pytest.mark.parametrize("verb", ["switchover --to m2", pytest.param("step-down", marks=pytest.mark.slice)])
def test_operators_choice_lasts_until_the_next_failover(members, verb):
    first, second, best = members
    run(first, "step-down")
    wait_leads(best)
    turn_on(best)
    run(best, verb, "--reason", "failback: by hand")
    assert "preferred member" not in run(first, "history")
    wait_leads(second)
    run(second, "restart")
    best.terminate()
    start_follower(best)
    time.sleep(AMPLE_S)
    assert failbacks(first) == ()
    wait_state(best, "overruled")
    assert "an operator chose the leader" in run(best, "status")

    best.terminate()
    for leaving, successor in ((second, first), (first, second)):
        leaving.terminate()
        wait_leads(successor)
        start_follower(leaving)
    start_follower(best)
    wait_leads(best)


@pytest.mark.slice
def test_claim_with_a_lost_answer_ends_a_choice(members):
    first, second, best = members
    best.terminate()
    run(first, "switchover --to m2")
    for leaving, successor in ((second, first), (first, second)):
        leaving.terminate()
        wait_leads(successor)
        start_follower(leaving)
    first.node.causal(
        "DELETE FROM galera_lease.event WHERE lease = %s AND what = 'acquired'", (first.group.lease,)
    )
    first.group.sabotaged = True  # the history now differs from the logs
    start_follower(best)
    turn_on(best)
    wait_leads(best)


@pytest.mark.slice
def test_no_failback_in_a_hold(members):
    first, _, best = members
    run(first, "hold", "--for", "1m", "--reason", "new disks")
    turn_on(best)
    time.sleep(AMPLE_S)
    assert failbacks(first) == ()
    wait_state(best, "paused")
    assert_undisturbed(first.group)
    run(first, "unhold")
    wait_leads(best)


@pytest.mark.slice
@pytest.mark.mariadb_only("several nodes")
def test_stall_begins_the_wait_again(members, lab):
    first, _, best = members
    wait_marked(first.group)
    reload(best, failback_after=f"{TTL}s")
    wait_state(best, "waiting")
    with write_stall.Ddl(lab, TTL + 2):
        wait_for("the stall", lambda: "event=stalled" in first.log_text(), 5)
        wait_for("the end of the wait", lambda: best.status()["failback"]["state"] == "idle", TTL - 2)
    wait_renewals(first.group)
    assert failbacks(first) == ()
    wait_leads(best)


@pytest.mark.slice
def test_stop_is_no_choice_of_a_leader(members):
    first, second, best = members
    turn_on(best)
    wait_leads(best)
    run(first, "stop", "--reason", "an upgrade")
    time.sleep(AMPLE_S)
    assert len(failbacks(first)) == 1 and first.group.leader() is None
    best.terminate()
    run(first, "start")
    start_follower(best)
    wait_leads(best)


@pytest.mark.slice
def test_pause_grows_after_each_failed_start(group):
    """The sidecar forgets nothing in a restart, which also ends its back-off."""
    first, best = group.add(1), group.add(2, priority=200, failback_after=f"{AFTER_S}s")
    works = best.hook["promote"]
    best.hook["promote"] = hook_script(best, "promote", "exit 1\n")
    start_members(group)
    for failures in (1, 2):
        wait_for("a failed start", lambda: len(first.starts()) > failures, 20)
        best.terminate()
        if failures == 2:
            best.hook["promote"] = works
        start_follower(best)
    began = time.monotonic()
    wait_leads(best)
    assert time.monotonic() - began >= 4 * AFTER_S
    assert "leader=m1 failures=2" in best.log_text()
    best.terminate()  # a planned release: that failback has lasted
    wait_leads(first)
    start_follower(best)
    wait_leads(best)
    assert best.log_text().count("leader=m1 failures=0") == 2


def test_unfit_leader_keeps_its_rank(group):
    options = {"prefer": Raw('("m1", "m2", "typo")'), "failback_after": f"{AFTER_S}s"}
    best, other = group.add(1, **options), group.add(2, **options)
    best.options["precheck"] = hook_script(best, "precheck", f"[ ! -e {best.ticks} ]\n")
    start_members(group)
    wait_for("an unfit leader", lambda: published_priority(best)[0] == 0, 5)
    time.sleep(AMPLE_S)
    assert failbacks(best) == ()
    assert "typo: prefer names it, but there is no such member" in best.cli("check", inside=True).stdout
    reload(other, prefer="m2")
    assert "m2: it does not have the rank" in best.cli("check", inside=True).stdout
    wait_leads(other)
