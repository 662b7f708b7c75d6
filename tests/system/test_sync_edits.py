"""R24: a correction wins after failed starts, and any other edit on a follower is named."""

import json
import os
import re
import shutil
import time

import pytest

from members.member_steps import start_follower
from members.sidecars import Raw, wait_for
from members.synced import (
    add_member,
    alarms,
    head,
    start_synced,
    switch_to,
    wait_ready,
    write,
    write_and_store,
)

# It reads its setting once, and writes its state when it is stopped. A failed start damages a file.
SERVICE = """#!/bin/sh
cd "$1" && shift
setting=$(cat etc/app.conf)
[ "$setting" != late-typo ] || { sleep 2; exit 1; }
if [ "$setting" = typo ] || [ -e broken ]; then
    echo damaged >var/cache && echo >>failures
    exit 1
fi
trap 'echo stopped >>var/state; exit' TERM
"$@" &
wait
"""
CURE_S = 15


def start_service(group, count=2, **options):
    """After a failed start each member backs off for longer than a cure may take."""
    script = group.dir / "service"
    script.write_text(SERVICE)
    options = {"ttl": "30s", "poll": "200ms", "renew": "1s", "restarts": 0} | options
    members = [add_member(group, index + 1, ("etc", "var"), **options) for index in range(count)]
    for m in members:
        m.command = f"sh {script} {group.root} {m.command}"
    write(members[0], "etc/app.conf", "good")
    write(members[0], "var/cache", "sound")
    start_synced(*members)
    wait_for("the record of the start", lambda: started(members[0]) == [1], 10)
    # On a younger server, even a free lease is watched first (R4).
    wait_for("servers that were up for a ttl", lambda: all(m.node.age_s() > 37 for m in members), 40)
    return members


def started(member):
    snapshots = json.loads(member.cli("files", "--json").stdout)["snapshots"]
    return [s["snapshot"] for s in snapshots if s["started"]]


def warnings(member, code):
    return [w for w in json.loads(member.cli("list", "--json").stdout)["warnings"] if w["code"] == code]


def read(member, name):
    return (member.root / name).read_text()


def restart_until_all_failed(members):
    members[0].cli("restart", "--reason", "test", "--timeout", "1s")
    wait_for("a failed start on each", lambda: len(warnings(members[0], "start-failed")) == len(members), 20)
    wait_for("their back-off", lambda: all(m.role() == "follower" for m in members), 10)


def wait_extra_try(member):
    """The host of the last good start tries once more, because its failed start has written a file."""
    wait_for("the extra try", lambda: len(read(member, "failures")) == 2 and member.role() == "follower", 10)


def correct(member):
    before = len(member.starts())
    write(member, "etc/app.conf", "better")
    wait_for("the cure", lambda: len(member.starts()) > before, CURE_S, strict=True)


@pytest.mark.slice
def test_correction_wins_with_the_newest_state(group):
    first, second = members = start_service(group)
    write_and_store(first, "etc/app.conf", "typo")
    restart_until_all_failed(members)
    assert read(second, "var/state") == "stopped\n", "the restart has stored what the stop wrote"
    wait_extra_try(first)
    [found] = wait_for("the suspects", lambda: warnings(second, "files-suspect"), 10)
    assert found["text"].endswith(f"snapshot 1: {group.root}/etc/app.conf, {group.root}/var/state")

    correct(first)
    assert (read(first, "etc/app.conf"), read(first, "var/state")) == ("better", "stopped\n")
    wait_for("the record of the new start", lambda: started(first) > [3], 10)
    assert not warnings(first, "files-suspect") and not warnings(first, "files-edited")
    assert re.search(r"files-corrected.*etc/app\.conf", first.log_text())
    switch_to(second)
    assert read(second, "etc/app.conf") == "better"


@pytest.mark.ci
def test_correction_on_another_host_outlasts_its_sidecar(group):
    first, second = members = start_service(group)
    write_and_store(first, "etc/app.conf", "typo")
    restart_until_all_failed(members)
    wait_extra_try(first)
    second.terminate()
    write(second, "etc/app.conf", "better")
    second.start()
    wait_for("the cure", second.starts, CURE_S, strict=True)
    assert (read(second, "etc/app.conf"), read(second, "var/state")) == ("better", "stopped\n")


@pytest.mark.slice
def test_what_a_failed_start_wrote_is_no_edit(group):
    first, second = members = start_service(group)
    for m in members:
        write(m, "broken", "")
    restart_until_all_failed(members)
    wait_extra_try(first)
    write(second, "etc/.app.conf.swp", "an editor is open")
    time.sleep(4)  # an edit would have ended a back-off
    assert [len(read(m, "failures")) for m in members] == [2, 1]
    (second.root / "broken").unlink()
    switch_to(second)
    assert read(second, "var/cache") == "sound"


@pytest.mark.slice
def test_advised_commands_cure_a_late_crash(group):
    """Each start passes its first check. Sixty later snapshots do not push out that of the good start."""
    first, second = members = start_service(group)
    write(first, "etc/app.conf", "late-typo")
    for number in range(60):
        write(first, "var/state", f"{number}\n")
        assert first.cli("files", "push").returncode == 0
    restart_until_all_failed(members)
    [found] = wait_for("the suspects", lambda: warnings(second, "files-suspect"), 10)
    advice = re.sub(r" --config \S*\w", "", found["action"])  # cli() names the configuration
    diff, restore = re.findall(r"galera-lease (files .*?)(?:\. |$)", advice)
    assert "+late-typo" in second.cli(diff).stdout
    done = second.cli(restore)
    assert done.returncode == 0, done.stdout + done.stderr
    leader = group.wait_leader()
    assert (read(leader, "etc/app.conf"), read(leader, "var/state")) == ("good", "59\nstopped\n")


