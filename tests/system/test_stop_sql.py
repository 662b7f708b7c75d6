"""Which writes the database rejects while a lease is stopped or retired (R16), without sidecars."""

import pytest

from database.claims import claim, release
from database.sql_session import SIGNAL, execute, login, signal_text

pytestmark = [pytest.mark.ci, pytest.mark.any_server]

WRITES = "renew", "resume", "bump", "release", "claim m1", "claim m2"
TABLES = {"epoch": "name", "lease": "name", "request": "lease"}


class SidecarView:
    """The lease as the sidecars' account sees it."""

    def __init__(self, group):
        self.name, self.root = group.lease, group.root
        self.db = login(group.lab.nodes[0], "sql_sidecar")

    def call(self, procedure, *arguments):
        return execute(self.db, self.call_sql(procedure, *arguments))

    def call_sql(self, procedure, *arguments):
        return f"CALL galera_lease.{procedure}({', '.join(map(self.db.escape, (self.name, *arguments)))})"

    def write(self, kind):
        epoch, nonce, holder = self.row("epoch, nonce, holder")
        if kind == "release":
            got = release(self.db, self.name)
        else:
            epoch += kind not in ("renew", "resume")
            nonce = nonce if kind in ("renew", "bump") else None
            got = claim(self.db, self.name, epoch, kind.partition(" ")[2] or holder, nonce=nonce)
        assert got in ((), SIGNAL)
        return got == ()

    def accepted_writes(self):
        """The writes that the database would accept now."""
        ours = {t: f"galera_lease.{t} WHERE {key} = '{self.name}'" for t, key in TABLES.items()}
        saved = {table: execute(self.root, f"SELECT * FROM {ours[table]}") for table in TABLES}
        passed = set()
        for kind in WRITES:
            if self.write(kind):
                passed.add(kind)
            for table, rows in saved.items():
                self.root.cursor().execute(f"DELETE FROM {ours[table]}")
                for row in rows:
                    marks = ", ".join("_binary %s" if isinstance(v, bytes) else "%s" for v in row)
                    self.root.cursor().execute(f"INSERT INTO galera_lease.{table} VALUES ({marks})", row)
            # That was like the load of a dump.
            execute(self.root, "UPDATE IGNORE " + ours["lease"].replace("WHERE", "SET dump_mark = 0 WHERE"))
        return passed

    def row(self, columns):
        return execute(self.db, f"SELECT {columns} FROM galera_lease.lease WHERE name = '{self.name}'")[0]

    def rows(self, columns, table):
        sql = f"SELECT {columns} FROM galera_lease.{table} WHERE lease = '{self.name}' ORDER BY id"
        return list(execute(self.db, sql))


@pytest.fixture
def sidecar_view(held_lease):
    sidecar_view = SidecarView(held_lease)
    yield sidecar_view
    sidecar_view.db.close()


def test_stopped_lease_rejects_claims(sidecar_view, held_lease):
    version = sidecar_view.row("epoch, counter, nonce")
    assert sidecar_view.accepted_writes() == set(WRITES)
    assert sidecar_view.call("stop", "vendor's upgrade") == ((1, "m1"),)
    assert sidecar_view.call("stop", "again") == ((0, "m1"),)
    assert sidecar_view.row("stopped_by, stop_reason") == ("sql_sidecar@localhost", "vendor's upgrade")
    assert sidecar_view.row("epoch, counter, nonce") == version
    assert sidecar_view.accepted_writes() == {"renew", "resume", "release"}
    assert sidecar_view.call("retire", "m1") == ((0,),)
    sidecar_view.call("release_stopped", 7, "its host is off")
    held_lease.init()
    assert (
        sidecar_view.row("state") == ("free",)
        and sidecar_view.accepted_writes() & {"resume", "claim m1", "claim m2"} == set()
    )
    assert sidecar_view.call("start") == ((1,),) and sidecar_view.call("start") == ((0,),)
    assert sidecar_view.accepted_writes() == set(WRITES)
    assert sidecar_view.rows("what, reason", "event") == [
        ("lease_stopped", "sql_sidecar@localhost: vendor's upgrade"),
        ("lease_started", "sql_sidecar@localhost"),
    ]


