"""What sidecars and verbs do on the schema of an earlier release (R31)."""

import socket
import subprocess

import pytest

from database import stored
from database.installed_schema import drop_schema, revision_of
from database.sql_session import Session
from members import synced
from members.check_report import FAIL, OK, CheckReport, use_sockets
from members.member_steps import published_priority, run_init, run_verb, start_follower, start_leader
from members.mixed_versions import install_release, use_release, use_this_build
from members.sidecars import wait_for, wait_value

pytestmark = pytest.mark.ci

TRIGGERS = "the lease table has the triggers of an earlier release"
LOG_LINE = "This sidecar cannot use the database schema"
# All verbs that need the database, except init and check.
VERBS = (
    "list",
    "history",
    "selftest",
    "drill",
    "files",
    "restart",
    "switchover",
    "step-down",
    "start",
    "unhold",
    "stop --reason test",
    "hold --for 30s --reason test",
    "alarm ack --reason test",
    "release --i-stopped-it --reason test",
    "forget --member m9",
)


def load(member, name):
    """A stored schema whose sidecars have ended. It gets a free row for the member's lease."""
    node, lease = member.node, member.group.lease
    stored.load(node, name)
    stored.end_sidecars(node)
    node.query(f"INSERT INTO galera_lease.lease (name, ttl_ms) VALUES ('{lease}', 4000)")
    node.query(f"INSERT IGNORE INTO galera_lease.epoch (name, epoch) VALUES ('{lease}', 0)")
    use_sockets(member)


def lease_row(member):
    sql = "SELECT epoch, counter FROM galera_lease.lease WHERE name = %s"
    return member.node.causal(sql, (member.group.lease,))


def wait_reason(member, text):
    wait_value("its reason", lambda: member.status().get("why_not_leader") or "", lambda why: text in why, 20)


def assert_waits(member, cause):
    """It says why, and has written nothing after so many logins that it would have claimed."""
    wait_reason(member, cause)
    row, logins = lease_row(member), member.node.counter("Connections")
    wait_for("more logins", lambda: member.node.counter("Connections") > logins + 30, 60)
    assert member.process.poll() is None and lease_row(member) == row
    assert cause in member.status()["why_not_leader"] and member.log_text().count(LOG_LINE) == 1
    assert "does not answer" not in member.log_text()


@pytest.fixture
def service_manager(tmp_path):
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as listener:
        listener.bind(str(tmp_path / "notify"))
        listener.settimeout(20)
        yield listener


@pytest.mark.parametrize(
    "name",
    ["r1", "r20", "r23-triggers", *(pytest.param(name, marks=pytest.mark.slice) for name in ("r15", "r19"))],
)
def test_sidecar_waits_for_init_and_then_leads(group, service_manager, name):
    cause = TRIGGERS if stored.has_triggers(name) else f"the schema has revision {stored.revision(name)}"
    member = group.add(1)
    load(member, name)
    member.environment |= {"NOTIFY_SOCKET": service_manager.getsockname()}
    member.start()
    while cause not in service_manager.recv(4096).decode():
        pass
    service_manager.close()
    assert_waits(member, cause)
    assert lease_row(member) == ((0, 0),) and not member.node.causal("SELECT 1 FROM galera_lease.member")
    status = member.cli("status").stdout
    assert cause in status and "galera-lease init" in status, status
    report = CheckReport(member)
    failures = [f for f in report.findings if f["level"] == "FAIL"]
    assert report.code == FAIL and len(failures) == 1, report.text
    assert report.has_finding("FAIL", "schema", cause, fix="galera-lease init")

    run_init(member)
    assert group.wait_leader(30) is member


def test_each_verb_gives_one_error_with_the_step(group):
    member = group.add(1)
    load(member, "r20")
    for verb in VERBS:
        command = member.binary, *verb.split(), "--config", member.config
        done = subprocess.run(command, capture_output=True, text=True, timeout=60)
        text = done.stdout + done.stderr
        assert done.returncode == (3 if verb == "selftest" else 1), (verb, text)
        assert text.count("the schema has revision 20") == 1 and "galera-lease init" in text, (verb, text)
    assert lease_row(member) == ((0, 0),)


