"""Members of an earlier release and of this version share a schema. Each leads in turn, whichever version
created the schema."""

import re
import signal
import subprocess
import time

import pytest

from database.lease_forms import claim, form_of
from database.sql_leases import APP_SCHEMA
from database.sql_session import NO_REFERENCED_ROW, Session
from faults import write_stall
from members import released as releases
from members.member_steps import start_follower, start_leader
from members.mixed_versions import TTL_S, install_tree, run_init, run_verb
from members.sidecars import wait_for

pytestmark = pytest.mark.ci

CONSTRAINT_ERROR = "error=4025"
without_pulses = releases.each(releases.WITHOUT_PULSES)
without_restart = releases.each(releases.WITHOUT_RESTART)


def hand_over_and_back(group, rounds=1):
    """Each member hands over to the other. A controller must run each time."""
    for _ in range(2 * rounds):
        leader = group.wait_leader(30)
        other = next(m for m in group.members if m is not leader)
        wait_for(
            "the end of the follower's back-off",
            lambda: (
                other.role() == "follower"
                and leader.node.query(
                    "SELECT priority > 0 FROM galera_lease.member WHERE lease = %s AND name = %s",
                    (group.lease, other.name),
                )
                == ((1,),)
            ),
            30,
        )
        run_verb(other, "switchover", "--to", other.name, "--reason", "its turn")
        assert group.wait_leader(30, other_than=leader) is other
        wait_for("its controller", lambda: [key[0] for key in group.observer.watched] == [other.name], 10)


def is_marked(group):
    sql = "SELECT mark IS NOT NULL FROM galera_lease.lease WHERE name = %s"
    return group.lab.nodes[0].query(sql, (group.lease,)) == ((1,),)


def wait_marked(group):
    wait_for("the mark", lambda: is_marked(group), 3 * TTL_S)


def assert_stays_unmarked(group):
    """Checks for longer than a leader needs for a survey and a renewal."""
    end = time.monotonic() + 1.5 * TTL_S
    while time.monotonic() < end:
        assert not is_marked(group)
        time.sleep(0.2)


def assert_mark_suits(group, release):
    """The row is marked only if a member of RELEASE can take it."""
    if release in releases.WITHOUT_PULSES:
        assert_stays_unmarked(group)
    else:
        wait_marked(group)


def wait_check_passes(member, warning=None):
    """Returns the output of check, once it passes. A member that has handed over backs off for a while.
    With WARNING, check must end with exit code 1, and name that warning first."""

    def passed():
        done = subprocess.run(
            [member.binary, "check", "--config", member.config], stdout=subprocess.PIPE, text=True, timeout=60
        )
        print(done.stdout)
        if warning:
            return done.returncode == 1 and warning in done.stdout.splitlines()[0] and done.stdout
        return done.returncode == 0 and done.stdout

    return wait_for("a check that passes", passed, 30)


@pytest.fixture
def members_with_marked_row(group, mixed_members):
    """The new member leads alone on the new schema."""
    _, new = mixed_members
    run_init(new)
    start_leader(new)
    wait_marked(group)
    return mixed_members


@pytest.mark.slice
@without_restart
def test_released_leader_refuses_restart(group, mixed_members):
    """Its controller runs on, and later requests still work. A released leader reads 16 requests at most."""
    old, new = mixed_members
    run_init(new)
    start_leader(old)
    start_follower(new)
    for _ in range(16):
        run_verb(new, "restart", "--no-wait")
    done = subprocess.run([new.binary, "restart", "--config", new.config], capture_output=True, text=True)
    assert done.returncode == 1 and "too old for a restart. Nothing was stopped" in done.stdout, done
    assert "too old for a restart" in run_verb(new, "history")
    assert "asked: restart" in run_verb(old, "history")
    assert group.leader() is old and len(group.observer.spans()) == 1
    hand_over_and_back(group)


@without_restart
def test_restart_on_released_schema_asks_for_init(group, mixed_members):
    old, new = mixed_members
    run_init(old)
    start_leader(new)
    done = subprocess.run([new.binary, "restart", "--config", new.config], capture_output=True, text=True)
    assert done.returncode == 1 and "galera-lease init" in done.stderr, done
    run_init(new)
    assert "m2 leads again with epoch 2" in run_verb(new, "restart")


@releases.each()
def test_lease_survives_rolling_upgrade(group, release, mixed_members, released_tree, current_tree):
    """The schema is upgraded under a released leader. The last member follows later."""
    old, new = mixed_members
    install_tree(new, released_tree)
    run_init(old)
    start_leader(old)
    start_follower(new)
    hand_over_and_back(group)
    install_tree(new, current_tree)
    new.start()
    hand_over_and_back(group)
    if release in releases.WITHOUT_PULSES:
        warning = "event=schema .*run galera-lease init .* once"
        wait_for("its warning", lambda: re.search(warning, new.log_text()), 10)
    report = wait_check_passes(new, "break backups" if release in releases.BREAK_DUMPS else None)
    outdated = re.search("WARN  schema: .* from an earlier version", report)
    assert bool(outdated) == release.has_older_schema()
    starts = len(group.observer.spans())
    changes = run_init(new)
    assert changes.startswith("schema: ") == release.has_older_schema()
    assert "schema: replaced PROCEDURE release_stopped\n" in changes or release not in releases.WITHOUT_PULSES
    assert run_init(new).startswith("lease ")  # nothing is left to repair
    assert form_of(new.node) == release.form
    assert_mark_suits(group, release)
    assert group.leader() is old and len(group.observer.spans()) == starts
    hand_over_and_back(group)
    logged = len(old.log_text())
    install_tree(old, current_tree)
    old.start()
    wait_marked(group)
    hand_over_and_back(group)
    assert "event=schema " not in old.log_text()[logged:]


