"""Which writes the database rejects while a lease is stopped or retired (R16), without sidecars."""
import pytest
from test_sql import SIGNAL, answer, complaint, held, login

pytestmark = pytest.mark.deep
__all__ = ["held"]

WRITES = {
    "renew": "state = 'held'",
    "resume": "nonce = UNHEX(MD5(UUID())), state = 'held'",
    "bump": "epoch = epoch + 1",
    "release": "nonce = '', state = 'free'",
    **{f"claim {name}": f"epoch = epoch + 1, nonce = UNHEX(MD5(UUID())), state = 'held', holder = '{name}'"
       for name in ("m1", "m2")},
}


class Lease:
    """The lease as the sidecars' account sees it."""

    def __init__(self, group):
        self.name = group.lease
        self.db = login(group.lab.nodes[0], "sql_sidecar")

    def call(self, procedure, *arguments):
        return answer(self.db, self.calling(procedure, *arguments))

    def calling(self, procedure, *arguments):
        return f"CALL galera_lease.{procedure}({', '.join(map(self.db.escape, (self.name, *arguments)))})"

    def write(self, kind):
        got = answer(self.db, f"UPDATE galera_lease.lease SET counter = counter + 1, {WRITES[kind]} "
                              f"WHERE name = '{self.name}'")
        assert got in ((), SIGNAL)
        return got == ()

    def passing(self):
        """The writes that the database would accept now."""
        passed = set()
        for kind in WRITES:
            answer(self.db, "START TRANSACTION")
            if self.write(kind):
                passed.add(kind)
            answer(self.db, "ROLLBACK")
        return passed

    def row(self, columns):
        return answer(self.db, f"SELECT {columns} FROM galera_lease.lease WHERE name = '{self.name}'")[0]

    def rows(self, columns, table):
        sql = f"SELECT {columns} FROM galera_lease.{table} WHERE lease = '{self.name}' ORDER BY id"
        return list(answer(self.db, sql))


@pytest.fixture
def lease(held):
    lease = Lease(held)
    yield lease
    lease.db.close()


def test_stopped_lease_rejects_claims(lease, held):
    version = lease.row("epoch, counter, nonce")
    assert lease.passing() == set(WRITES)
    assert lease.call("stop", "vendor's upgrade") == ((1, "m1"),)
    assert lease.call("stop", "again") == ((0, "m1"),)
    assert lease.row("stopped_by, stop_reason") == ("sql_sidecar@localhost", "vendor's upgrade")
    assert lease.row("epoch, counter, nonce") == version
    assert lease.passing() == {"renew", "resume", "release"}
    assert lease.call("retire", "m1") == ((0,),)
    lease.call("release_stopped", 7, "its host is off")
    held.init()
    assert lease.row("state") == ("free",) and lease.passing() & {"resume", "claim m1", "claim m2"} == set()
    assert lease.call("start") == ((1,),) and lease.call("start") == ((0,),)
    assert lease.passing() == set(WRITES)
    assert lease.rows("what, reason", "event") == [
        ("lease_stopped", "sql_sidecar@localhost: vendor's upgrade"),
        ("lease_started", "sql_sidecar@localhost")]


def test_renewal_of_stopped_lease_requests_step_down(lease):
    asked = ("step_down", 7, "stop: upgrade")
    lease.call("stop", "upgrade")
    assert lease.write("renew") and lease.write("renew")
    assert lease.rows("action, epoch, why", "request") == [asked]
    answer(lease.db, "UPDATE galera_lease.request SET claimed_by = 'm1', outcome = 'unknown: it ended' "
                     f"WHERE lease = '{lease.name}'")
    assert lease.write("renew")
    assert lease.rows("action, epoch, why", "request") == [asked, asked]
    lease.call("start")
    assert lease.write("renew")
    assert lease.rows("outcome", "request")[1:] == [("refused: the lease was started again",)]


def test_only_retiring_member_revives_lease(lease, held):
    version = lease.row("epoch, counter, nonce")
    assert lease.call("revive", "m2") == () and lease.call("retire", "m2") == ((0,),)
    assert lease.call("retire", "m1") == ((1,),) and lease.call("retire", "m1") == ((1,),)
    assert lease.row("epoch, counter, nonce") == version
    assert lease.passing() == {"renew", "resume", "release"}
    assert lease.write("release") and lease.call("retire", "m2") == ((0,),)
    assert "Run galera-lease enable on m1" in complaint(lease.db, lease.calling("revive", "m2"))
    lease.call("stop", "upgrade")
    lease.call("revive", "m1")
    assert not lease.write("claim m1")
    lease.call("start")
    assert lease.call("retire", "m1") == ((1,),)
    held.init()
    assert not lease.write("claim m1")
    lease.call("revive", "m1")
    assert not lease.write("claim m2") and lease.write("claim m1")
    assert lease.row("retired_at, retired_by, reviving") == (None, "", 0)
    assert lease.rows("what, member", "event")[0] == ("retired", "m1")


def test_retirement_ends_without_claim(lease):
    lease.call("retire", "m1")
    lease.call("revive", "m1")
    assert lease.row("reviving") == (1,)
    assert lease.write("renew") and lease.passing() == set(WRITES)  # m1 has not stopped leading
    assert lease.write("release") and lease.call("retire", "m2") == ((1,),)
    lease.call("revive", None)
    assert lease.passing() == set(WRITES)


def test_bad_arguments_change_nothing(lease):
    for call, says in [(("stop", None), "why?"), (("stop", " "), "why?"), (("stop", "a\nb"), "one line"),
                       (("stop", "x" * 256), "at most 255"), (("retire", None), "name of a member"),
                       (("retire", "a b"), "name of a member"), (("revive", ""), "name of a member")]:
        assert says in complaint(lease.db, lease.calling(*call))
    for name in ("NULL", "'nosuch'", "'ü'"):
        assert "no such lease" in complaint(lease.db, f"CALL galera_lease.start({name})")
    assert lease.passing() == set(WRITES) and lease.rows("what", "event") == []
