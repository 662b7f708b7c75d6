"""The verbs with several leases. tests/fleet/test_eight_leases.py has those that need systemd."""

import re
import time

import pytest
from database.accounts import add_account
from faults.write_stall import Ddl
from members.sidecars import BINARY, wait_for
from members.terminal import run_on_terminal, unwrapped

pytestmark = pytest.mark.ci


@pytest.fixture
def three(leases):
    """Three leases. m1 leads all."""
    leases.start(*(leases.add(name) for name in "abc"))
    return leases


def names(site):
    return [group.lease for group in site.groups]


def kill_sidecars(site, index):
    for group in site.groups:
        group.members[index].kill()


def findings(text, word):
    return [line for line in text.splitlines() if re.match("WARN|FAIL|NOTE", line) and word in line]


def test_bare_verbs_cover_all_leases(three, tmp_path):
    host, (a, b, _) = three.hosts[0], three.groups
    assert [cells[:4] for cells in three.rows().values()] == [["OK", n, "m1", "2"] for n in names(three)]
    assert run_on_terminal(*host.inside, BINARY, "list") == (0, host.cli("list").stdout)
    assert host.cli("list", "--long").stdout.count("Acting as leader.") == 3
    a.members[0].cli("hold", "--for", "10m", "--reason", "x")
    b.members[0].cli("switchover", "--to", "m3")
    host.node.query(
        "INSERT INTO galera_lease.event (lease, epoch, member, what, at, alarm) "
        "VALUES (%s, 1, 'm2', 'rogue', UTC_TIMESTAMP(), 1)",
        b.lease,
    )

    def stable(one):
        members = [(m["name"], m["state"]) for m in one["members"]]
        # Each renewal writes the end of a hold anew, as the node's time plus what is left: it moves a little.
        hold = one["hold"] and one["hold"]["reason"]
        return [one[key] for key in ("lease", "holder", "epoch", "alarms")] + [hold, members]

    three.wait_standbys({b.lease: 2})
    together = host.json("list")
    assert [stable(one) for one in together] == [
        stable(host.json("list", "--lease", n)) for n in names(three)
    ]
    assert [(bool(one["hold"]), len(one["alarms"])) for one in together] == [
        (True, 0),
        (False, 1),
        (False, 0),
    ]
    assert [(one["role"], one["exit"]) for one in host.json("status")] == [
        (role, 0) for role in ("leader", "follower", "leader")
    ]
    assert re.search(rf"(?m)^{b.lease} +follower +2 +m3 ", host.cli("status").stdout)
    last = host.cli("history", "--handovers").stdout.splitlines()[-1]
    assert re.search(rf" {b.lease} +m1 +m3 .*switchover", last), last
    events = host.json("history")
    assert {one["lease"] for one in events} == set(names(three))
    assert [one["at"] for one in events] == sorted(one["at"] for one in events)

    def verdicts(result):
        return sorted((f["level"], f["topic"], f["where"], f["code"] or "") for f in result["findings"])

    checked = host.json("check", code=1)
    assert [verdicts(one) for one in checked] == [
        verdicts(host.json("check", "--lease", name, code=1)) for name in names(three)
    ]
    for words in ["status", "--is-leader"], ["unhold"], ["step-down"], ["forget", "m3"]:
        assert "which lease?" in host.cli(*words, code=2).stderr


@pytest.mark.slice
def test_dead_host_is_one_finding_and_one_forget(three):
    host = three.hosts[0]
    kill_sidecars(three, 2)
    three.wait_standbys(dict.fromkeys(names(three), 1))
    for verb in "list", "check", "status":
        wait_for(verb, lambda: "leases: all 3\n      do: start its" in host.cli(verb, code=None).stdout, 10)
        text = host.cli(verb, code=None).stdout
        assert len(findings(text, "not seen")) == 1 and "Run there: galera-lease status\n" in text, text
    began = time.monotonic()
    assert host.cli("forget", "m3", "--all").stdout.startswith(f"Leases: {', '.join(names(three))}\n")
    took_s = time.monotonic() - began
    assert "m3" not in host.cli("list", "--long").stdout
    assert "no lease has a member m3" in host.cli("forget", "m3", "--all", code=3).stderr

    three.groups[0].members[1].kill()
    began = time.monotonic()
    host.cli("forget", "m2", "--lease", three.groups[0].lease)
    assert took_s < 2 * (time.monotonic() - began)  # they have watched side by side
    done = host.cli("forget", "m2", "--all", code=1)
    assert f"but not for: {', '.join(names(three)[1:])}\n" in done.stderr


