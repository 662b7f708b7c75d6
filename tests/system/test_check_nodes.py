"""check and init on faults of one node: its routines, grants, system tables, tmpdir and settings."""

import contextlib
import pathlib
import re
import subprocess
import sys
import time

import pytest

from cluster.extra_servers import add_member_on, run_ok
from cluster.lab import sh
from database.sql_session import Session
from faults.db_faults import applier_held, create_lock_target, global_variable
from faults.disks import fill_disk
from faults.takeover_faults import OWN_NAMES
from members.check_report import FAIL, OK, CheckReport, settled_report, use_sockets

FENCING = pathlib.Path(__file__).resolve().parents[2] / "sql/30_fencing.sql"
OWNER = "galera_lease_owner@localhost"


@pytest.fixture
def member(group):
    """Has all nodes as endpoints. Its sidecar does not run."""
    member = group.add(1, user="by_node")
    use_sockets(member)
    group.init()
    yield member
    for node in group.lab.nodes:
        member.cli("init", "--socket", str(node.socket))
    member.node.query("DROP USER IF EXISTS by_node, by_node@localhost")


def only_on(node, sql):
    node.query_retry(sql, timeout_s=0, init_command="SET wsrep_on = 0")


def node_problems(report):
    topics = ("schema", "rights", "setting", "unknown", "endpoint")
    return [f for f in report.problems() if f["topic"] in topics]


def damage(name, sql, text, marks=pytest.mark.slice):
    return pytest.param(sql, text, id=name, marks=marks)


@pytest.mark.parametrize(
    "sql, text",
    [
        damage("routine", "DROP PROCEDURE galera_lease.touch_guard", "missing: PROCEDURE touch_guard", ()),
        damage("view", "DROP VIEW galera_lease.handovers", "missing: VIEW handovers"),
        damage("all_routines", "DELETE FROM mysql.proc WHERE db = 'galera_lease'", "even list_objects"),
        damage(
            "other_text",
            f"CREATE OR REPLACE DEFINER = {OWNER} PROCEDURE galera_lease.guard_row(a TEXT, b INT) DO 0",
            "PROCEDURE guard_row",
        ),
        damage("execute", "REVOKE EXECUTE ON galera_lease.* FROM by_node@localhost", "EXECUTE"),
        damage("owner_grant", f"REVOKE INSERT ON galera_lease.* FROM {OWNER}", f"grants of USER {OWNER}"),
        damage("owner", f"DROP USER {OWNER}", "(error 1449)"),
        damage("grant", "REVOKE ALL ON galera_lease.* FROM by_node@localhost", "the account may not see it"),
    ],
)
def test_damage_on_one_node(member, lab, sql, text):
    """check and init name the node, and their advice repairs it."""
    node = lab.nodes[2]
    only_on(node, sql)
    advice = f"galera-lease init --config {member.config} --socket {node.socket}"
    report = CheckReport(member)
    problems = node_problems(report)
    assert any(f["level"] == "FAIL" and text in f["text"] and advice in f["fix"] for f in problems), problems
    assert {f["where"] for f in problems} == {member.endpoints[2]}, problems
    assert "look for a lock" not in report.text
    done = member.cli("init")
    assert done.returncode == 1 and "is ready" not in done.stdout, done
    assert text in done.stderr and advice in done.stderr, done.stderr
    assert "Note" not in run_ok(member, "init", "--socket", str(node.socket))
    assert node_problems(CheckReport(member)) == [] and lab.is_complete()


@pytest.mark.slice
def test_advice_names_the_host_of_a_remote_node(member, lab):
    node = lab.nodes[1]
    member.endpoints = None
    member.group.init()
    node.causal("SELECT COUNT(*) FROM galera_lease.lease")
    only_on(node, "DROP PROCEDURE galera_lease.move_epoch")
    advice = f"on the host of n2, run galera-lease init --config {member.config} --socket {node.socket}"
    assert advice in member.cli("init", inside=True).stderr
    assert CheckReport(member, inside=True).has_finding("FAIL", "schema", "move_epoch", node.address, advice)


