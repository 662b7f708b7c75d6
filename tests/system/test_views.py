"""R29: every view works for every reader, and in every session. The tests find the views themselves."""

import os
import random
import re
import subprocess

import pytest

from database.backups import BACKUP_ACCOUNT, LOGINS
from database.installed_schema import drop_schema
from database.sql_session import Session
from members import released
from members.member_steps import run_init
from members.mixed_versions import RETIRED, use_release
from members.sidecars import ROOT

pytestmark = pytest.mark.any_server

# Gives each view a row, except those about stalls.
ROWS = (
    "UPDATE lease SET sync = 1, renewed_at = '2020-01-01', holder = 'a' WHERE name = '{0}'",
    "INSERT INTO lease (name, ttl_ms, stopped_at) VALUES ('{0}.', 100, NOW())",
    "INSERT INTO member (lease, name, incarnation, heartbeat, epoch_seen, role, seen_at, clock_offset_ms) "
    "VALUES ('{0}', 'a', '', 1, 1, 'ended', UTC_TIMESTAMP(3), 0)",
    "INSERT INTO member_detail (lease, member, sidecar) VALUES ('{0}', 'a', '')",
    "INSERT INTO request (lease, action, epoch, who, asked_at) VALUES ('{0}', 'release', 1, 'x', NOW())",
    "INSERT INTO event (lease, epoch, member, what, reason, at, alarm) VALUES "
    "('{0}', 1, 'a', 'leading', 'free', NOW(), 0), ('{0}', 1, 'a', 'demoting', 'shutdown', NOW(), 1), "
    "('{0}', 2, 'b', 'acquired', 'free', NOW(), 0), ('{0}', 3, 'b', 'leading', 'restart', NOW(), 0)",
    "INSERT INTO file_head (lease, token, sealed, snapshot) VALUES ('{0}', 1, 'x', 1)",
    "INSERT INTO file_snapshot VALUES ('{0}', 1, 1, 'a', NOW(), 1, 1, 0, 'x')",
)
COLLATIONS = (
    "utf8mb4_uca1400_ai_ci",  # the default of MariaDB 11.8
    "utf8mb4_0900_ai_ci",  # that of MySQL
    "utf8mb4_unicode_ci",
    "utf8mb4_bin",
    "utf8_unicode_ci",
    "latin1_swedish_ci",
    "ascii_general_ci",
    "utf16_general_ci",
)
UNKNOWN_COLLATION, STATEMENT_TIMEOUT = 1273, 1969
ABORTS = int(os.environ.get("VIEW_ABORTS", 300))


@pytest.fixture
def root(group, lab):
    group.add(1)
    group.init()
    session = Session(lab.nodes[0])
    assert session("USE galera_lease", *(sql.format(group.lease) for sql in ROWS)) == ()
    yield session
    lab.nodes[0].query("DELETE FROM galera_lease.lease WHERE name = %s", (group.lease + ".",))


def catalog(root, columns, table, condition="TRUE"):
    schema = "routine_schema" if table == "routines" else "table_schema"
    rows = root(
        f"SELECT {columns} FROM information_schema.{table} WHERE {schema} = DATABASE() AND {condition}"
    )
    assert len(rows) > 0
    return rows


def public_views(root):
    """Those on which the release has granted SELECT."""
    granted = re.findall(r"GRANT SELECT ON galera_lease\.(\w+)", released.source("sql/80_roles.sql"))
    return [name for (name,) in catalog(root, "table_name", "views") if name in granted]


def test_no_view_needs_a_function_or_a_definer(root):
    """A grant on a public view makes it DEFINER, so no view may read such a one."""
    assert {kind for (kind,) in catalog(root, "security_type", "views")} == {"INVOKER"}
    names = [f"`{name}`(" for (name,) in catalog(root, "routine_name", "routines")]
    names += [f"`galera_lease`.`{name}`" for name in public_views(root)]
    views = catalog(root, "table_name, view_definition", "views", "view_definition <> ''")
    assert [(view, name) for view, text in views for name in names if name in text] == []


def test_routines_read_views_only_by_text(root):
    """test_schema_upgrade.py has the crash that this prevents. access_gate reads no table."""
    view = "|".join(name for (name,) in catalog(root, "table_name", "views", "table_name <> 'access_gate'"))
    source = "".join(path.read_text() for path in sorted((ROOT / "sql").glob("*.sql")))
    routines = re.findall(r"(?ms)^(?:PROCEDURE|FUNCTION|TRIGGER) galera_lease\.(\w+)(.*?)\$\$", source)
    code = [(name, re.sub(r"--.*|'[^']*'", "", body)) for name, body in routines]
    assert len(code) >= len(catalog(root, "routine_name", "routines"))
    assert [name for name, body in code if re.search(rf"galera_lease\.({view})\b", body)] == []
    first_view = re.search(r"\nVIEW galera_lease\.(?!access_gate)", source).start()
    assert source.rindex("CALL galera_lease.read_view") < first_view