@pytest.mark.slice
def test_requests_for_all_skip_the_leases_that_need_none(three):
    host, (a, b, stopped) = three.hosts[1], three.groups
    three.add("cron", command_user="root")
    host.cli("stop", "--lease", stopped.lease, "--reason", "x")
    assert "Nothing to do" in host.cli("unhold", "--all").stdout
    assert "Nothing to do" in host.cli("alarm", "ack", "--all", "--reason", "x").stdout
    assert host.cli("hold", "--all", "--reason", "x", code=2).stderr.count("give --for") == 1
    results = host.json("hold", "--all", "--for", "1m", "--reason", "database upgrade")
    assert [one["exit"] for one in results] == [0, 0, None, None]
    wait_for("the hold", lambda: all(one["hold"] for one in host.json("list", code=3)[:2]), 5)
    text = host.cli("list", code=3).stdout
    assert len(findings(text, "database upgrade")) == 1, text
    assert f"leases: {a.lease}, {b.lease}\n" in text and "galera-lease unhold --all\n" in text
    assert f"galera-lease start --lease {stopped.lease}" in text
    host.cli("unhold", "--all")
    wait_for("its end", lambda: not any(one["hold"] for one in host.json("list", code=3)), 5)
    host.node.query(
        "INSERT INTO galera_lease.event (lease, epoch, member, what, at, alarm) "
        "VALUES (%s, 1, 'm2', 'rogue', UTC_TIMESTAMP(), 1)",
        b.lease,
    )
    assert [one["exit"] for one in host.json("alarm", "ack", "--all", "--reason", "x")] == [
        None,
        0,
        None,
        None,
    ]


@pytest.mark.slice
def test_drill_of_all_leases(three):
    host = three.hosts[0]
    host.cli("stop", "--lease", three.groups[2].lease, "--reason", "x")
    assert [one["exit"] for one in host.json("drill", "--all", "--yes")] == [0, 0, None]
    assert [group.leader().status()["epoch"] for group in three.groups[:2]] == [4, 4]


@pytest.mark.slice
def test_colleague_needs_only_a_login(three, tmp_path):
    host = three.hosts[1]
    add_account(host.node, "reader", "colleague")
    add_account(host.node, "reader", "colleague", host="%")
    own, handovers = three.rows(), host.json("history", "--handovers")
    for file in host.etc.iterdir():
        file.unlink()
    login = "--user", "colleague", "--password-file", three.groups[0].dir / "password"
    remote = "--endpoint", f"{three.hosts[0].node.address}:3306", "--tls-ca", three.lab.authority.certificate
    for where in ("--socket", host.node.socket), remote:
        lines = host.cli("list", *login, *where, code=None).stdout.splitlines()
        assert [line.split() for line in lines if re.match(rf"\w+ +\w{three.suffix} ", line)] == [
            *own.values()
        ]
    seen = host.json("history", "--handovers", *login, *remote)
    assert [one for one in seen if one["lease"] in own] == handovers
    assert "Acting as leader." in host.cli("list", "--lease", names(three)[0], *login, *remote).stdout
    assert "no lease none" in host.cli("list", "--lease", "none", *login, *remote, code=3).stderr
    denied = host.cli("list", "--user", "nobody", *login[2:], *remote, code=4).stderr
    assert "Access denied" in denied and "print-sql" not in denied


@pytest.mark.slice
def test_faulty_lease_hides_no_other(three):
    host, (a, _, c) = three.hosts[0], three.groups
    (host.etc / "broken.conf").write_text("name =\n")
    (host.etc / "absent.conf").write_text(a.members[0].config.read_text().replace(a.lease, "absent"))
    done = host.cli("list", code=3)
    assert "absent: there is no lease absent" in done.stderr and "broken.conf:" in done.stderr
    assert {name: cells[0] for name, cells in three.rows().items()} == {
        **dict.fromkeys(names(three), "OK"),
        **dict.fromkeys(["absent", "broken"], "FAIL"),
    }
    summary = host.cli("check", code=2).stdout.splitlines()[0]
    assert "absent: FAIL" in summary and "broken: FAIL" in summary and f"{c.lease}: FAIL" not in summary
    assert {one["lease"] for one in host.json("history", code=3)} == set(names(three))


@pytest.mark.slice
def test_stall_and_lost_quorum_are_said_once(three):
    host = three.hosts[0]
    wait_for(
        "the marks", lambda: host.cli("check", "--long", code=None).stdout.count("would keep leading"), 20
    )
    with Ddl(three.lab, 12):
        wait_for("the stall", lambda: "writes are stalled" in host.cli("list", code=None).stdout, 8)
        wait_for("all", lambda: len(findings(host.cli("list", code=None).stdout, "stalled")) == 1, 4)
    for node in three.lab.nodes[1:]:
        node.cut()
    wait_for("no quorum", lambda: "quorum" in host.cli("list", code=None).stderr, 30)
    began = time.monotonic()
    done = host.cli("list", "--timeout", "3s", code=4)
    assert time.monotonic() - began < 4
    assert done.stderr.count("has no quorum") == 1, done.stderr
    assert [line.split()[2] for line in done.stdout.splitlines()[1:]] == ["?"] * 3
    assert unwrapped(host.cli("check", code=2).stdout).count("leases: all 3") >= 1
    three.lab.repair()
