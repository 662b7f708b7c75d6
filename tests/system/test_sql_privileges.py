"""Each SQL role may do what it needs, and nothing else."""

import pymysql
import pytest

from database.claims import call_sql
from database.sql_leases import ROLES
from database.sql_session import execute, login

pytestmark = pytest.mark.any_server

TABLE_DENIED, COLUMN_DENIED, PROCEDURE_DENIED = 1142, 1143, 1370
# Each row has a statement and the roles that may run it. All other roles must get one of the listed errors.
MATRIX = [
    *[
        (f"SELECT * FROM galera_lease.{view}", "reader operator sidecar", TABLE_DENIED)
        for view in (
            "controllers",
            "leader",
            "history",
            "handovers",
            "requests",
            "alarms",
            "lease",
            "lease_and_epoch",
            "member",
            "request",
            "event",
            "schema_version",
            "schema_code",
            "cluster",
            "damaged_leases",
            "stops",
        )
    ],
    *[(f"SELECT * FROM galera_lease.{table}", "", TABLE_DENIED) for table in ("epoch", "guard")],
    *[
        (f"DELETE FROM galera_lease.{table}", "", TABLE_DENIED)
        for table in (
            "lease",
            "epoch",
            "guard",
            "member",
            "request",
            "schema_version",
            "cluster",
            "leader",
            "controllers",
        )
    ],
    ("DELETE FROM galera_lease.event", "sidecar", TABLE_DENIED),
    ("UPDATE galera_lease.epoch SET epoch = 9", "", TABLE_DENIED),
    ("UPDATE galera_lease.event SET what = ''", "", TABLE_DENIED),
    ("UPDATE galera_lease.lease SET counter = counter + 1", "sidecar", TABLE_DENIED),
    ("UPDATE galera_lease.lease SET claimed_nonce = NULL", "", (TABLE_DENIED, COLUMN_DENIED)),
    ("UPDATE galera_lease.lease SET claimed_epoch = 99", "", (TABLE_DENIED, COLUMN_DENIED)),
    *[
        (f"CALL galera_lease.{name}('{{lease}}', 1000)", "", PROCEDURE_DENIED)
        for name in ("move_epoch", "raise_epoch", "add_lease", "selftest_claim")
    ],
    ("CALL galera_lease.list_objects()", "reader operator sidecar", PROCEDURE_DENIED),
    ("UPDATE galera_lease.lease SET name = 'x'", "", (TABLE_DENIED, COLUMN_DENIED)),
    ("UPDATE galera_lease.lease SET created_at = NOW()", "", (TABLE_DENIED, COLUMN_DENIED)),
    ("UPDATE galera_lease.lease_and_epoch SET counter = 1", "", TABLE_DENIED),
    ("UPDATE galera_lease.leader SET state = 'free'", "", TABLE_DENIED),
    ("UPDATE galera_lease.member SET heartbeat = 0", "sidecar", TABLE_DENIED),
    ("UPDATE galera_lease.request SET claimed_by = 'x'", "sidecar", TABLE_DENIED),
    ("UPDATE galera_lease.request SET who = 'x'", "", (TABLE_DENIED, COLUMN_DENIED)),
    ("INSERT INTO galera_lease.lease (name, ttl_ms) VALUES ('x', 1000)", "", TABLE_DENIED),
    ("INSERT INTO galera_lease.epoch VALUES ('x', 1)", "", TABLE_DENIED),
    ("INSERT INTO galera_lease.guard VALUES ('1', 'x', 1)", "", TABLE_DENIED),
    (
        "INSERT INTO galera_lease.request (lease, action, epoch, who, asked_at) "
        "VALUES ('x', 'ack', 1, 'x', NOW())",
        "",
        TABLE_DENIED,
    ),
    (
        "INSERT INTO galera_lease.event (lease, epoch, member, what, at) VALUES ('x', 1, 'x', 'x', NOW())",
        "sidecar",
        TABLE_DENIED,
    ),
    ("CALL galera_lease.step_down('{lease}', '')", "operator sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.switchover('{lease}', 'm2', '')", "operator sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.failback('{lease}', 'm2')", "sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.drill_switchover('{lease}', 'm2', 1)", "operator sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.drill_force_stop('{lease}', 'm1', 1)", "operator sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.drill_record_fence('{lease}', 'm1', 1)", "operator sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.drill_progress('{lease}', 1, 7, 0)", "operator sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.write_request('step_down', '{lease}', '', 0, '', 'stop', 0)", "", PROCEDURE_DENIED),
    ("CALL galera_lease.hold('{lease}', 60, 'disks')", "operator sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.restart('{lease}', '')", "operator sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.unhold('{lease}')", "operator sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.alarm_ack('{lease}', 'seen')", "operator sidecar", PROCEDURE_DENIED),
    (
        "CALL galera_lease.release_stopped('{lease}', 7, 'its host is off')",
        "operator sidecar",
        PROCEDURE_DENIED,
    ),
    ("CALL galera_lease.request_outcome({request})", "operator sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.forget_member('{lease}', 'm3', '')", "operator sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.stop('{lease}', 'upgrade')", "operator sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.start('{lease}')", "operator sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.end_stop('{lease}', 0, @changed)", "", PROCEDURE_DENIED),
    ("CALL galera_lease.retire('{lease}', 'm1')", "sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.revive('{lease}', 'm1')", "sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.record_bar('{lease}', 'x', NULL, NULL)", "", PROCEDURE_DENIED),
    *[
        (f"UPDATE galera_lease.lease SET {column} = DEFAULT", "", (TABLE_DENIED, COLUMN_DENIED))
        for column in ("stopped_at", "stopped_by", "stop_reason", "retired_at", "retired_by", "reviving")
    ],
    ("CALL galera_lease.ask('step_down', '{lease}', NULL, NULL, '')", "", PROCEDURE_DENIED),
    ("CALL galera_lease.guard('{lease}', 7)", "controller", PROCEDURE_DENIED),
    ("CALL galera_lease.guard_row('{lease}', 7)", "", PROCEDURE_DENIED),
    ("CALL galera_lease.refuse_writes()", "", PROCEDURE_DENIED),
    ("SELECT * FROM galera_lease.selftest", "reader operator sidecar", TABLE_DENIED),
    ("DELETE FROM galera_lease.selftest", "", TABLE_DENIED),
    ("DELETE FROM galera_lease.selftest_row", "sidecar", TABLE_DENIED),
    ("CALL galera_lease.prune_requests('{lease}', 90)", "sidecar", PROCEDURE_DENIED),
    ("CALL galera_lease.repair_version('{lease}')", "", PROCEDURE_DENIED),
    ("CREATE TABLE galera_lease.x (i INT PRIMARY KEY)", "", TABLE_DENIED),
    ("DROP TABLE galera_lease.guard", "", TABLE_DENIED),
    ("TRUNCATE TABLE galera_lease.event", "", TABLE_DENIED),
    ("DROP PROCEDURE galera_lease.write_lease", "", PROCEDURE_DENIED),
    ("CREATE USER x", "", 1227),
]


