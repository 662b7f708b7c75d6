"""drain and undrain (R41)."""

import re
import subprocess

import pymysql
import pytest
from members.commands import NOT_STARTED, finish, start
from members.commands import two_hosts  # noqa: F401 (a fixture)
from members.member_steps import published_priority, start_follower, start_leader
from members.sidecars import wait_for

pytestmark = pytest.mark.ci
REASON = "--reason", "new kernel"


def drained(site):
    sql = "SELECT LEFT(lease, 1), member FROM galera_lease.drains WHERE lease LIKE %s"
    return site.hosts[0].node.causal(sql, f"%{site.suffix}")


def test_drained_host_leads_nothing_until_undrain(leases):
    a, b = leases.add("a"), leases.add("b", hosts=(1, 2))
    leases.start(a, b)
    one, two, three = leases.hosts
    assert "give --reason" in one.cli("drain", code=2).stderr
    assert "no lease has a member m9" in one.cli("drain", "m9", *REASON, code=3).stderr
    assert "m1 is drained in 2 lease(s)" in three.cli("drain", "m1", *REASON).stdout  # it has no file of b
    assert "m1" not in (a.wait_leader().name, b.wait_leader().name)
    two.node.query(  # as in a lease with its own account, which the host has joined later
        "UPDATE galera_lease.drain SET drained_by = 'b', drained_at = drained_at + INTERVAL 1 HOUR "
        "WHERE lease = %s",
        b.lease,
    )
    leases.wait_standbys({a.lease: 1, b.lease: 0})
    text = two.cli("list").stdout
    assert len(re.findall(r"m1: drained since .* by .*: new kernel\n      leases: all 2\n", text)) == 1, text
    assert f"because of the drain of m1\n      lease: {b.lease}\n" in text

    for group in a, b:  # as in a reboot
        group.members[0].terminate()
        group.members[0].start().wait_joined()
    refusal = two.cli("drain", *REASON, code=1).stderr
    assert f"no member but m2 could lead: {b.lease}. Nothing was changed" in refusal
    assert drained(leases) == (("a", "m1"), ("b", "m1"))
    two.cli("switchover", "--lease", b.lease, "--to", "m1", code=1)
    b.members[1].terminate()
    wait_for("the outage", lambda: "no working controller" in two.cli("list", code=None).stdout, 20)
    assert b.leader() is None and "new kernel" in b.members[0].status()["why_not_leader"]

    assert one.json("undrain") == {"member": "m1", "leases": [a.lease, b.lease], "changed": True}
    assert b.wait_leader() is b.members[0]
    assert "was not drained" in one.cli("undrain").stdout
    events = [
        (e["what"], e["member"]) for e in one.json("history", "--lease", a.lease) if "drain" in e["what"]
    ]
    assert events == [("drained", "m1"), ("undrained", "m1")]


def test_database_refuses_the_claim_of_a_drained_member(two_member_group):
    """The sidecar may not have read its drain yet, or be of the last release."""
    group = two_member_group
    leader = group.leader()
    (other,) = set(group.members) - {leader}
    wait_for("a standby", lambda: published_priority(other)[0], 10)
    leader.node.query("CALL galera_lease.drain(%s, %s, 'x')", (group.lease, other.name))
    with pytest.raises(pymysql.MySQLError, match="no other member could lead"):
        leader.node.query("CALL galera_lease.drain(%s, %s, 'x')", (group.lease, leader.name))
    leader.terminate()
    (version,) = leader.node.causal(
        "SELECT epoch, counter, nonce FROM galera_lease.lease WHERE name = %s", group.lease
    )
    with pytest.raises(pymysql.MySQLError, match="which is drained"):
        leader.node.query(
            "CALL galera_lease.write_lease"
            "(%s, %s, %s, %s, 9, 'n', %s, 6000, 'held', '', FALSE, 0, 0, '', TRUE)",
            (group.lease, *version, other.name),
        )


@pytest.mark.slice
def test_drained_leader_goes_on_until_it_has_moved(two_member_group):
    group = two_member_group
    leader = group.leader()
    (other,) = set(group.members) - {leader}
    wait_for("a standby", lambda: published_priority(other)[0], 10)
    leader.node.query("CALL galera_lease.drain(%s, %s, 'x')", (group.lease, leader.name))
    wait_for("its log", lambda: "It keeps leading" in leader.log_text(), 10)
    assert "It is drained: x" in leader.cli("restart").stdout and group.leader() is leader
    assert leader.cli("drain", *REASON).returncode == 0 and group.leader() is other
    leader.terminate()
    assert other.cli("forget", leader.name).returncode == 0
    assert other.node.causal("SELECT * FROM galera_lease.drains WHERE lease = %s", group.lease) == ()


@pytest.mark.any_server
def test_drain_of_a_host_covers_the_commands_of_its_users(group, hosts):
    """Without root, a command's member has the name of its host and its uid."""
    user, other = hosts
    user.options["member"], other.options["member"] = "m1-1000", "m1-x"
    for member in hosts:
        member.write_config()
    running = start(user, "sh", "-c", "echo; exec cat", stdin=subprocess.PIPE)
    running.stdout.readline()
    wait_for("its row", lambda: "Acting as leader" in other.cli("list").stdout, 10)
    done = other.cli("drain", "m1", *REASON)
    assert done.returncode == 1 and f"a command still runs there: {group.lease}" in done.stderr, done
    assert finish(running)[0] == 0
    assert other.cli("drain", "m1", *REASON).returncode == 0
    for flags in [], ["--once", "k"]:
        code, output, errors = finish(start(user, "echo", "user", flags=flags))
        assert (code, output) == (NOT_STARTED, "") and "new kernel" in errors
    assert finish(start(other, "echo", "other", flags=["--once", "k"]))[:2] == (0, "other\n")
    assert other.cli("undrain", "m1").returncode == 0
    assert finish(start(user, "echo", "user"))[:2] == (0, "user\n")


@pytest.mark.any_server
@pytest.mark.slice
def test_drain_spares_a_host_whose_name_only_begins_alike(group):
    first, second = group.add(1, name="db"), group.add(2, name="db-2")
    group.init()
    start_leader(first)
    start_follower(second)
    assert first.cli("drain", *REASON).returncode == 0 and group.leader() is second


@pytest.mark.slice
def test_drained_host_takes_no_key(hosts):
    one, two = hosts
    assert one.cli("drain", *REASON).returncode == 0
    assert "m1: drained since" in two.cli("list").stdout
    code, output, errors = finish(start(one, "echo", "one"))
    assert (code, output) == (NOT_STARTED, "") and "new kernel" in errors
    callers = [start(m, "sh", "-c", f"echo {m.name}; sleep 2; exit 3", flags=["--once", "k"]) for m in hosts]
    assert [finish(caller)[:2] for caller in callers] == [(3, ""), (3, "m2\n")]
    assert finish(start(one, "echo", "one", flags=["--once", "alone"]))[:2] == (NOT_STARTED, "")
    assert two.cli("undrain", "m1").returncode == 0
    assert finish(start(one, "echo", "one", flags=["--once", "alone"]))[:2] == (0, "one\n")
