"""init proves with a write that the schema is replicated. Galera replays that commit if an applier needs its
locks. The commit is then replicated, but the session's GTID does not change."""

import concurrent.futures

import pytest

from faults.db_faults import applier_held
from members.sidecars import wait_for

REPLAYS = "SHOW GLOBAL STATUS LIKE 'wsrep_local_replays'"
COMMITS = "SELECT COUNT(*) FROM information_schema.processlist WHERE info LIKE 'COMMIT%%'"


@pytest.mark.ci
def test_replayed_proof_is_not_taken_for_binlog_filter(lease, group, lab):
    first, second = lab.nodes[:2]
    member = group.members[0]
    first.query(lease.work_sql(1, "locked"))
    first.query(
        "CREATE TRIGGER galera_lease.locks BEFORE INSERT ON galera_lease.schema_lock FOR EACH ROW "
        "SELECT COUNT(*) INTO @rows FROM app.work FOR UPDATE"
    )
    replays = int(second.query(REPLAYS)[0][1])
    try:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            with applier_held(lab, 2):
                first.query(f"DELETE FROM app.work WHERE lease = '{lease.name}'")
                init = pool.submit(member.cli, "init", "--socket", str(second.socket))
                wait_for("the proof's commit", lambda: second.query(COMMITS, ())[0][0], 10)
            done = init.result()
    finally:
        first.query("DROP TRIGGER galera_lease.locks")
    assert int(second.query(REPLAYS)[0][1]) == replays + 1
    assert done.returncode == 0, done.stderr