@pytest.mark.slice
def test_first_of_two_corrections_wins(group):
    first, second = members = start_service(group, check_interval="3s")
    write_and_store(first, "etc/app.conf", "typo")
    restart_until_all_failed(members)
    wait_extra_try(first)
    correct(second)
    write(first, "etc/app.conf", "too late")
    wait_for("the alarm", lambda: any("app.conf" in text for text in alarms(first, "files-kept")), 15)
    assert "too late" in [path.read_text() for path in first.state.glob("files/backups/**/app.conf")]
    switch_to(first)
    assert read(first, "etc/app.conf") == "better"


@pytest.mark.slice
def test_partial_restore_drops_what_a_failed_start_wrote(group):
    first, second = start_service(group)
    write_and_store(first, "etc/app.conf", "typo")
    first.terminate()
    wait_for("the failed start", lambda: warnings(second, "start-failed"), 10)
    time.sleep(5)  # unstored files are published after 3 s
    assert head(second)["unstored_s"] is None, "a failover loses nothing of value"
    assert second.cli("files restore 1", "--path", f"{group.root}/etc/app.conf").returncode == 0
    assert (read(second, "etc/app.conf"), read(second, "var/cache")) == ("good", "sound")


@pytest.mark.slice
def test_partial_restore_brings_a_deleted_directory_back(group):
    first, _ = start_service(group)
    shutil.rmtree(first.root / "etc")
    assert first.cli("files restore 1", "--path", f"{group.root}/etc").returncode == 0
    assert group.wait_leader() is first
    assert (read(first, "etc/app.conf"), read(first, "var/state")) == ("good", "stopped\n")


@pytest.mark.slice
def test_follower_above_the_limits_says_that_it_cannot_name_an_edit(synced_pair):
    first, second = synced_pair
    os.truncate(write(second, "etc/dump", ""), 65 << 20)
    wait_for("the warning", lambda: "more than 64 MB" in str(warnings(first, "files-edited")), 15)
    shutil.rmtree(second.root / "etc")
    wait_for("its end", lambda: not warnings(first, "files-edited"), 15)


@pytest.mark.slice
def test_edit_on_a_follower_is_named(group):
    first, second = (add_member(group, index, ignore_lines=Raw('("^host=")')) for index in (1, 2))
    write(first, "etc/deep/main.conf", "host=1\nversion=1\n")
    write(second, "etc/deep/main.conf", "host=2\nversion=0\n")
    start_synced(first, second)

    def wait_named(*names):
        expected = [", ".join(f"{group.root}/etc/{name}" for name in names)] if names else []
        wait_for(
            f"a warning of {names}",
            lambda: [w["text"].rsplit(": ", 1)[1] for w in warnings(first, "files-edited")] == expected,
            15,
        )

    assert not warnings(first, "files-edited"), "the files with which a host joins are no edit"
    write(second, "etc/deep/main.conf", "host=2\nversion=2\n")
    write(second, "etc/added.conf", "new\n")
    wait_named("added.conf", "deep/main.conf")
    write(first, "etc/deep/main.conf", "host=1\nversion=2\n")
    wait_named("added.conf")
    assert first.cli("alarm ack", "--reason", "not needed").returncode == 0
    wait_named()
    write(second, "etc/deep/main.conf", "host=two\nversion=2\n")
    time.sleep(2)  # its own line is no new edit
    assert not warnings(first, "files-edited")

    second.terminate()
    write(second, "etc/added.conf", "newer\n")
    start_follower(second)
    wait_named("added.conf")
    wait_ready(second)
    switch_to(second)
    [alarm] = wait_for("the alarm", lambda: alarms(first, "files-kept"), 5)
    assert alarm.endswith("etc/added.conf") and not (second.root / "etc/added.conf").exists()
    wait_named()


@pytest.mark.slice
def test_correction_wins_after_a_crash_that_followed_a_good_check(group):
    """The first host has seen the other start as a good one, before that crashed."""
    first, _ = members = start_service(group)
    write_and_store(first, "etc/app.conf", "late-typo")
    restart_until_all_failed(members)
    time.sleep(2)  # it reads the database once a second
    correct(first)
    assert "changed on this follower" not in first.log_text(), "it has only waited for its back-off"
    assert (read(first, "etc/app.conf"), read(first, "var/state")) == ("better", "stopped\n")


@pytest.mark.slice
def test_edit_after_a_clean_handover_is_no_correction(group):
    first, second = start_service(group)
    write(second, "broken", "")
    first.terminate()
    wait_for("the failed start", lambda: warnings(second, "start-failed"), 10)
    write(first, "var/cache", "last week")
    before = len(first.starts())
    first.start()
    wait_for("the next start", lambda: len(first.starts()) > before, 20)
    assert read(first, "var/cache") == "sound"
    wait_for("the alarm", lambda: any("var/cache" in text for text in alarms(first, "files-kept")), 10)