def test_start_with_hold_files_one_hold_or_changes_nothing(sidecar_view):
    def refusal(seconds=60, reason="x"):
        return signal_text(sidecar_view.db, sidecar_view.call_sql("start_with_hold", seconds, reason))

    def open_requests():
        rows = sidecar_view.rows("outcome, action, hold_ms, epoch", "request")
        return [row[1:] for row in rows if not row[0]]

    assert "is not stopped" in refusal()
    sidecar_view.call("stop", "upgrade")
    assert "has not confirmed the stop" in refusal()
    assert sidecar_view.write("release")
    assert "start_with_hold: for how long?" in refusal("10m") and "give a reason" in refusal(reason=None)
    assert open_requests() == [] and not sidecar_view.write("claim m1")

    for seconds in 60, 90:
        assert sidecar_view.call("start_with_hold", seconds, "x")[0] == sidecar_view.rows("id", "request")[-1]
        assert open_requests() == [("hold", seconds * 1000, 0)]
        assert sidecar_view.call("stop", "again") == ((1, None),)
    assert sidecar_view.call("start") == ((1,),) and open_requests() == []


def test_renewal_of_stopped_lease_requests_step_down(sidecar_view):
    expected = ("step_down", 7, "stop: upgrade")
    sidecar_view.call("stop", "upgrade")
    assert sidecar_view.write("renew") and sidecar_view.write("renew")
    assert sidecar_view.rows("action, epoch, why", "request") == [expected]
    execute(
        sidecar_view.root,
        "UPDATE galera_lease.request SET claimed_by = 'm1', outcome = 'unknown: it ended' "
        f"WHERE lease = '{sidecar_view.name}'",
    )
    assert sidecar_view.write("renew")
    assert sidecar_view.rows("action, epoch, why", "request") == [expected, expected]
    sidecar_view.call("start")
    assert sidecar_view.write("renew")
    assert sidecar_view.rows("outcome", "request")[1:] == [("refused: the lease was started again",)]


def test_only_retiring_member_revives_lease(sidecar_view, held_lease):
    version = sidecar_view.row("epoch, counter, nonce")
    assert sidecar_view.call("revive", "m2") == () and sidecar_view.call("retire", "m2") == ((0,),)
    assert sidecar_view.call("retire", "m1") == ((1,),) and sidecar_view.call("retire", "m1") == ((1,),)
    assert sidecar_view.row("epoch, counter, nonce") == version
    assert sidecar_view.accepted_writes() == {"renew", "resume", "release"}
    assert sidecar_view.write("release") and sidecar_view.call("retire", "m2") == ((0,),)
    assert "Run galera-lease enable on m1" in signal_text(
        sidecar_view.db, sidecar_view.call_sql("revive", "m2")
    )
    sidecar_view.call("stop", "upgrade")
    sidecar_view.call("revive", "m1")
    assert not sidecar_view.write("claim m1")
    sidecar_view.call("start")
    assert sidecar_view.call("retire", "m1") == ((1,),)
    held_lease.init()
    assert not sidecar_view.write("claim m1")
    sidecar_view.call("revive", "m1")
    assert not sidecar_view.write("claim m2") and sidecar_view.write("claim m1")
    assert sidecar_view.row("retired_at, retired_by, reviving") == (None, "", 0)
    assert sidecar_view.rows("what, member", "event")[0] == ("retired", "m1")


def test_retirement_ends_without_claim(sidecar_view):
    sidecar_view.call("retire", "m1")
    sidecar_view.call("revive", "m1")
    assert sidecar_view.row("reviving") == (1,)
    assert sidecar_view.write("renew") and sidecar_view.accepted_writes() == set(
        WRITES
    )  # m1 has not stopped leading
    assert sidecar_view.write("release") and sidecar_view.call("retire", "m2") == ((1,),)
    sidecar_view.call("revive", None)
    assert sidecar_view.accepted_writes() == set(WRITES)


def test_bad_arguments_change_nothing(sidecar_view):
    for call, message in [
        (("stop", None), "give a reason"),
        (("stop", " "), "give a reason"),
        (("stop", "a\nb"), "one line"),
        (("stop", "x" * 256), "at most 255"),
        (("retire", None), "name of a member"),
        (("retire", "a b"), "name of a member"),
        (("revive", ""), "name of a member"),
    ]:
        assert message in signal_text(sidecar_view.db, sidecar_view.call_sql(*call))
    for name in ("NULL", "'nosuch'", "'ü'"):
        assert "no such lease" in signal_text(sidecar_view.root, f"CALL galera_lease.start({name})")
    assert sidecar_view.accepted_writes() == set(WRITES) and sidecar_view.rows("what", "event") == []