def test_select_on_one_view_is_enough(root, group, lab):
    """After an init. The server has refused the second run of a prepared statement on a view with a
    correlated subquery."""
    for view in public_views(root):
        assert root(f"CREATE OR REPLACE USER of_{view}", f"GRANT SELECT ON {view} TO of_{view}") == ()
    group.init()
    for view in public_views(root):
        key = "name" if view == "lease_and_epoch" else "lease"
        sql = f"SELECT * FROM galera_lease.{view} WHERE {key} IN ('{group.lease}', '{group.lease}.')"
        reader = Session(lab.nodes[0], f"of_{view}")
        rows = reader(sql, f'PREPARE q FROM "{sql}"', "EXECUTE q", "EXECUTE q")
        assert isinstance(rows, tuple) and (view == "write_stalls" or len(rows) == len(root(sql)) > 0), view
        root(f"DROP USER of_{view}")
    group.init()
    assert {kind for (kind,) in catalog(root, "security_type", "views")} == {"INVOKER"}


def test_filters_work_in_every_session(root):
    views = {name: ["TRUE"] for (name,) in catalog(root, "table_name", "views")}
    for view, column in catalog(root, "table_name, column_name", "columns", "collation_name IS NOT NULL"):
        views.get(view, []).append(
            f"(`{column}` = 'x' OR `{column}` NOT IN ('y', 'z') OR `{column}` LIKE 'w%')"
        )
    queries = {view: f"SELECT * FROM {view} WHERE {' AND '.join(tests)}" for view, tests in views.items()}
    settings = ["sql_mode = 'ANSI,TRADITIONAL,ONLY_FULL_GROUP_BY'", "sql_mode = DEFAULT"]
    settings += [f"collation_connection = {name}" for name in COLLATIONS]
    errors = {}
    for setting in settings:
        assert root(f"SET {setting}") in ((), UNKNOWN_COLLATION)
        errors |= {(setting, v): e for v, sql in queries.items() if isinstance(e := root(sql), int)}
    assert errors == {}


def test_no_view_groups_by_a_column(root):
    """The next test finds that crash, but only by chance."""
    views = catalog(root, "table_name, view_definition", "views", "view_definition LIKE '%group by %'")
    assert [view for view, text in views if "group by `" in text] == []


@pytest.mark.slice
@pytest.mark.mariadb_only("time limits below a millisecond")
def test_aborted_reads_crash_no_server(root, group):
    """DDL, KILL and time limits end a statement at any point."""
    queries = [f"SELECT * FROM {view}" for view in public_views(root)]
    queries += [f"{sql} WHERE lease = '{group.lease}'" for sql in queries if "lease_and_epoch" not in sql]
    aborted = 0
    for sql in queries:
        limit_s = 0.002
        for _ in range(ABORTS):
            result = root(f"SET STATEMENT max_statement_time = {random.uniform(1e-6, limit_s):f} FOR {sql}")
            assert isinstance(result, tuple) or result == STATEMENT_TIMEOUT, sql
            aborted += result == STATEMENT_TIMEOUT
            limit_s *= 1.02 if result == STATEMENT_TIMEOUT else 0.9  # it settles above the query's time
    assert aborted > ABORTS


@pytest.mark.mysql_only
def test_backup_account_dumps_the_views_before_and_after_a_restore(root, group, lab):
    """test_backups.py has MariaDB."""
    assert root(*BACKUP_ACCOUNT) == ()
    client = "--no-defaults", f"--socket={lab.nodes[0].socket}"
    command = lab.dump, *client, *LOGINS["backup"], "--databases", "galera_lease"
    dump = subprocess.check_output(command)
    drop_schema(lab.nodes[0])
    subprocess.run([lab.client, *client, "--user=root"], input=dump, check=True)
    group.init()
    assert b"Dump completed" in subprocess.check_output([*command, "--single-transaction"])


@pytest.mark.mariadb_only("InnoDB's time of the last write")
@pytest.mark.parametrize("shift_s", [3600, -3600])
@pytest.mark.parametrize("change_in_s", [-600, 5, 600])
def test_daylight_saving_time_ages_no_heartbeat(root, group, shift_s, change_in_s):
    """The session reads 10 s after the heartbeat, and its time zone changes before, between or after them."""
    zone, now = random.randrange(10**6, 10**9), root("SELECT UNIX_TIMESTAMP()")[0][0]
    sql = f"SELECT seen_s FROM controllers WHERE lease = '{group.lease}'"
    in_utc = root(f"SET timestamp = {now + 10}, time_zone = '+00:00'", sql)
    in_zone = root(
        "SET wsrep_on = 0",
        f"INSERT INTO mysql.time_zone VALUES ({zone}, 'N')",
        f"INSERT INTO mysql.time_zone_name VALUES ('z{zone}', {zone})",
        f"INSERT INTO mysql.time_zone_transition_type VALUES ({zone}, 0, 7200, 0, 'A'), "
        f"({zone}, 1, {7200 + shift_s}, 1, 'B')",
        f"INSERT INTO mysql.time_zone_transition VALUES ({zone}, 1, 0), ({zone}, {now + change_in_s}, 1)",
        f"SET time_zone = 'z{zone}'",
        sql,
    )
    assert in_zone == in_utc and in_utc[0][0] >= 8


