"""All that a release has stored opens in this build. tests/stored/README.md describes the sets."""

import json
import re

import pytest

from database import stored
from database.installed_schema import OLD_ROLES
from members.member_steps import run_init, run_verb, start_follower, start_leader
from members.sidecars import wait_for
from members.stored_site import FOR_EVER, entries, saved_epoch
from members.synced import head, switch_to, tree, wait_ready, write

RELEASES = [name for name in stored.NAMES if "-" not in name]
WITH_FILES = [name for name in RELEASES if stored.has_files(name)]
OLDEST, OLDEST_WITH_FILES, NEWEST = RELEASES[0], WITH_FILES[0], RELEASES[-1]

# init changes these tables and columns, or drops them.
NO_USER_DATA = {"schema_code", "schema_lock", "cluster", "protection", "writer", "guard_receipt"}
OF_THE_LAYOUT = {"lease_link", "claimed_epoch", "claimed_nonce"}
OF_THE_MOMENT = {"epoch", "member"}  # a restore raises the one, and updates the other
ERRORS_OF_OLD_VIEWS = {1146, 1305, 1356, 1449}
CATALOG = (
    "table_name, view_definition, definer, security_type, algorithm FROM information_schema.views "
    "WHERE table_schema = 'galera_lease'",
    "name, type, definer, sql_mode, security_type, param_list, returns, comment, body FROM mysql.proc "
    "WHERE db = 'galera_lease'",
    "trigger_name FROM information_schema.triggers WHERE trigger_schema = 'galera_lease'",
    "revision FROM galera_lease.schema_code WHERE object = 'SCHEMA'",
)


def sets(names, default=(), ci=()):
    def marks(name):
        return () if name in default else pytest.mark.ci if name in ci else pytest.mark.slice

    return pytest.mark.parametrize("name", [pytest.param(name, marks=marks(name)) for name in names])


def tables(node, kind="BASE TABLE"):
    return [name for name, found in node.causal("SHOW FULL TABLES FROM galera_lease") if found == kind]


def columns_of(node):
    """Of each table with a user's data."""
    sql = "SHOW COLUMNS FROM galera_lease.{}"
    return {
        table: sorted({row[0] for row in node.query(sql.format(table))} - OF_THE_LAYOUT)
        for table in set(tables(node)) - NO_USER_DATA
    }


def rows_of(node, columns):
    return {
        table: set(node.causal(f"SELECT `{'`, `'.join(names)}` FROM galera_lease.{table}"))
        for table, names in columns.items()
    }


def schema_of(node):
    """One item for each column, index, constraint, view, routine, trigger and grant."""
    found = {row for sql in CATALOG for row in node.query(f"SELECT {sql}")}
    for table in tables(node):
        ((_, text),) = node.query(f"SHOW CREATE TABLE galera_lease.{table}")
        text = re.sub(r"(?m) AUTO_INCREMENT=\d+| COMMENT '(''|[^'])*'|,$", "", text)
        found |= {(table, line) for line in text.splitlines()}
    for (line,) in node.query("SHOW GRANTS FOR galera_lease_owner@localhost"):
        if " ON PROCEDURE " not in line:  # the server has given it those when a release created them
            found.add(line.partition(" IDENTIFIED ")[0])
    return found


@pytest.fixture
def new_schema(stored_site):
    """That of a new installation, which stays installed."""
    stored.unload(stored_site.node)
    run_init(stored_site.first)
    return schema_of(stored_site.node)


def assert_is_like_new(site, new_schema):
    """Once its roles are gone, as in the upgrade guide."""
    assert "schema:" not in run_init(site.first)
    for (host,) in site.node.query("SELECT Host FROM mysql.user WHERE User = 'sidecar'"):
        site.node.query(f"SET DEFAULT ROLE NONE FOR sidecar@'{host}'")
    site.node.query(f"DROP ROLE IF EXISTS {', '.join(OLD_ROLES)}")
    run_init(site.first)
    assert schema_of(site.node) == new_schema
    if site.is_protected:
        assert site.node.query(f"SELECT * FROM {stored.APP}.job") == ((1, "first"), (2, "second"))
        assert [row[0] for row in site.node.query(f"SHOW TRIGGERS FROM {stored.APP}")] == ["own"]


def history(site, *flags):
    return json.loads(run_verb(site.first, "history", "--json", "--since", f"{FOR_EVER}d", *flags))


def assert_history_is_read(site, rows):
    """ROWS are those of the release."""
    for view in tables(site.node, "VIEW"):
        site.node.query(f"SELECT * FROM galera_lease.{view}")
    lines = history(site)
    assert len(lines) == len(rows["event"]) + 2 * len(rows["request"])  # each request has its answer
    assert ("asked: hold 60 s", "a new kernel") in [(line["what"], line["reason"]) for line in lines]
    if any(line["reason"].startswith("failback: ") for line in lines):
        stops = [line["explanation"] for line in lines if line["what"] == "demoting"]
        assert stops.count("a preferred member asked for the lease") == 1

    moves = history(site, "--handovers")
    assert [move["from_member"] for move in moves] == [None] + [move["to_member"] for move in moves[:-1]]
    (planned,) = (move for move in moves if move["reason"].endswith(" Wartung"))
    assert (planned["to_member"], planned["cause"]) == ("node2", "switchover")
    assert planned["files"] == ("complete" if stored.has_files(site.name) else None)


