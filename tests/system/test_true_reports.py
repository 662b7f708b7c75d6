"""Reports state only what this host can know, and a healthy cluster causes no warning."""

import contextlib
import json
import re
import signal

import pytest

from cluster.topology import arbitrator, proxy, restarted
from members.check_report import OK, WARN, CheckReport, settled_report, use_sockets
from members.member_http import read_dashboard, start_three_with_http
from members.sidecars import Sidecar, wait_for, wait_value

NO_LEADER = 3
# The server logs this if a statement is interrupted while it opens that table, as a conflict may do.
INTERRUPTED = "Incorrect information in file: './galera_lease/lease.frm'"


def listed_states(member):
    done = member.cli("list", "--json", inside=True)
    return done.returncode, {m["name"]: m["state"] for m in json.loads(done.stdout)["members"]}


def dashboard_states(member):
    return {m["name"]: m["state"] for m in read_dashboard(member)["members"]}


@contextlib.contextmanager
def shifted_stamps(node, seconds):
    """Heartbeats and renewals are stamped as by nodes whose wall clocks are SECONDS ahead of the reader's."""
    columns = {"member": ("seen_at", "pulses_at"), "lease": ("renewed_at",)}
    for table, names in columns.items():
        shifts = ", ".join(f"NEW.{name} = UTC_TIMESTAMP(3) + INTERVAL {seconds} SECOND" for name in names)
        node.query(
            f"CREATE TRIGGER galera_lease.shift_{table} BEFORE UPDATE ON galera_lease.{table} "
            f"FOR EACH ROW SET {shifts}"
        )
    try:
        yield
    finally:
        for table in columns:
            node.query(f"DROP TRIGGER galera_lease.shift_{table}")


@pytest.mark.slice
@pytest.mark.parametrize("seconds", [-3600, 3600])
def test_verdicts_do_not_depend_on_wall_clocks(group, seconds):
    start_three_with_http(group)
    leader = group.leader()
    follower, victim = (m for m in group.members if m is not leader)
    visitor = Sidecar(group, follower.node, name="visitor")  # a host without a sidecar
    visitor.write_config()
    expected = {leader.name: "l", follower.name: "f", victim.name: "f"}
    with shifted_stamps(leader.node, seconds):
        wait_for(
            "shifted stamps",
            lambda: (
                follower.node.query(
                    "SELECT MIN(ABS(TIMESTAMPDIFF(SECOND, seen_at, UTC_TIMESTAMP()))) "
                    "FROM galera_lease.member WHERE lease = %s",
                    (group.lease,),
                )[0][0]
                > 3000
            ),
            10,
        )
        for member in (follower, visitor):
            assert listed_states(member) == (OK, expected)
            assert CheckReport(member).has_finding("OK", "members", f"{leader.name} leads with epoch 1; 3 ")
        wait_value("the dashboard", lambda: dashboard_states(follower), lambda s: s == expected, 5)
        victim.kill()
        expected[victim.name] = "-"
        wait_value("the silence", lambda: listed_states(follower), lambda s: s == (OK, expected), 15)
        assert listed_states(visitor) == (OK, expected)
        wait_value("the dashboard", lambda: dashboard_states(follower), lambda s: s == expected, 5)


@pytest.mark.ci
def test_node_without_quorum_does_not_say_who_leads(running_group):
    leader = running_group.leader()
    member = next(m for m in running_group.members if m is not leader)
    member.ignore_stalls = True
    member.node.cut()
    try:
        wait_for("the loss of quorum", lambda: not member.node.synced(), 30)
        for verb in ("list", "check"):
            done = member.cli(verb, "--timeout", "3s")
            text = done.stdout + done.stderr
            assert "cannot tell who leads" in text and "nobody" not in text.lower(), text
            assert "Bootstrap only if you have made sure that all other nodes are off" in text
        wait_for("an unknown holder", lambda: "holder:     unknown" in member.cli("status").stdout, 15)
        assert running_group.leader() is leader
    finally:
        member.node.heal()


def logged_warnings(node, first_connection):
    """A connection that an earlier test has cut off may be logged late. A restart reuses the ids."""
    log = (node.dir / "error.log").read_text().rpartition("Starting MariaDB")[2]
    lines = re.findall(r" (\d+) (\[(?:Warning|ERROR)\] .*)", log)
    return [text for number, text in lines if int(number) >= first_connection and INTERRUPTED not in text]