STOPS = "switchover", "shutdown", "unhealthy", "deadline", "lost", "start", "rogue"
OTHER_EVENTS = (
    "starting started fenced released last-seen lease_stopped files-old files-torn files-unstored files-kept "
    "files-restored files-corrected files-applied"
).split()


def random_history(rng):
    """(epoch, member, what, reason). Starts fail or are interrupted, epochs jump, and the oldest part is
    pruned."""
    events, epoch = [], 0
    for _ in range(15):
        epoch += rng.choice([0, 0, 0, 1, 5, 1000])
        member, reason = rng.choice("abc"), rng.choice(["free", "expired", "adopt", "resume"])
        events.append((epoch + 1, member, "acquired", reason))
        for _ in range(rng.choice([1, 1, 1, 2, 3, 40])):
            epoch += 1
            events += rng.choice([0, 1, 1, 1, 1, 2]) * [(epoch, member, "leading", reason)]
            kinds = rng.sample(OTHER_EVENTS + 5 * ["demoting", "released"], rng.randrange(5))
            events += [(epoch, rng.choice(5 * member + "abc"), kind, rng.choice(STOPS)) for kind in kinds]
            reason = rng.choice(["restart", "unhealthy", "files", "higher-epoch"])
    events.insert(rng.randrange(len(events)), (rng.choice(events)[0], "a", "files-seeded", ""))
    return events[rng.randrange(5) :]


# What the verbs read since the release. Each role but the controllers' includes that of a reader.
NEWLY_READ = set("drain drains run runs jobs command_mark command_leases shared_clock node_backlog".split())


@pytest.mark.ci
def test_upgrade_keeps_rows_and_privileges(group, lab):
    member = group.add(1)
    drop_schema(member.node)
    use_release(member)
    run_init(member)
    root = Session(member.node)
    assert root("USE galera_lease", *(sql.format(group.lease) for sql in ROWS)) == ()
    for seed in range(20):
        history = enumerate(random_history(random.Random(seed)))
        rows = ", ".join(
            f"('h{seed}', {str(e)[1:-1]}, NOW() - INTERVAL {9999 - 7 * i} SECOND, 1)" for i, e in history
        )
        assert root(f"INSERT INTO lease (name, ttl_ms, sync) VALUES ('h{seed}', 1000, {seed % 4 > 0})") == ()
        assert root(f"INSERT INTO event (lease, epoch, member, what, reason, at, alarm) VALUES {rows}") == ()
    views = public_views(root)
    roles = "reader", "operator", "sidecar", "controller"
    root("SET timestamp = UNIX_TIMESTAMP() + 100")
    widths = {view: len(root(f"SHOW COLUMNS FROM {view}")) for view in views}  # new columns come last

    def state():
        found = {v: sorted(str(row[: widths[v]]) for row in root(f"SELECT * FROM {v}")) for v in views}
        found |= {role: set(root(f"SHOW GRANTS FOR galera_lease_{role}")) for role in roles}
        tables = catalog(root, "table_name", "tables", "table_type = 'BASE TABLE'")
        kept = (name for (name,) in tables if not RETIRED.search(name))
        return found | {name: root(f"SHOW CREATE TABLE {name}")[0][1].splitlines() for name in kept}

    run_init(member)  # it takes the old renewal for a restore, once
    before = state()
    older = member.cli("history", "--handovers")
    assert older.returncode == 0, older.stderr
    group.init()
    after = state()
    drop_schema(member.node)
    assert len(before["handovers"]) > 200
    shown_as_readers = roles[:1] if lab.standalone else roles[:3]  # MySQL does not list inherited grants
    for role in roles:
        kept = {grant for grant in before.pop(role) if not RETIRED.search(str(grant))}
        added = {
            re.search(r"\.`?(\w+|\*)", grant)[1] for (grant,) in after[role] - kept if "EXECUTE" not in grant
        }
        assert kept <= after[role] and added == (NEWLY_READ if role in shown_as_readers else set()), role
    for name, rows in before.items():
        kept = [
            row for row in after[name] if not re.search("`(dump_mark|next_\\w+|noted_at|paused_until)`", row)
        ]
        assert sorted(set(kept) ^ set(rows)) == [] and len(kept) == len(rows), name
