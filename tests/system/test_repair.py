"""No value in the lease row blocks all members permanently: the database refuses it, or `release` repairs
it."""

import pymysql
import pytest

from members.sidecars import wait_for
from observers.observer import spans

pytestmark = [pytest.mark.ci, pytest.mark.any_server]

LIMIT, UINT64_MAX, DAY_MS = 2**62 - 1, 2**64 - 1, 86400000
SET_HELD = "state = 'held', nonce = REPEAT('x', 16), mark = NULL"
RELEASE_ADVICE = "galera-lease release --i-stopped-it"

# The edit, and the columns that release reports as repaired. Each edit keeps all members from leading.
BLOCKING_EDITS = {
    "epoch": (f"{SET_HELD}, epoch = {UINT64_MAX}", "epoch"),
    "epoch_of_a_free_row": (f"epoch = {2**63 - 1}", "epoch"),
    "epoch_below_the_last_limit": (f"epoch = {LIMIT + 2**48 - 1}", "epoch"),
    "counter": (f"{SET_HELD}, counter = {UINT64_MAX}", "counter"),
    "counter_of_a_free_row": (f"counter = {LIMIT + 1}", "counter"),
    "state_empty": ("state = 'nonsense'", "state"),
    "free_with_a_nonce": (f"nonce = REPEAT('x', 16), ttl_ms = {DAY_MS}", "state, ttl_ms"),
    "held_without_a_nonce": (f"state = 'held', ttl_ms = {DAY_MS}", "state, ttl_ms"),
    "holder": ("holder = 'm1\\n'", "holder"),
    "holder_blank": (f"{SET_HELD}, holder = ' '", "holder"),
    "target": ("target = '-x'", "target"),
    "ttl_zero": ("ttl_ms = 0", "ttl_ms"),
    "ttl_of_a_day": (f"{SET_HELD}, ttl_ms = {DAY_MS}", "ttl_ms"),
    "ttl_and_a_lower_epoch": (f"epoch = 0, ttl_ms = {DAY_MS}", "ttl_ms"),
    "hold_for_ever": (
        f"{SET_HELD}, ttl_ms = {DAY_MS}, hold_until = '9999-12-31', mark = REPEAT('x', 16), "
        f"pulse_ttl_ms = {2**32 - 1}",
        "",
    ),
    "everything": (
        f"epoch = {UINT64_MAX}, counter = {UINT64_MAX}, nonce = 'x', state = '', holder = '.', "
        "target = ' ', ttl_ms = 0, mark = 'y', renewed_at = '0000-00-00'",
        "epoch, counter, state, holder, target, ttl_ms, mark",
    ),
}
# The members recover from these edits without an operator.
HARMLESS_EDITS = {
    "epoch_below_the_limit": f"epoch = {LIMIT - 1}",
    "held_without_a_nonce": "state = 'handover'",
    "free_with_a_nonce": "nonce = 'x'",
    "mark": f"mark = nonce, pulse_ttl_ms = {2**32 - 1}",
    "times": f"ttl_ms = {DAY_MS}, hold_until = '9999-12-31', hold_reason = '\\0', created_at = '0000-00-00', "
    "acquired_at = '9999-12-31', renewed_at = '9999-12-31', target = 'nobody'",
}


class EditableLease:
    def __init__(self, group):
        self.group = group
        self.member = group.add(1, ttl="2s")
        self.node = self.member.node
        group.init()

    def edit(self, assignments):
        """Edits the row like a DBA whose session checks nothing. The epoch table follows, as by a trigger."""
        row = f"WHERE name = '{self.group.lease}'"
        claimed = "claimed_nonce = LEFT(nonce, 4), claimed_epoch = epoch"
        with self.node.connect(database="galera_lease") as connection, connection.cursor() as cursor:
            cursor.execute("SET sql_mode = '', check_constraint_checks = 0")
            cursor.execute(f"UPDATE lease SET {assignments}, {claimed} {row}")
            cursor.execute("CALL raise_epoch(%s, %s)", (self.group.lease, self.value("epoch")))
        self.group.init()

    def value(self, column, table="lease"):
        key = "name" if table in ("lease", "epoch") else "lease"
        rows = self.node.query(
            f"SELECT {column} FROM galera_lease.{table} WHERE {key} = %s", (self.group.lease,)
        )
        return rows[0][0] if rows else None

    def lead(self):
        """Waits for the next controller, and returns its epoch."""
        before = len(spans(self.group)) if self.member.process else 0
        if not self.member.process or self.member.process.poll() is not None:
            self.member.start()
        self.group.wait_leader(15)
        wait_for("its controller", lambda: len(spans(self.group)) > before, 10)
        return self.member.status()["epoch"]

    def lead_once(self):
        epoch = self.lead()
        self.member.terminate()
        return epoch

    def release(self):
        return self.member.cli("release", "--i-stopped-it", "--reason", "nothing runs")

    def guard(self, epoch):
        """The error of a guarded transaction; 0 if it commits."""
        with self.node.connect() as connection, connection.cursor() as cursor:
            try:
                connection.begin()
                cursor.execute("CALL galera_lease.guard(%s, %s)", (self.group.lease, epoch))
                connection.commit()
            except pymysql.MySQLError as error:
                return error.args[0]
        return 0


