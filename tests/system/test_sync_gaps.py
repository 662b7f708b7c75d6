"""R18: every host names the data that would not reach the next leader."""

import json

import pytest

from members.check_report import CheckReport
from members.member_http import read_dashboard
from members.member_steps import reload
from members.sidecars import Raw, wait_for
from members.synced import start_synced, switch_to, sync_option, wait_ready, write
from test_sync_databases import make_database
from test_sync_reports import add_watched

pytestmark = pytest.mark.slice


def wait_warnings(reader, *codes):
    """In `list` and on the dashboard."""
    for read in lambda: json.loads(reader.cli("list", "--json").stdout), lambda: read_dashboard(reader):
        wait_for(f"only {codes}", lambda: tuple(f["code"] for f in read()["warnings"]) == codes, 30)


def test_exclude_that_only_a_standby_has(group):
    first, second = (add_watched(group, i) for i in (1, 2))
    first.options["sync_exclude"] = second.options["sync_exclude"] = Raw('("*.dat")')
    write(first, "etc/state.dat", "orders\n")
    start_synced(first, second)
    del first.options["sync_exclude"]
    reload(first)
    wait_warnings(first, "files-exclude")
    report = CheckReport(first)
    assert report.has_finding("WARN", "sync", "state.dat", where="m2", fix="same sync_exclude"), report.text
    del second.options["sync_exclude"]
    reload(second)
    wait_warnings(first)
    wait_ready(second)
    switch_to(second)
    assert (second.root / "etc/state.dat").read_text() == "orders\n"


def test_a_standby_shows_the_leaders_link_and_parted_database(group):
    first, second = (add_watched(group, i) for i in (1, 2))
    first.options["sync_exclude"] = second.options["sync_exclude"] = Raw('("*-wal")')
    write(first, "etc/a.cnf", "a=1\n")
    start_synced(first, second)
    (first.root / "etc/data").symlink_to("/srv/data")
    wait_warnings(second, "files-link")
    make_database(first, "etc/a.db")
    wait_warnings(second, "files-database", "files-link")
    for m in first, second:
        reload(m, sync_exclude=Raw('("/srv/data")'))
    wait_warnings(second)
    for m in first, second:
        reload(m, sync=sync_option(group, ("etc", "new")))
    wait_warnings(second, "pending")