@pytest.mark.ci
def test_roles_have_exactly_their_privileges(held_lease, lab):
    wrong = []
    prune = ("CALL galera_lease.prune_history('{lease}', 90)", "sidecar", PROCEDURE_DENIED)
    request = execute(held_lease.root, f"CALL galera_lease.unhold('{held_lease.lease}')")[0][0]
    for role in ROLES:
        # The accounts were created on this node, so they exist here already.
        connection = login(lab.nodes[0], f"sql_{role}")
        for sql, allowed, errors in MATRIX + [prune] * (lab.dialect == "mysql"):
            execute(connection, "START TRANSACTION")
            got = execute(connection, sql.format(lease=held_lease.lease, request=request))
            execute(connection, "ROLLBACK")
            refused = got if isinstance(got, int) else 0
            expected = (0,) if role in allowed.split() else errors if isinstance(errors, tuple) else (errors,)
            if refused not in expected:
                wrong.append(f"{role}: {sql}: {refused}, not {expected}")
        started = execute(connection, f"CALL galera_lease.start_with_hold('{held_lease.lease}', 1, 'x')")
        assert (started != PROCEDURE_DENIED) == (role in ("operator", "sidecar"))  # it is not stopped
        if role != "sidecar":  # these commit
            for call in ("selftest_triggers()", "selftest_record('passed', '', '')"):
                assert execute(connection, f"CALL galera_lease.{call}") == PROCEDURE_DENIED
            assert execute(connection, call_sql(held_lease.lease, (0, 0, b""), 1, "m2")) == PROCEDURE_DENIED
        connection.close()
    assert wrong == []
    assert execute(
        held_lease.root, f"SELECT epoch FROM galera_lease.lease WHERE name = '{held_lease.lease}'"
    ) == ((7,),)


@pytest.mark.slice
def test_verbs_work_with_operator_role(held_lease):
    """The history names the operator's account."""
    member = held_lease.members[0]
    member.options["user"] = "sql_operator"
    member.write_config()
    listed = member.cli("list --long")  # these rows have no sidecars, so no leader is seen
    assert listed.returncode == 3 and "Total: 3 controller(s)" in listed.stdout, listed
    for args in (("history",), ("hold --no-wait", "--for", "1m", "--reason", "disks")):
        done = member.cli(*args)
        assert done.returncode == 0, (args, done.stderr)
    assert "sql_operator@localhost" in member.cli("history").stdout


def test_owner_account_cannot_log_in(held_lease, lab):
    for password in ("", "invalid"):
        with pytest.raises(pymysql.MySQLError) as caught:
            pymysql.connect(
                unix_socket=str(lab.nodes[0].socket), user="galera_lease_owner", password=password
            )
        assert caught.value.args[0] in (1045, 1698, 4151)