def assert_snapshots_are_exported(site, numbers):
    for number in numbers:
        directory = site.group.dir / f"export{number}"
        run_verb(site.new, "files", "export", str(number), directory)
        assert entries(directory / stored.SYNC_ROOT.relative_to("/")) == site.snapshots[number]


def restore(site, new_schema, *flags):
    columns = {table: names for table, names in columns_of(site.node).items() if table not in OF_THE_MOMENT}
    rows = rows_of(site.node, columns)
    assert "the database may have lost epochs" in site.migrate("--restored", *flags)
    after = rows_of(site.node, columns)
    if "lease_access" in after:  # the migration lets administrators keep every lease
        after["lease_access"] -= {("root", "*"), ("mysql", "*")} - rows["lease_access"]
    assert after == rows
    assert_is_like_new(site, new_schema)
    assert_history_is_read(site, rows)


def backups(member):
    return tree(member.state / "files/backups")


def contents(files):
    return [entry[-1] for entry in files.values()]


@sets(stored.NAMES, default=[OLDEST_WITH_FILES], ci=[OLDEST, "r20-triggers", "r23-protected", NEWEST])
def test_live_schema_is_migrated(stored_site, new_schema):
    site = stored_site
    site.load_live()
    columns = columns_of(site.node)
    rows = rows_of(site.node, columns)
    assert rows["epoch"] == {(site.epoch, stored.LEASE)}

    site.migrate()
    assert rows_of(site.node, columns) == rows
    assert_is_like_new(site, new_schema)
    assert_history_is_read(site, rows)
    assert history(site, "--handovers")[-1]["cause"] == "unhealthy"
    assert f"node2: rogue, epoch {site.epoch}" in site.first.cli("list").stdout
    assert_snapshots_are_exported(site, site.snapshots)

    assert site.start_leader(site.new) == site.epoch + 1
    if stored.has_files(site.name):
        assert entries(site.new.root) == site.snapshots[3]
        run_verb(site.new, "files", "restore", "1")
        assert entries(site.new.root) == site.snapshots[1]
    assert site.new_alarms() == set()


@sets(stored.NAMES, ci=[OLDEST_WITH_FILES, "r23-protected"])
def test_default_dump_is_restored_into_a_new_cluster(stored_site, new_schema):
    """By docs/recover.md. The hosts have an epoch and a snapshot that the dump lacks."""
    site = stored_site
    errors = stored.load_dump(site.node, site.name)
    assert errors <= (ERRORS_OF_OLD_VIEWS if stored.revision(site.name) < 19 else set())
    restore(site, new_schema, "--accept-cluster")
    assert_snapshots_are_exported(site, set(site.snapshots) - {3})

    assert site.start_leader(site.first) > site.epoch
    start_follower(site.second)
    if stored.has_files(site.name):
        wait_ready(site.second)
        switch_to(site.second)
        assert entries(site.first.root) == entries(site.second.root) == site.snapshots[3]
    assert "regression" in site.new_alarms()


@sets(stored.NAMES, ci=[OLDEST, "r23-triggers"])
def test_dump_with_routines_is_restored_over_a_new_schema(stored_site, new_schema):
    """The backup is from before the upgrade. What it lacks stays from today's schema."""
    site = stored_site
    stored.load_over(site.node, site.name)
    restore(site, new_schema)
    assert site.start_leader(site.new) > site.epoch
    if stored.has_files(site.name):
        assert entries(site.new.root) == site.snapshots[3]


@sets(WITH_FILES, ci=[OLDEST_WITH_FILES, NEWEST])
def test_hosts_keep_their_records_and_backups(stored_site):
    site, first, second = stored_site, stored_site.first, stored_site.second
    kept = backups(second)
    assert stored.OWN_TEXT in contents(kept)
    site.load_live()
    site.migrate()

    # Only its record says that the first host is the owner, and may keep a change.
    write(first, "app/unstored", "kept\n")
    own = entries(first.root)
    site.start_leader(first)
    wait_for("its push", lambda: head(first)["snapshot"] > 3, 10)
    assert entries(first.root) == own

    # Only its own files say that the second host's older copies are in a snapshot, and need no backup.
    start_follower(second)
    wait_ready(second)
    switch_to(second)
    assert entries(second.root) == own
    assert backups(first) == {} and backups(second) == kept and site.new_alarms() == set()

    wait_ready(first)
    switch_to(first)
    write(second, "app/a.cnf", "edited on a follower\n")
    wait_ready(second)
    switch_to(second)
    assert kept.items() < backups(second).items() and b"edited on a follower\n" in contents(backups(second))


@pytest.mark.parametrize("version, file", [(1, "node1/state/state"), (2, "resuming.state")], ids=["1", "2"])
@sets(RELEASES, default=[OLDEST], ci=[NEWEST])
def test_epoch_in_a_state_file_counts(group, name, version, file):
    """The database knows no epoch of this lease."""
    member = group.add(1)
    group.init()
    state = member.state / "state"
    state.write_bytes(stored.read(name, file))
    assert state.read_text().startswith(f"galera-lease state {version}\n")
    epoch = saved_epoch(state)
    start_leader(member)
    assert member.starts()[0][1] > epoch > 1