@pytest.mark.slice
def test_unseen_nodes_are_named(member, lab):
    create_lock_target(member.node)
    member.node.query("DROP PROCEDURE galera_lease.touch_guard")
    with applier_held(lab, 2):  # it lacks the repair, but only because it lags
        assert f"could not check {member.endpoints[1]}: no answer in time" in run_ok(member, "init")

    only_on(lab.nodes[2], "DROP USER by_node@localhost")
    assert f"could not check {member.endpoints[2]}: Access denied" in run_ok(member, "init")
    assert CheckReport(member).has_finding("WARN", "endpoint", "denied", member.endpoints[2], "on this node")

    del member.endpoints[1:]
    member.write_config()
    assert "init saw 1 of the cluster's 3 nodes" in run_ok(member, "init")
    assert CheckReport(member).has_finding("SKIP", "schema", "only 1 of the cluster's 3 nodes")


@pytest.mark.slice
@pytest.mark.parametrize("change", ["DROP COLUMN aggregate", "MODIFY comment BLOB"])
def test_routine_table_of_an_older_server(initialized_cluster, change):
    server, member = initialized_cluster
    server.query("DROP VIEW galera_lease.handovers")
    server.query(f"ALTER TABLE mysql.proc {change}")
    report = CheckReport(member)
    assert report.has_finding("FAIL", "schema", "routines cannot run", fix="mariadb-upgrade"), report.text
    assert "look for a lock" not in report.text
    done = member.cli("init")
    assert (done.returncode, done.stdout) == (1, ""), "init must change nothing"
    assert "mariadb-upgrade --force" in done.stderr and "can lead" not in done.stderr, done.stderr
    sh("mariadb-upgrade", "--no-defaults", "--force", f"--socket={server.socket}")
    run_ok(member, "init")
    assert node_problems(CheckReport(member)) == []


@pytest.mark.slice
@pytest.mark.parametrize("fault", ["full", "read_only"])
def test_unusable_tmpdir(start_cluster, group, fault):
    with contextlib.ExitStack() as stack:
        tmpdir = group.lab.dir / "small"
        tmpdir.mkdir(exist_ok=True)
        sh("mount", "-t", "tmpfs", "-o", "size=4M,mode=1777", "small", str(tmpdir))
        stack.callback(sh, "umount", "--lazy", str(tmpdir))
        member = add_member_on(group, start_cluster(f"--tmpdir={tmpdir}"))
        run_ok(member, "init")
        if fault == "full":
            fill_disk(tmpdir)
        else:
            tmpdir.chmod(0o555)
        problems = node_problems(CheckReport(member))
        assert problems and all("@@tmpdir" in f["fix"] for f in problems), problems
        done = member.cli("init")
        assert done.returncode == 1 and "@@tmpdir" in done.stderr, done


# A value with which guard() fails.
BREAKS_GUARD = {"foreign_key_checks": 0, "wsrep_on": 0, "wsrep_trx_fragment_size": 1, "tx_read_only": 1}
NOT_TRIED = {
    "in_transaction": "the application begins its transaction",
    "autocommit": "both values work in a transaction",
    "idle_write_transaction_timeout": "the guard sets it",
    "sql_log_bin": "only on PXC: see pxc_without_log in the unit tests",
}


def test_each_variable_of_the_guard_is_tried():
    """A new condition needs a row here. The next test then fails until check names it."""
    assert set(re.findall(r"@@(?:\w+\.)?(\w+)", FENCING.read_text())) <= {*BREAKS_GUARD, *NOT_TRIED}