@pytest.fixture
def editable_lease(group):
    editable_lease = EditableLease(group)
    yield editable_lease
    group.end()
    editable_lease.node.query("DELETE FROM galera_lease.lease WHERE name = %s", (group.lease,))


def full_only_except(table, *names):
    marks = {name: [] if name in names else [pytest.mark.slice] for name in table}
    for name in {"ttl_zero", "mark"} & set(table):
        marks[name].append(pytest.mark.mariadb_only("a session that breaks a CHECK"))
    return [pytest.param(name, marks=marks[name]) for name in table]


@pytest.mark.parametrize("name", full_only_except(BLOCKING_EDITS, "everything", "free_with_a_nonce"))
def test_release_fixes_damaged_row(editable_lease, name):
    edit, repaired = BLOCKING_EDITS[name]
    if editable_lease.group.lab.dialect != "mariadb":  # there no session can break a CHECK
        edit = edit.replace("ttl_ms = 0", "ttl_ms = 100").replace("mark = ", "hold_reason = ")
        repaired = repaired.removesuffix(", mark")
    member = editable_lease.member
    first = editable_lease.lead_once()
    editable_lease.edit(edit)
    member.start()
    wait_for("its advice", lambda: RELEASE_ADVICE in member.status().get("action", ""), 10)
    for verb in "status", "list", "check":
        result = member.cli(verb, inside=True)
        assert RELEASE_ADVICE in result.stdout + result.stderr, f"{verb}: {result.stdout}{result.stderr}"
    assert len(spans(editable_lease.group)) == 1

    done = editable_lease.release()
    assert done.returncode == 0 and done.stdout.partition("repaired: ")[2].strip() == repaired, done
    wait_for("the next controller", lambda: len(spans(editable_lease.group)) == 2, 15)
    epoch = spans(editable_lease.group)[-1][2]
    assert first < epoch < 2000 and editable_lease.value("bad_columns", "damaged_leases") is None
    assert editable_lease.value("epoch", "epoch") == epoch
    assert (editable_lease.guard(first), editable_lease.guard(epoch)) == (1452, 0)


@pytest.mark.parametrize("name", full_only_except(HARMLESS_EDITS, "epoch_below_the_limit"))
def test_members_lead_despite_harmless_edit(editable_lease, name):
    epochs = [editable_lease.lead_once()]
    editable_lease.edit(HARMLESS_EDITS[name])
    epochs += [editable_lease.lead_once() for _ in range(3)]
    assert epochs == sorted(set(epochs))


@pytest.mark.slice
def test_used_epoch_never_decreases(editable_lease):
    """The member table and the state file have an epoch above the limit. Then the row loses it twice."""
    editable_lease.edit(f"epoch = {LIMIT}")
    used = editable_lease.lead_once()
    assert used > LIMIT
    for edit in f"epoch = {UINT64_MAX}", "counter = 0":
        editable_lease.edit(edit)
        assert "repaired: epoch" in editable_lease.release().stdout
        assert editable_lease.value("epoch") > used and editable_lease.guard(used) == 1452
        used = editable_lease.lead_once()


@pytest.mark.slice
def test_counter_is_fixed_only_without_live_leader(editable_lease):
    """The leader still renews, so release must refuse."""
    editable_lease.edit(f"counter = {LIMIT - 20}")
    first = editable_lease.lead()
    wait_for("the limit", lambda: editable_lease.value("counter") > LIMIT, 15)
    refused = editable_lease.release()
    assert refused.returncode == 1 and "end that sidecar first" in refused.stderr, refused
    editable_lease.member.terminate()
    assert "repaired: counter" in editable_lease.release().stdout
    assert editable_lease.lead() > first


def test_release_fixes_damaged_epoch_table(editable_lease):
    """The row was set back by hand. No epoch in between may pass the guard afterwards."""
    editable_lease.edit("epoch = 7")
    editable_lease.edit(f"epoch = {UINT64_MAX}, holder = 'm1'")
    editable_lease.edit("epoch = 7")
    assert "repaired: epoch" in editable_lease.release().stdout
    assert editable_lease.value("epoch") == editable_lease.value("epoch", "epoch") > 7


def test_release_keeps_stop_and_retirement(editable_lease):
    key = (editable_lease.group.lease,)
    editable_lease.edit(
        f"epoch = {UINT64_MAX}, counter = {UINT64_MAX}, stopped_at = '0000-00-00', "
        "stop_reason = '\\0', retired_at = '9999-12-31', retired_by = ' .', reviving = -1"
    )
    assert "repaired: epoch, counter" in editable_lease.release().stdout
    assert editable_lease.value("(stopped_at IS NOT NULL) + (retired_at IS NOT NULL)") == 2
    assert editable_lease.node.query("CALL galera_lease.start(%s)", key) == ((1,),)
    editable_lease.node.query("CALL galera_lease.revive(%s, NULL)", key)
    editable_lease.lead()


@pytest.mark.slice
def test_init_restores_renamed_lease(editable_lease):
    first = editable_lease.lead_once()
    editable_lease.node.query(
        "UPDATE galera_lease.lease SET name = CONCAT('x', name) WHERE name = %s",
        (editable_lease.group.lease,),
    )
    assert "run galera-lease init" in editable_lease.release().stderr
    editable_lease.group.init()
    assert editable_lease.lead() > first
