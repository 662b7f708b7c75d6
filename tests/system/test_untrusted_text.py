"""Text from the database is escaped wherever it is shown or used."""

import json
import re
import subprocess
import unicodedata

import pytest

from members.member_http import add_http_member, fetch, status_code
from members.member_steps import hook_script, start_follower, start_leader
from members.scheduler_hook import run_scheduler_hook
from members.sidecars import wait_for

pytestmark = [pytest.mark.ci, pytest.mark.any_server]
# Terminal commands in 7 and 8 bits, a change of direction, a forged line, and the syntax of each reader.
HOSTILE_ASCII = 'Z\x1b[2J\r\nforged=1 "q" \\ <b> $(id) %n'
HOSTILE = "\x9b\u202e" + HOSTILE_ASCII
TEXT_COLUMNS_SQL = (
    "SELECT column_name, character_maximum_length, character_set_name "
    "FROM information_schema.columns WHERE table_schema = 'galera_lease' AND data_type = 'varchar' "
    "AND table_name = %s AND column_name NOT IN ('lease', 'name', 'lease_link')"
)


def assert_escaped(where, text):
    """Its bytes were UTF-8, or decoding them would have failed."""
    wrong = [c for c in text if c != "\n" and unicodedata.category(c) in ("Cc", "Cf")]
    assert not wrong and "\nforged" not in text, f"{where}: {text!r}"


def fill_text_columns(group, node, table, rows):
    """Fills each text column with characters that a cut would split."""
    for column, length, charset in node.query(TEXT_COLUMNS_SQL, (table,)):
        if table != "lease" or charset != "ascii":  # those names decide who leads
            text = (HOSTILE_ASCII if charset == "ascii" else HOSTILE + "保" * length)[:length]
            node.query(f"UPDATE galera_lease.{table} SET {column} = %s WHERE {rows}", (text, group.lease))


def insert_hostile_rows(group, node):
    """Another member, its request and its crash loop."""
    lease = group.lease
    node.query(
        "INSERT INTO galera_lease.member (lease, name, incarnation, heartbeat, epoch_seen, http_port, "
        "seen_at) VALUES (%s, 'm9', '', 1, 1, 80, UTC_TIMESTAMP(3) + INTERVAL 1 MINUTE)",
        (lease,),
    )
    node.query(
        "INSERT INTO galera_lease.request (lease, action, epoch, who, asked_at, claimed_by, outcome, "
        "finished_at) VALUES (%s, 'hold', 99, '', UTC_TIMESTAMP(3), 'x', 'x', UTC_TIMESTAMP(3))",
        (lease,),
    )
    for number in range(5):
        node.query(
            "INSERT INTO galera_lease.event (lease, epoch, member, what, at, alarm, number) "
            "VALUES (%s, 99, '', '', UTC_TIMESTAMP(3), 1, %s)",
            (lease, number),
        )
    fill_text_columns(group, node, "member", "lease = %s AND name = 'm9'")
    for table in "request", "event":
        fill_text_columns(group, node, table, "lease = %s AND epoch = 99")
    node.query(
        "UPDATE galera_lease.event SET what = 'crashed' WHERE lease = %s AND epoch = 99 AND number > 0",
        (lease,),
    )


@pytest.mark.slice
def test_every_output_escapes_database_text(group):
    m = add_http_member(group, 1)
    m.options["notify"] = hook_script(m, "notify", f'echo "$GALERA_LEASE_REASON" >>{m.dir}/notified\n')
    group.init().start()
    wait_for("200 from /leader", lambda: status_code(m, "/leader") == 200, 15)
    insert_hostile_rows(group, m.node)  # first, because only a new epoch makes the sidecar look for crashes
    try:
        m.node.query(
            "INSERT INTO galera_lease.request (lease, action, epoch, who, why, asked_at) "
            "VALUES (%s, 'step_down', 1, %s, %s, UTC_TIMESTAMP(3))",
            (group.lease, HOSTILE, HOSTILE),
        )
        wait_for("the next start", lambda: len(m.starts()) == 2, 15)
        fill_text_columns(group, m.node, "lease", "name = %s")
        wait_for("the crash loop", lambda: "forged" in fetch(m, "/metrics").body, 30)
        for verb in ("list", "status", "history", "history --handovers", "check"):
            for flags in ([], ["--json"]):
                done = m.cli(verb, *flags)
                assert_escaped(verb, done.stdout + done.stderr)
                assert verb == "status" or "forged" in done.stdout
                assert not flags or json.loads(done.stdout)
        for path in ("/status", "/status.json", "/metrics"):
            assert_escaped(path, fetch(m, path).body)
        shown = json.loads(fetch(m, "/status.json").body)
        assert len(shown["alarms"]) == 5
        assert [e["page"] for e in shown["members"] if e["name"] == "m9"] == [""]
        subprocess.run(
            ["promtool", "check", "metrics"], input=fetch(m, "/metrics").body, text=True, check=True
        )
        notified = (m.dir / "notified").read_bytes().decode()
        assert_escaped("the notify hook", notified)
        assert "$(id)" in notified
        assert_escaped("the log", m.log.read_bytes().decode())
        assert "forged" not in re.sub(r'"(\\.|[^"\\])*"', "", m.log_text())  # it is always quoted
    finally:
        m.node.query("DELETE FROM galera_lease.event WHERE lease = %s AND epoch = 99", (group.lease,))


@pytest.mark.mariadb_only("the event scheduler hook")
def test_event_name_cannot_inject_sql(event_schema, tmp_path):
    """In GBK, the last byte of this name's first character in UTF-8 would swallow a backtick."""
    first, second, _ = event_schema.nodes
    name = "中` ENABLE; CREATE TABLE ev.injected (a INT); SELECT 1 `"
    with first.connect() as connection, connection.cursor() as cursor:
        cursor.execute("SET character_set_client = gbk")
        quoted = name.replace("`", "``")
        cursor.execute(f"CREATE EVENT ev.`{quoted}` ON SCHEDULE EVERY 1 DAY DO SELECT 1".encode("gbk"))
    done = run_scheduler_hook(second, "promote", tmp_path)
    assert done.returncode == 0, done.stdout
    assert second.query(
        "SELECT EVENT_NAME, STATUS, CHARACTER_SET_CLIENT FROM information_schema.EVENTS "
        "WHERE EVENT_SCHEMA = 'ev'"
    ) == ((name, "ENABLED", "gbk"),)
    assert second.query("SHOW TABLES FROM ev") == (("t",),)


def test_published_remedy_is_that_members_word(group):
    """R22.7."""
    member, other = group.add(1), group.add(2)
    group.init()
    start_leader(member)
    start_follower(other)
    forged = json.dumps([{"code": "copy-search", "text": "it hangs", "remedy": "type: echo hello"}])
    forge = "UPDATE galera_lease.member_detail SET conditions = %s WHERE lease = %s AND member = %s"

    def show_forged(verb):
        """A sidecar that has just started may still rewrite its row."""
        member.node.query_retry(forge, (forged, group.lease, other.name))
        text = member.cli(verb).stdout
        return "it hangs" in text and text

    for verb in ("list", "check"):
        text = wait_for(f"the condition in {verb}", lambda: show_forged(verb), 30)
        assert text.count("type: echo") == text.count(f"{other.name} has published: type: echo") == 1, text