@pytest.mark.any_server
def test_standalone_member_waits_until_the_last_trigger_is_gone(group, site):
    """An init of 0.7.0 was interrupted: the table has its new columns, and still its triggers."""
    member = site.member
    member.options["standalone"] = True
    member.write_config()
    site.install_triggers()
    assert CheckReport(member).has_finding("FAIL", "schema", TRIGGERS)
    site.root(
        "ALTER TABLE galera_lease.lease ADD claimed_epoch BIGINT UNSIGNED NOT NULL DEFAULT 0, "
        "ADD claimed_nonce BINARY(4) NULL, ADD CONSTRAINT claim_needs_galera_lease_0_5_0 CHECK (ttl_ms > 0)"
    )
    assert CheckReport(member).has_finding("FAIL", "schema", TRIGGERS)
    member.start()
    wait_reason(member, TRIGGERS)
    assert site.epochs()[0] == ((0,),)
    site.released_init("--lease-table", "plain")
    assert group.wait_leader(30) is member


def test_no_claim_while_a_lock_hides_the_age(group):
    """The DDL of init can do that. Revision 22 would allow each statement of a claim."""
    member = group.add(1)
    load(member, "r23")
    member.endpoints = member.endpoints[:1]
    root = Session(member.node)
    root("UPDATE galera_lease.schema_code SET revision = 22 WHERE object = 'SCHEMA'")
    root("LOCK TABLES galera_lease.schema_code WRITE")
    try:
        member.start()
        wait_for("a refused claim", lambda: "error=1205" in member.log_text(), 30)
    finally:
        root("UNLOCK TABLES")
    assert_waits(member, "the schema has revision 22")
    assert lease_row(member) == ((0, 0),)
    run_init(member)
    assert group.wait_leader(30) is member


def test_member_with_synced_files_joins_after_init(group):
    """The worker for files has its own connection."""
    member = synced.add_member(group, 1)
    load(member, "r20")
    synced.write(member, "etc/a.cnf", "a=1\n")
    synced.mark_as_seed(member)
    member.start()
    assert_waits(member, "the schema has revision 20")
    run_init(member)
    assert group.wait_leader(30) is member
    synced.wait_state(member, "stored")


def test_unreadable_revision_is_no_old_schema(group):
    """Only the roles of the release can lack single grants."""
    member = group.add(1)
    use_sockets(member)
    install_release(member)
    member.node.query("REVOKE SELECT ON galera_lease.schema_code FROM galera_lease_reader")
    start_leader(member)
    run_verb(member, "list")
    assert "event=schema" not in member.log_text()
    assert not CheckReport(member).has_finding("FAIL", "schema", "cannot use")


def test_member_names_the_grant_that_it_lacks(group):
    member = group.add(1)
    install_release(member)
    for role in "reader", "sidecar":
        member.node.query(f"REVOKE SELECT ON galera_lease.member_detail FROM galera_lease_{role}")
    member.start()
    wait_reason(member, "member_detail")
    assert "galera-lease init" in member.cli("status").stdout
    run_init(member)
    assert group.wait_leader(30) is member


def test_leader_gives_way_when_its_table_gets_triggers(group):
    """The table gets triggers after the sidecar has logged in. It must not claim by UPDATE."""
    member = group.add(1)
    load(member, "r23")
    member.endpoints = member.endpoints[:1]
    start_leader(member)
    ((epoch, _),) = lease_row(member)
    member.node.query(
        "ALTER TABLE galera_lease.lease DROP CONSTRAINT claim_needs_galera_lease_0_5_0, "
        "DROP claimed_epoch, DROP claimed_nonce"
    )
    member.node.query(
        "CREATE TRIGGER galera_lease.lease_moves_epoch AFTER UPDATE ON galera_lease.lease FOR EACH ROW DO 0"
    )
    member.node.query("CALL galera_lease.restart(%s, 'test')", (group.lease,))
    wait_reason(member, TRIGGERS)
    wait_for("the stop of its controller", lambda: not group.observer.watched, 10)
    assert lease_row(member)[0][0] == epoch and len(group.observer.spans()) == 1
    assert "error=1305" not in member.log_text()  # it has named the cause at once


