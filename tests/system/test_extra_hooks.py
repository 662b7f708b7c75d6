"""R9: the operator's own scripts run before each start, and after each stop or fence."""

import re
import signal

import pytest

from database.lease_row import wait_renewals
from members.member_steps import published_priority, reload, write_script
from members.sidecars import wait_for
from members.stall_steps import start_members


def write_scripts(member):
    """Each logs its call, and how many controllers run. It fails while the file NAME.HOOK exists."""
    directory = member.dir / "extra"
    directory.mkdir()
    for name in "ab":
        write_script(
            directory / name,
            f"running=$(pgrep -cf '[t]icker {member.group.dir}/')\n"
            f'echo "{member.name} {name} $GALERA_LEASE_HOOK $running" >>{member.group.dir}/calls\n'
            f'[ ! -e "{member.dir}/{name}.$GALERA_LEASE_HOOK" ]\n',
        )
    return str(directory)


def calls(group):
    return (group.dir / "calls").read_text().splitlines()


@pytest.fixture
def pair(group):
    for index in (1, 2):
        member = group.add(index)
        member.options["extra_hooks"] = write_scripts(member)
    start_members(group)
    assert calls(group)[:4] == ["m1 b demote 0", "m1 a demote 0", "m1 a promote 0", "m1 b promote 0"]
    (group.dir / "calls").write_text("")
    wait_for("a successor", lambda: published_priority(group.members[1])[0], 5)
    return group.members


def test_scripts_surround_the_controller(pair, group):
    first, second = pair
    assert first.cli("switchover", "--to", "m2").returncode == 0
    assert calls(group) == ["m1 b demote 0", "m1 a demote 0", "m2 a promote 0", "m2 b promote 0"]
    second.kill()
    wait_for("the fence", lambda: len(calls(group)) >= 6, 5)
    assert calls(group)[4:6] == ["m2 b fence 0", "m2 a fence 0"]


def test_lease_stays_until_the_scripts_succeed(pair, group):
    first, second = pair
    for hook in ("demote", "fence"):
        (first.dir / f"b.{hook}").touch()
    assert first.cli("step-down", "--no-wait").returncode == 0
    wait_for("three fences", lambda: calls(group).count("m1 a fence 0") >= 3, 5)
    assert second.starts() == [] and "An extra hook has failed" in first.log_text()
    assert re.search(r" epoch=[1-9]\d* attempt=\d+ extra_hooks=", first.log_text())
    (first.dir / "b.fence").unlink()
    assert group.wait_leader(10, other_than=first) is second


@pytest.mark.ci
def test_failed_script_starts_nothing_and_is_undone(pair, group):
    first, second = pair
    (second.dir / "b.promote").touch()
    first.cli("switchover", "--to", "m2")
    wait_for("the next start", lambda: len(first.starts()) == 2, 10)
    assert second.starts() == []
    assert calls(group)[2:6] == ["m2 a promote 0", "m2 b promote 0", "m2 b demote 0", "m2 a demote 0"]
    (second.dir / "extra/a").chmod(0o644)
    wait_for("the start check", lambda: "extra/a" in published_priority(second)[1], 5)


@pytest.mark.ci
def test_scripts_wait_for_a_failed_demote(group):
    member = group.add(1)
    member.options["extra_hooks"] = write_scripts(member)
    member.hook["demote"] = write_script(member.dir / "demote", "exit 1\n")
    start_members(group)
    assert member.terminate() == 0
    assert calls(group)[-3:] == ["m1 b promote 0", "m1 b fence 0", "m1 a fence 0"]


@pytest.mark.ci
def test_reload_adds_and_removes_the_scripts(group):
    first, second = group.add(1), group.add(2)
    start_members(group)
    for member in (first, second):
        reload(member, extra_hooks=write_scripts(member))
    wait_renewals(group)
    assert not (group.dir / "calls").exists() and len(first.starts()) == 1
    reload(first, extra_hooks="")
    assert first.status()["reload"]["waits_for_restart"] == ["extra_hooks"]
    for hook in ("demote", "fence"):
        (first.dir / f"a.{hook}").touch()
    first.signal(signal.SIGTERM)
    wait_for("a failed fence", lambda: "An extra hook has failed" in first.log_text(), 5)
    first.signal(signal.SIGHUP)
    assert group.wait_leader(10, other_than=first) is second
    assert calls(group)[-2:] == ["m2 a promote 0", "m2 b promote 0"]


@pytest.mark.ci
def test_emptied_directory_blocks_no_handover(pair, group):
    first, second = pair
    for script in group.dir.glob("m?/extra/*"):
        script.unlink()
    assert first.cli("switchover", "--to", "m2", "--timeout", "10s").returncode == 0
    assert group.wait_leader(5) is second
    second.kill()
    wait_for(
        "the end of the fence", lambda: re.search("(?s)event=fence .*event=stopped", second.log_text()), 5
    )


@pytest.mark.ci
def test_scripts_do_not_run_while_the_check_says_running(group):
    member = group.add(1)
    member.options["extra_hooks"] = write_scripts(member)
    stuck = member.dir / "stuck"
    member.hook["check"] = write_script(
        member.dir / "check", f"[ -e {stuck} ] || exec {member.hook['check']}\n"
    )
    start_members(group)
    stuck.touch()
    member.kill()
    wait_for("a failed fence", lambda: "event=fence-unconfirmed" in member.log_text(), 5)
    before = calls(group)
    stuck.unlink()
    assert before[-1] == "m1 b promote 0"
    wait_for("the scripts", lambda: calls(group)[-1] == "m1 a fence 0", 5)