def test_verbs_and_sidecars_leave_no_warning_in_the_server(group, request):
    first_connections = {node: node.query("SELECT CONNECTION_ID()")[0][0] for node in group.lab.nodes}
    healthy_group = request.getfixturevalue("healthy_group")
    member = healthy_group.leader()
    for verb in (
        ["check"],
        ["list"],
        ["history"],
        ["init", "--socket", str(member.node.socket)],
        ["hold", "--for", "1m", "--reason", "test"],
        ["unhold"],
        ["restart"],
        ["step-down"],
    ):
        assert member.cli(*verb).returncode in (OK, WARN if verb == ["check"] else OK), verb
    for member in sorted(healthy_group.members, key=lambda m: m.role() == "leader"):
        assert member.terminate() == 0
    assert member.cli("status").returncode == NO_LEADER
    for node, first in first_connections.items():
        assert node.query("SELECT @@log_warnings")[0][0] >= 2  # else an aborted connection is not logged
        assert logged_warnings(node, first) == []


@pytest.mark.slice
def test_check_passes_with_only_the_local_socket(group):
    for index in (1, 2):
        member = group.add(index)
        member.endpoints = [f"unix:{member.node.socket}"]
    group.init().start().wait_leader(10)
    for member in group.members:
        report = settled_report(member)
        assert (report.code, report.problems()) == (OK, []), report.text
    text = member.cli("check").stdout
    assert "0 warning(s)" in text and "\nNOTE  stall: a long write stall stops the controller" in text


def assert_check_passes(group):
    group.init().start().wait_leader(15)
    for member in group.members:
        report = settled_report(member, inside=True)
        assert (report.code, report.problems()) == (OK, []), report.text
    return report


@pytest.mark.slice
def test_check_passes_with_two_nodes_and_an_arbitrator(group, lab):
    *data_nodes, third = lab.nodes
    for node in data_nodes:
        group.add(node.index).endpoints = [f"unix:{n.socket}" for n in (node, *set(data_nodes) - {node})]
    third.stop()
    with arbitrator(third, group.dir):
        wait_for("the arbitrator", lambda: data_nodes[0].cluster_size() == 3, 20)
        assert assert_check_passes(group).has_finding("OK", "cluster", "one cluster of 3 node(s)")
        group.end()


@pytest.mark.ci
def test_check_passes_behind_a_proxy(group, lab):
    with contextlib.ExitStack() as proxies:
        for node in lab.nodes[:2]:
            proxies.enter_context(proxy(node, group.dir, [3307], lab.nodes))
            group.add(node.index).endpoints = ["127.0.0.1:3307"]
        assert_check_passes(group)
        group.end()


@pytest.mark.slice
def test_check_passes_with_two_sites(group, lab):
    with restarted(lab.nodes[2], segment=1):
        for index in (1, 3):
            use_sockets(group.add(index))
        assert_check_passes(group)
        group.end()


@pytest.mark.ci
def test_check_warns_of_a_node_that_carries_the_quorum(healthy_group):
    member = healthy_group.members[0]
    heavy = healthy_group.lab.nodes[1]
    heavy.set_provider("pc.weight=2")
    try:
        wait_for(
            "the warning",
            lambda: CheckReport(member).has_finding(
                "WARN", "quorum", "alone carries the quorum (pc.weight 2 of 4)", where=str(heavy.socket)
            ),
            15,
        )
    finally:
        heavy.set_provider("pc.weight=1")


@pytest.mark.slice
def test_check_warns_until_a_changed_option_is_in_effect(healthy_group):
    member = next(m for m in healthy_group.members if m is not healthy_group.leader())

    def waits():
        return CheckReport(member).has_finding("WARN", "sidecar", "until it is restarted: check_interval")

    member.options |= {"check_interval": "700ms", "priority": 50}  # a reload changes the priority
    use_sockets(member)
    assert waits()
    member.signal(signal.SIGHUP)
    wait_for("the reload", lambda: member.status()["reload"]["at"], 5)
    assert waits()
    member.terminate()
    member.start()
    assert settled_report(member).problems() == []