def test_previous_schema_serves_both_versions(group, lab):
    """Each reads the other's row. Only that schema has receipts to prune."""
    drop_schema(lab.nodes[0])
    old, new = group.add(1), group.add(2)
    for member in old, new:
        use_sockets(member)
    use_release(old)
    run_init(old)
    old.node.query("INSERT INTO galera_lease.guard_receipt VALUES (1, 'a', 'a')")
    start_leader(new)
    start_follower(old)
    wait_for("no receipt", lambda: not new.node.causal("SELECT 1 FROM galera_lease.guard_receipt"), 30)
    wait_for("the hint", lambda: "The database schema is that of the previous release" in new.log_text(), 10)
    for member in old, new:
        wait_for("a ready follower", lambda m=member: "Accepting heartbeats" in run_verb(m, "list"), 20)
    report = wait_value("a passed check", lambda: CheckReport(new), lambda r: r.code == OK, 30)
    warnings = [f for f in report.problems() if f["topic"] in ("schema", "rights")]
    assert len(warnings) == 1 and "galera-lease init" in warnings[0]["fix"], report.text

    new.node.query("DROP PROCEDURE galera_lease.touch_guard")
    assert CheckReport(new).has_finding("FAIL", "schema", "missing: PROCEDURE touch_guard")
    assert old.terminate() == 0
    use_this_build(old)
    run_init(new)
    assert revision_of(new.node) > 23 and group.leader() is new
    assert not CheckReport(new).has_finding("WARN", "schema", "")
    assert "A database statement failed" not in new.log_text()


@pytest.mark.parametrize("role", [pytest.param("reader", marks=pytest.mark.slice), "operator"])
def test_verbs_work_with_a_role_of_the_release_after_the_upgrade(group, role):
    """Such a role has grants only on the objects that the release knew."""
    leader, follower = group.add(1), group.add(2)
    install_release(leader)
    account = f"old_{role}@localhost"
    leader.node.query(f"CREATE OR REPLACE USER {account} IDENTIFIED BY 'secret'")
    leader.node.query(f"GRANT galera_lease_{role} TO {account}")
    leader.node.query(f"SET DEFAULT ROLE galera_lease_{role} FOR {account}")
    run_init(leader)
    assert "schema:" not in leader.cli("init", "--socket", str(leader.node.socket)).stdout
    start_leader(leader)
    start_follower(follower)
    leader.node.query(
        "INSERT INTO galera_lease.drain VALUES (%s, 'm2', UTC_TIMESTAMP(), 'x', 'new kernel')", group.lease
    )
    person = group.add(1, directory="person", user=f"old_{role}")
    use_sockets(person)
    person.write_config()
    assert "new kernel" in person.cli("list").stdout
    leader.cli("undrain", "m2")
    wait_for("the standby", lambda: published_priority(follower)[0], 10)
    assert "unknown" not in person.cli("list", "--long").stdout
    verbs = [["list"], ["list", "--long"], ["history"], ["history", "--handovers"]]
    if role == "operator":
        verbs += [
            ["switchover", "--to", "m2", "--after-job"],
            ["hold", "--for", "1m", "--reason", "x"],
            ["unhold"],
        ]
        verbs += [["stop", "--reason", "x"], ["start"]]
    for words in verbs:
        done = person.cli(*words)
        assert (done.returncode, done.stderr) == (0, ""), done
    leader.node.query(f"DROP USER {account}")