@pytest.mark.slice
@without_pulses
def test_init_enables_pulses_under_running_sidecars(group, lab, mixed_members, current_tree):
    old, new = mixed_members
    run_init(old)
    install_tree(old, current_tree)
    start_leader(new)
    start_follower(old)
    run_init(new)
    wait_marked(group)
    with write_stall.Ddl(lab, 1.5 * TTL_S):
        pass
    wait_for("the end of the stall", lambda: "event=stall-ended" in new.log_text(), 10)
    assert group.leader() is new and len(group.observer.spans()) == 1
    new.kill()
    group.wait_leader(3 * TTL_S)  # the follower can now take a marked row


@releases.each()
def test_old_version_works_on_new_schema(group, lab, release, mixed_members):
    """One host was forgotten at the upgrade. Its verbs work, and it takes over from a dead new leader."""
    old, new = mixed_members
    run_init(new)
    code = "SELECT * FROM galera_lease.schema_code ORDER BY object"
    before = lab.nodes[0].causal(code)
    run_init(old)
    assert lab.nodes[0].causal(code) == before and run_init(new).startswith("lease ")
    assert form_of(new.node) == release.form
    start_leader(new)
    start_follower(old)
    hand_over_and_back(group)
    assert_mark_suits(group, release)
    wait_check_passes(old)
    assert re.search(rf"(?m)^l .* {new.name} ", run_verb(old, "list"))
    new.kill()
    assert group.wait_leader(3 * TTL_S) is old


@pytest.mark.slice
@without_pulses
def test_row_stays_unmarked_until_new_init(group, mixed_members):
    """It has no pulse table until the new init runs."""
    old, new = mixed_members
    config = new.config.read_text()
    new.config.write_text(config.replace(f'name = "{group.lease}"', 'name = "another"'))
    run_init(new)
    new.config.write_text(config)
    run_init(old)
    start_leader(new)
    assert_stays_unmarked(group)
    run_init(new)
    wait_marked(group)
    assert len(group.observer.spans()) == 1


@pytest.mark.slice
@without_pulses
def test_old_version_takes_marked_row_only_after_release(group, members_with_marked_row):
    old, new = members_with_marked_row
    new.kill()
    old.start()
    wait_for("its claim", lambda: CONSTRAINT_ERROR in old.log_text() or old.starts(), 3 * TTL_S)
    assert is_marked(group) and not old.starts()
    run_verb(old, "release", "--i-stopped-it", "--reason", "its sidecar is dead")
    assert group.wait_leader(3 * TTL_S) is old and not is_marked(group)


@pytest.mark.slice
@without_pulses
def test_leader_stays_when_old_member_joins_in_stall(group, lab, release, members_with_marked_row):
    """The first release claims. The later one does not compete, because its causal reads hang."""
    old, new = members_with_marked_row
    with write_stall.Ddl(lab, 2.5 * TTL_S):
        old.start()
    assert "to=acquiring" in old.log_text() or release is not releases.FIRST
    wait_for("no mark", lambda: not is_marked(group), 3 * TTL_S)
    assert group.leader() is new and len(group.observer.spans()) == 1
    assert new.terminate() == 0 and group.wait_leader(3 * TTL_S) is old


@pytest.mark.slice
@without_pulses
def test_downgraded_follower_unmarks_row(group, members_with_marked_row, released_tree, current_tree):
    """Its row in the member table still has the pulses_at of the new build."""
    old, _ = members_with_marked_row
    install_tree(old, current_tree)
    start_follower(old)
    hand_over_and_back(group)
    wait_marked(group)
    install_tree(old, released_tree)
    old.start()
    wait_for("no mark", lambda: not is_marked(group), 3 * TTL_S)
    hand_over_and_back(group)


@pytest.mark.slice
@without_pulses
def test_stall_timeout_zero_allows_downgrade(group, members_with_marked_row, released_tree):
    """The leader dies without a release. Then the released build starts on its state files."""
    old, new = members_with_marked_row
    config = new.config.read_text()
    new.config.write_text(config + "stall_timeout = 0;\n")
    new.signal(signal.SIGHUP)
    wait_for("no mark", lambda: not is_marked(group), TTL_S)
    new.kill()
    start_leader(old)
    new.config.write_text(config)
    install_tree(new, released_tree)
    new.start()
    hand_over_and_back(group)
    assert CONSTRAINT_ERROR not in old.log_text() + new.log_text()


def test_protected_table_survives_upgrade(group, mixed_members):
    """Its triggers stay, and so does the controller's connection."""
    old, new = mixed_members
    run_init(old)
    root, update = Session(new.node), "UPDATE app.job SET v = v + 1"
    assert claim(root, group.lease, 1, "m2") == ()
    assert (
        root(
            *APP_SCHEMA,
            "CREATE OR REPLACE TABLE app.job (id INT PRIMARY KEY, v INT)",
            "INSERT INTO app.job SELECT seq, 0 FROM app.seq_1_to_100",
            f"CALL galera_lease.allow_writer('cmon_m2', '{group.lease}', 'm2')",
            f"CALL galera_lease.protect_table('app', 'job', '{group.lease}')",
        )
        == ()
    )
    controller = Session(new.node, "cmon_m2")
    assert controller(update) == ()
    run_init(new)
    assert controller(update) == () and root("SELECT COUNT(*) FROM galera_lease.guard_receipt") == ((1,),)
    assert claim(root, group.lease, 2, "m1") == () and controller(update) == NO_REFERENCED_ROW
    assert root("CALL galera_lease.unprotect_table('app', 'job')") == ()
