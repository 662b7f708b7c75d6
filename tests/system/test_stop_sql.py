"""Which writes the database rejects while a lease is stopped or retired (R16), without sidecars."""

import pytest

from sql_session import SIGNAL, execute, login, signal_text

pytestmark = pytest.mark.deep

WRITES = {
    "renew": "state = 'held'",
    "resume": "nonce = UNHEX(MD5(UUID())), state = 'held'",
    "bump": "epoch = epoch + 1",
    "release": "nonce = '', state = 'free'",
    **{
        f"claim {name}": f"epoch = epoch + 1, nonce = UNHEX(MD5(UUID())), state = 'held', holder = '{name}'"
        for name in ("m1", "m2")
    },
}


class SidecarView:
    """The lease as the sidecars' account sees it."""

    def __init__(self, group):
        self.name = group.lease
        self.db = login(group.lab.nodes[0], "sql_sidecar")

    def call(self, procedure, *arguments):
        return execute(self.db, self.call_sql(procedure, *arguments))

    def call_sql(self, procedure, *arguments):
        return f"CALL galera_lease.{procedure}({', '.join(map(self.db.escape, (self.name, *arguments)))})"

    def write(self, kind):
        got = execute(
            self.db,
            f"UPDATE galera_lease.lease SET counter = counter + 1, {WRITES[kind]} WHERE name = '{self.name}'",
        )
        assert got in ((), SIGNAL)
        return got == ()

    def accepted_writes(self):
        """The writes that the database would accept now."""
        passed = set()
        for kind in WRITES:
            execute(self.db, "START TRANSACTION")
            if self.write(kind):
                passed.add(kind)
            execute(self.db, "ROLLBACK")
        return passed

    def row(self, columns):
        return execute(self.db, f"SELECT {columns} FROM galera_lease.lease WHERE name = '{self.name}'")[0]

    def rows(self, columns, table):
        sql = f"SELECT {columns} FROM galera_lease.{table} WHERE lease = '{self.name}' ORDER BY id"
        return list(execute(self.db, sql))


@pytest.fixture
def sidecar(held_lease):
    sidecar = SidecarView(held_lease)
    yield sidecar
    sidecar.db.close()


def test_stopped_lease_rejects_claims(sidecar, held_lease):
    version = sidecar.row("epoch, counter, nonce")
    assert sidecar.accepted_writes() == set(WRITES)
    assert sidecar.call("stop", "vendor's upgrade") == ((1, "m1"),)
    assert sidecar.call("stop", "again") == ((0, "m1"),)
    assert sidecar.row("stopped_by, stop_reason") == ("sql_sidecar@localhost", "vendor's upgrade")
    assert sidecar.row("epoch, counter, nonce") == version
    assert sidecar.accepted_writes() == {"renew", "resume", "release"}
    assert sidecar.call("retire", "m1") == ((0,),)
    sidecar.call("release_stopped", 7, "its host is off")
    held_lease.init()
    assert (
        sidecar.row("state") == ("free",)
        and sidecar.accepted_writes() & {"resume", "claim m1", "claim m2"} == set()
    )
    assert sidecar.call("start") == ((1,),) and sidecar.call("start") == ((0,),)
    assert sidecar.accepted_writes() == set(WRITES)
    assert sidecar.rows("what, reason", "event") == [
        ("lease_stopped", "sql_sidecar@localhost: vendor's upgrade"),
        ("lease_started", "sql_sidecar@localhost"),
    ]


def test_renewal_of_stopped_lease_requests_step_down(sidecar):
    expected = ("step_down", 7, "stop: upgrade")
    sidecar.call("stop", "upgrade")
    assert sidecar.write("renew") and sidecar.write("renew")
    assert sidecar.rows("action, epoch, why", "request") == [expected]
    execute(
        sidecar.db,
        "UPDATE galera_lease.request SET claimed_by = 'm1', outcome = 'unknown: it ended' "
        f"WHERE lease = '{sidecar.name}'",
    )
    assert sidecar.write("renew")
    assert sidecar.rows("action, epoch, why", "request") == [expected, expected]
    sidecar.call("start")
    assert sidecar.write("renew")
    assert sidecar.rows("outcome", "request")[1:] == [("refused: the lease was started again",)]


def test_only_retiring_member_revives_lease(sidecar, held_lease):
    version = sidecar.row("epoch, counter, nonce")
    assert sidecar.call("revive", "m2") == () and sidecar.call("retire", "m2") == ((0,),)
    assert sidecar.call("retire", "m1") == ((1,),) and sidecar.call("retire", "m1") == ((1,),)
    assert sidecar.row("epoch, counter, nonce") == version
    assert sidecar.accepted_writes() == {"renew", "resume", "release"}
    assert sidecar.write("release") and sidecar.call("retire", "m2") == ((0,),)
    assert "Run galera-lease enable on m1" in signal_text(sidecar.db, sidecar.call_sql("revive", "m2"))
    sidecar.call("stop", "upgrade")
    sidecar.call("revive", "m1")
    assert not sidecar.write("claim m1")
    sidecar.call("start")
    assert sidecar.call("retire", "m1") == ((1,),)
    held_lease.init()
    assert not sidecar.write("claim m1")
    sidecar.call("revive", "m1")
    assert not sidecar.write("claim m2") and sidecar.write("claim m1")
    assert sidecar.row("retired_at, retired_by, reviving") == (None, "", 0)
    assert sidecar.rows("what, member", "event")[0] == ("retired", "m1")


def test_retirement_ends_without_claim(sidecar):
    sidecar.call("retire", "m1")
    sidecar.call("revive", "m1")
    assert sidecar.row("reviving") == (1,)
    assert sidecar.write("renew") and sidecar.accepted_writes() == set(WRITES)  # m1 has not stopped leading
    assert sidecar.write("release") and sidecar.call("retire", "m2") == ((1,),)
    sidecar.call("revive", None)
    assert sidecar.accepted_writes() == set(WRITES)


def test_bad_arguments_change_nothing(sidecar):
    for call, message in [
        (("stop", None), "give a reason"),
        (("stop", " "), "give a reason"),
        (("stop", "a\nb"), "one line"),
        (("stop", "x" * 256), "at most 255"),
        (("retire", None), "name of a member"),
        (("retire", "a b"), "name of a member"),
        (("revive", ""), "name of a member"),
    ]:
        assert message in signal_text(sidecar.db, sidecar.call_sql(*call))
    for name in ("NULL", "'nosuch'", "'ü'"):
        assert "no such lease" in signal_text(sidecar.db, f"CALL galera_lease.start({name})")
    assert sidecar.accepted_writes() == set(WRITES) and sidecar.rows("what", "event") == []