@pytest.mark.slice
def test_check_names_each_setting_that_breaks_the_guard(initialized_cluster):
    server, member = initialized_cluster
    server.query("CREATE USER app@localhost")
    server.query("GRANT EXECUTE ON PROCEDURE galera_lease.guard TO app@localhost")
    admin = Session(server)

    def guard_works():
        """It must refuse this epoch by its foreign key."""
        command = ["mariadb", "--no-defaults", "--skip-ssl", "-uapp", f"--socket={server.socket}"]
        sql = "START TRANSACTION; CALL galera_lease.guard('none', 1)"
        return "ERROR 1452" in subprocess.run([*command, "-e", sql], capture_output=True, text=True).stderr

    changes = [(name, name, value, 1 - value) for name, value in BREAKS_GUARD.items()]
    changes.append(("foreign_key_checks", "init_connect", "'SET NAMES utf8, FOREIGN_KEY_CHECKS=0'", "''"))
    for name, variable, bad, good in sorted(changes, key=lambda change: change[0] == "wsrep_on"):
        assert guard_works() and node_problems(CheckReport(member)) == []
        assert admin(f"SET GLOBAL {variable} = {bad}") == ()
        report = CheckReport(member)
        assert not guard_works(), name
        assert report.has_finding("WARN", "setting", name, fix=variable), report.text
        assert admin(f"SET GLOBAL {variable} = {good}") == ()


@pytest.mark.slice
def test_shortest_accepted_wait_timeout_closes_no_lease_connection(group, lab):
    members = [group.add(index) for index in (1, 2)]
    for member in members:
        use_sockets(member)
    with contextlib.ExitStack() as stack:
        for node in lab.nodes:
            stack.enter_context(global_variable(node, "wait_timeout", 13))
        group.init().start().wait_followers()
        report = settled_report(members[0])
        assert report.code == OK, report.problems()
        time.sleep(35)
        assert not any(re.search(r"error=20\d\d", member.log_text()) for member in members)
        with global_variable(lab.nodes[0], "wait_timeout", 12):
            assert CheckReport(members[0]).has_finding("WARN", "setting", "wait_timeout is 12 s")


@pytest.mark.slice
@pytest.mark.parametrize(
    "change, fix",
    [
        ("IDENTIFIED BY 'new'", "copy its file"),
        ("ACCOUNT LOCK", "ACCOUNT UNLOCK"),
        ("PASSWORD EXPIRE", "EXPIRE NEVER"),
    ],
    ids=["old_password", "locked", "expired"],
)
def test_refused_login_means_no_takeover(member, lab, change, fix):
    for node in lab.nodes:
        only_on(node, f"ALTER USER by_node@localhost {change}")
    report = CheckReport(member)
    assert report.code == FAIL and "keep working" not in report.text
    assert report.has_finding("FAIL", "endpoint", "cannot take over", fix=fix), report.text


SILENT_NAME_SERVER = """
import socket, sys
server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind(("127.0.0.1", 53))
print(flush=True)
sys.stdin.read()
"""


@pytest.mark.slice
@pytest.mark.parametrize("name_server", ["refuses", "silent"])
def test_failed_lookup_is_not_blamed_on_the_database(member, name_server):
    member.endpoints = ["db.test"]
    member.prefix = ["unshare", "-m", "sh", "-c", OWN_NAMES, str(member.dir)]
    member.run.mkdir(exist_ok=True)
    (member.dir / "resolv.conf").write_text("nameserver 127.0.0.1\n")
    hosts, entry = member.dir / "hosts", f"{member.node.address} db.test\n"
    hosts.write_text(entry)
    member.group.init()

    def check(known_hosts):
        hosts.write_text(known_hosts)
        problems = node_problems(CheckReport(member, inside=True))
        assert all("name service" in f["fix"] for f in problems), problems
        return [f["level"] for f in problems if "cannot be resolved" in f["text"]]

    with contextlib.ExitStack() as stack:
        if name_server == "silent":
            command = [*member.node.inside(), sys.executable, "-c", SILENT_NAME_SERVER]
            server = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            assert stack.enter_context(server).stdout.readline()
        assert check("") == ["FAIL"]
        assert check(entry) == []
        assert check("") == ["WARN"]  # with the last addresses
    hosts.write_text(entry)
