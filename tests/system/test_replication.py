"""The database answers OK to a lease write but does not replicate it. No member leads on such a row, and the
lease recovers after the fix."""

import json
import re
import signal

import pytest

from cluster import lab as labmodule
from members.sidecars import wait_for

TTL = 6


@pytest.fixture
def restart_with(lab):
    """Restarts the whole cluster with other options, as after a change of every my.cnf. Undoes that
    afterwards."""
    server = labmodule.Node._server

    def restart(options=None):
        for node in lab.nodes:
            node.signal(signal.SIGSTOP)  # freeze all first, so that they recover together
        for node in lab.nodes:
            node.kill()
        labmodule.Node._server = lambda self, binlog=True: (
            server(self, binlog) + (options or {}).get(self.index, [])
        )
        lab.start_cluster()
        lab.wait_min_uptime()

    yield restart
    filtered = any("-db=" in option for option in lab.nodes[0]._server())
    labmodule.Node._server = server
    if filtered:  # the test failed before it removed the filters
        restart()
        lab.nodes[0].query_retry("DROP DATABASE IF EXISTS galera_lease")


def start_count(group):
    return len(group.observer.spans())


def assert_no_leader(group, reason, finding):
    """Every diagnostic verb names the option at fault."""
    m = group.members[0]
    wait_for("its reason", lambda: reason in m.status().get("why_not_leader", ""), TTL)
    assert reason in m.cli("status").stdout
    listed = m.cli("list", inside=True)
    assert listed.returncode == 3 and re.search(
        f"^Nobody can lead through .*{reason}", listed.stdout, re.M
    ), listed.stdout
    assert reason in json.loads(m.cli("list", "--json", inside=True).stdout)["obstacle"]
    checked = m.cli("check", inside=True)
    assert checked.returncode == 2 and finding in checked.stdout, checked.stdout


def members_match(lab):
    """Compares only the member rows, because the lease is renewed between two reads."""
    return (
        len(
            {
                node.causal("SELECT lease, name FROM galera_lease.member ORDER BY lease, name")
                for node in lab.nodes
            }
        )
        == 1
    )


@pytest.mark.slice
@pytest.mark.parametrize("engine", ["MyISAM", "Aria", "MEMORY"])
def test_no_member_leads_on_unreplicated_engine(running_group, lab, engine):
    """The engine changes while a member leads, as by ALTER TABLE or a restore with another default engine."""
    starts = start_count(running_group)
    lab.nodes[0].query(f"ALTER TABLE galera_lease.lease ENGINE = {engine}")
    try:
        wait_for("the leader's end", lambda: not running_group.leader(), TTL + 2)
        wait_for(
            "a reason in every log",
            lambda: all(f"has the engine {engine}" in m.log_text() for m in running_group.members),
            3 * TTL,
        )
        assert start_count(running_group) == starts
        assert_no_leader(running_group, f"has the engine {engine}", f"the table's engine is {engine}")
    finally:
        lab.nodes[0].query("ALTER TABLE galera_lease.lease ENGINE = InnoDB")
    running_group.wait_leader(4 * TTL)


@pytest.mark.slice
def test_no_member_leads_behind_binlog_filter(group, lab, restart_with):
    """Both kinds of filter, as in the my.cnf of an asynchronous replica."""
    for index in (1, 2, 3):
        group.add(index)
    group.init()
    restart_with(
        {1: ["--binlog-do-db=app"], 2: ["--binlog-ignore-db=galera_lease"], 3: ["--binlog-do-db=app"]}
    )
    group.start()
    wait_for(
        "a reason in every log",
        lambda: all("binlog_ignore_db or binlog_do_db" in m.log_text() for m in group.members),
        3 * TTL,
    )
    assert start_count(group) == 0
    assert_no_leader(group, "binlog_ignore_db or binlog_do_db", "binlog_ignore_db or binlog_do_db")
    restart_with()
    group.wait_leader(4 * TTL)
    # No node may have unreplicated rows. The first replicated write to one would evict the other nodes.
    wait_for("the same rows", lambda: members_match(lab), 5)
    assert lab.is_complete()


@pytest.mark.slice
def test_lease_recovers_after_full_stop(running_group, lab):
    """The cluster keeps its identity, so init need not run again."""
    for node in lab.nodes:
        node.stop()
    wait_for("the leader's end", lambda: not running_group.leader(), TTL + 2)
    lab.start_cluster()
    running_group.wait_leader(40)


@pytest.fixture
def split_off_member(running_group, lab):
    """A member whose node is bootstrapped as a new cluster with its old data, as after a restore or a disk
    copy."""
    m = next(m for m in running_group.members if m is not running_group.leader())
    m.terminate()
    m.node.stop()
    (m.node.dir / "data/grastate.dat").unlink()
    m.node.start(bootstrap=True)
    m.node.wait_synced()
    yield m
    running_group.end()
    m.node.stop()
    (m.node.dir / "data/grastate.dat").unlink()  # it joins, and copies all data from the others
    m.node.start()
    lab.wait_complete()


@pytest.mark.slice
def test_new_cluster_must_be_confirmed(running_group, split_off_member):
    leader, reason = running_group.leader(), "the lease belongs to cluster"
    by_sockets = [
        f"unix:{n.socket}"
        for n in (
            split_off_member.node,
            *(m.node for m in running_group.members if m is not split_off_member),
        )
    ]

    # With other endpoints it is a member of the lease, but does not lead: its controller would work on the
    # node of the other cluster.
    split_off_member.endpoints = by_sockets
    split_off_member.start()
    wait_for(
        "it follows",
        lambda: (
            split_off_member.role() == "follower"
            and by_sockets[0] in split_off_member.status()["why_not_leader"]
        ),
        3 * TTL,
    )
    assert reason in split_off_member.log_text()
    checked = split_off_member.cli("check", inside=True).stdout
    assert (
        re.search(f"^WARN  cluster {by_sockets[0]}: .*{reason}", checked, re.M)
        and "FAIL  cluster" not in checked
    ), checked
    assert split_off_member.cli("list", inside=True).returncode == 0
    split_off_member.terminate()

    # Without other endpoints the member waits, and every verb gives the same reason.
    split_off_member.endpoints = by_sockets[:1]
    split_off_member.start()
    wait_for("its reason", lambda: reason in split_off_member.status().get("why_not_leader", ""), 3 * TTL)
    assert reason in split_off_member.cli("status").stdout
    assert reason in split_off_member.cli("list", inside=True).stderr
    checked = split_off_member.cli("check", inside=True)
    assert checked.returncode == 2 and re.search(
        f"^FAIL  cluster {by_sockets[0]}: .*{reason}", checked.stdout, re.M
    ), checked.stdout
    assert running_group.leader() is leader and not split_off_member.starts()

    # The new cluster is to replace the old one, whose controllers have ended.
    # The leader ends last: the new cluster could not know the epoch of a successor.
    for m in sorted(running_group.members, key=lambda m: m is leader):
        if m is not split_off_member:
            m.terminate()
    refused = split_off_member.cli("init", "--socket", str(split_off_member.node.socket))
    assert refused.returncode == 1 and "repeat this with --accept-cluster" in refused.stderr, refused.stderr
    accepted = split_off_member.cli("init", "--socket", str(split_off_member.node.socket), "--accept-cluster")
    assert accepted.returncode == 0 and "is accepted now" in accepted.stderr, accepted.stderr
    assert (
        "accepted" not in split_off_member.cli("init", "--socket", str(split_off_member.node.socket)).stderr
    )
    assert wait_for("a leader", running_group.leader, 6 * TTL) is split_off_member
