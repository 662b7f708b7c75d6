"""What the database itself enforces of file sync (R18), without sidecars."""

import pytest
from pymysql.constants.SERVER_STATUS import SERVER_STATUS_IN_TRANS

from database.claims import claim
from database.sql_session import NO_REFERENCED_ROW, RECORD_CHANGED, SIGNAL, execute, login

pytestmark = pytest.mark.any_server

EPOCH = 7  # of held_lease
TABLES = ("file_head", "file_snapshot", "file_chunk")


def chunk_id(number):
    return f"{number:032x}"


class Store:
    """Calls files_write with a sidecars' account."""

    def __init__(self, group):
        self.lease, self.root = group.lease, group.root
        self.connection = login(group.lab.nodes[0], "sql_sidecar")
        self.token = 0

    def write(self, epoch=EPOCH, token=None, add=(), size=4, drop=(), prune="", head=None, seeds=False):
        """Returns () or the number of the error."""
        chunks = "".join(f"{chunk_id(n)}{size:08x}{'ab' * size}" for n in add)
        snapshot = f"x'01', 'm1', {head}, 0, FALSE, 1, 4, FALSE" if head else ", ".join(["NULL"] * 8)
        old_token, dropped = self.token if token is None else token, "".join(map(chunk_id, drop))
        result = execute(
            self.connection,
            f"CALL galera_lease.files_write('{self.lease}', {epoch}, {old_token}, {self.token + 1}, {seeds}, "
            f"x'{chunks}', x'{dropped}', '{prune}', {snapshot})",
        )
        self.token += result == ()
        self.connection.ping()
        assert not self.connection.server_status & SERVER_STATUS_IN_TRANS
        return result

    def select(self, columns, table):
        return execute(self.root, f"SELECT {columns} FROM galera_lease.{table} WHERE lease = '{self.lease}'")

    def rows(self):
        return [self.select("*", table) for table in TABLES]

    def claim(self, epoch, holder="m2", **options):
        return claim(self.root, self.lease, epoch, holder, **options)

    def turn_off(self):
        return execute(self.root, f"CALL galera_lease.files_off('{self.lease}', 'test')")


@pytest.fixture
def store(held_lease):
    """m1 has stored snapshots 1 and 2, each with one chunk."""
    store = Store(held_lease)
    assert store.write(add=[1], head=1) == store.write(add=[2], head=2) == ()
    yield store
    store.connection.close()


WRITES = ({"add": [3]}, {"head": 3}, {"drop": [1]}, {"prune": "1,"})


def test_stale_epoch_writes_nothing(store):
    assert store.claim(EPOCH + 1, syncs=True) == ()
    before = store.rows()
    for write in WRITES:
        for epoch in (EPOCH, EPOCH + 2):
            assert store.write(epoch, **write) == NO_REFERENCED_ROW, write
            assert store.write(epoch, seeds=True, **write) == NO_REFERENCED_ROW, write
    assert store.rows() == before
    assert [store.write(EPOCH + 1, **write) for write in WRITES] == [()] * len(WRITES)
    assert store.select("number", "file_snapshot") == ((2,), (3,))
    assert store.select("LOWER(HEX(id))", "file_chunk") == ((chunk_id(2),), (chunk_id(3),))
    assert store.select("snapshot, chunk_bytes", "file_head") == ((3, 2 * (4 + 128)),)


def test_guard_cannot_be_turned_off(store):
    execute(store.connection, "SET foreign_key_checks = 0")
    assert store.write(EPOCH - 1, head=3) == SIGNAL
    for table in TABLES:
        assert isinstance(execute(store.connection, f"DELETE FROM galera_lease.{table}"), int)


def test_late_write_of_the_same_epoch_is_refused(store):
    """A prune that timed out must not remove a chunk that a later push relies on."""
    before = store.rows()
    for write in WRITES:
        for token in (0, store.token - 1, "NULL"):
            assert store.write(token=token, **write) == RECORD_CHANGED, write
    ask = "CALL galera_lease.files_ask_restore('{}', {}, 99, x'01', 1)".format
    assert execute(store.connection, ask(store.lease, store.token - 1)) == RECORD_CHANGED
    assert store.rows() == before
    assert execute(store.connection, ask(store.lease, store.token)) == ()
    assert store.write(prune="1,") == RECORD_CHANGED


def test_open_head_rejects_claims_without_sync(store):
    assert store.claim(EPOCH + 1) == store.claim(EPOCH + 1, "m1") == store.claim(EPOCH) == SIGNAL
    assert store.claim(EPOCH, "m1") == (), "a resume"
    assert store.claim(EPOCH + 1, syncs=True) == ()
    assert store.claim(EPOCH + 2) == SIGNAL, "that counts for one epoch"
    assert store.turn_off() == ((1,),)
    assert store.claim(EPOCH + 2) == ()


@pytest.mark.parametrize("how", ["off", "retire"])
def test_only_a_seed_opens_a_closed_head(store, how):
    if how == "off":
        store.turn_off()
    else:
        assert execute(store.connection, f"CALL galera_lease.retire('{store.lease}', 'm1')") == ((1,),)
    before = store.rows()
    assert [store.write(**write) for write in WRITES] == [RECORD_CHANGED] * len(WRITES)
    assert store.rows() == before and store.select("sync, snapshot", "files") == (("off", 2),)
    assert store.write(head=3, seeds=True) == ()
    assert store.select("sync, snapshot", "files") == (("on", 3),)


@pytest.mark.ci
def test_quota_limits_transactions_bytes_and_snapshots(store):
    assert store.write(add=range(3, 8), size=60_000) == SIGNAL
    for number in range(3, 129):
        assert store.write(head=number) == ()
    assert store.write(head=129) == SIGNAL
    assert store.write(head=129, prune="1,") == ()

    # The quota trusts the column size, so the test need not store 320 MB.
    key = f"WHERE lease = '{store.lease}'"
    execute(store.root, f"UPDATE galera_lease.file_head SET chunk_bytes = 320 << 20 {key}")
    assert store.write(add=[3]) == (), "a wrong sum is corrected"
    execute(store.root, f"UPDATE galera_lease.file_chunk SET size = 170 << 20 {key}")
    execute(store.root, f"UPDATE galera_lease.file_head SET chunk_bytes = 510 << 20 {key}")
    before = store.rows()
    assert store.write(add=[4]) == SIGNAL and store.rows() == before
    assert store.write(drop=[1]) == (), "a prune works above the quota"
    assert store.write(drop=[2]) == store.write(add=[4]) == ()


def test_reports_of_removed_members_are_deleted(store):
    report = "CALL galera_lease.files_report('{}', '{}', 0, 0, 0, NULL, 'full', 'free it')".format
    for member in ("m3", "unknown"):
        assert execute(store.connection, report(store.lease, member)) == ()
    assert store.select("member", "file_member") == (("m3",),)
    execute(store.root, f"DELETE FROM galera_lease.member WHERE lease = '{store.lease}' AND name = 'm3'")
    assert execute(store.connection, report(store.lease, "m2")) == ()
    assert store.select("member", "file_member") == (("m2",),)
