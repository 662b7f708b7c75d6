"""Proves that each fault test can fail: with a named sabotage it must fail, and for the expected reason.

Each row is an unchanged test of this suite, with sabotaged sidecars. The test's failure message, or else the
observer's, must contain the row's text. A test that fails for another reason has not noticed the sabotage."""

import inspect
import os
import re
import signal
import subprocess
import sys
import time

import pytest

import test_cluster
import test_disk
import test_eligibility
import test_endpoints
import test_faults
import test_history
import test_hold
import test_manual_edits
import test_roles
import test_sidecar
from faults import disks, sabotage
from faults.mutant import Mutants, load_mutants
from members import sidecars
from members.sidecars import wait_for
from observers.expected_events import FAULT_MODULES

OVERLAP = "overlap of"
NOT_STOPPED = "the controller's end"
NO_LEADER = "a leader: not within"
LEADER_CHANGED = "is <members.sidecars.Sidecar"


def row(test, how, expected, /, **parameters):
    """HOW is a sabotage, the name of a mutant, or "restarted MUTANT" for a mutant from the second start on.
    EXPECTED must occur in the failure. PARAMETERS are those of the test."""
    parts = [
        test.__name__.removeprefix("test_"),
        *(getattr(value, "__name__", str(value)) for value in (*parameters.values(), how)),
    ]
    return pytest.param(
        test,
        how,
        expected,
        parameters,
        id="-".join(parts).replace(" ", "_"),
    )


# Tests that a mutant in tests/mutants names as its driver are proven there, and are not repeated here.
ROWS = [
    row(test_sidecar.test_simultaneous_start_elects_one_leader, "r4-no-watch", "a second controller"),
    row(
        test_sidecar.test_follower_restart_does_not_affect_leader,
        "restarted r4-no-watch",
        "a follower: not within",
    ),
    row(test_sidecar.test_killed_sidecar_is_fenced_and_resumes, sabotage.guardian_never_fences, NOT_STOPPED),
    row(test_sidecar.test_lease_fails_over_when_sidecar_stays_dead, sabotage.stop_does_nothing, OVERLAP),
    row(
        test_sidecar.test_lease_fails_over_when_sidecar_stays_dead,
        sabotage.guardian_never_fences,
        OVERLAP,
    ),
    row(test_sidecar.test_lease_fails_over_when_sidecar_freezes, sabotage.guardian_never_fences, OVERLAP),
    row(test_sidecar.test_killed_guardian_is_restarted, sabotage.guardian_starts_once, LEADER_CHANGED),
    row(test_sidecar.test_leader_steps_down_after_guardian_deaths, sabotage.only_the_first_leads, NO_LEADER),
    row(
        test_sidecar.test_dead_controller_is_restarted_then_released,
        sabotage.check_reports_expected_state,
        "a controller",
    ),
    row(test_sidecar.test_rogue_controller_is_stopped, sabotage.check_reports_expected_state, "the alarm"),
    row(
        test_sidecar.test_controller_ignoring_sigterm_is_killed,
        sabotage.stop_does_nothing,
        "expected 1, got 0",
    ),
    row(
        test_sidecar.test_controller_is_killed_without_cgroups,
        sabotage.stop_does_nothing,
        "expected 1, got 0",
    ),
    row(test_sidecar.test_hung_demote_is_fenced_before_release, sabotage.fence_does_nothing, OVERLAP),
    row(
        test_sidecar.test_another_member_leads_after_failed_promote,
        sabotage.only_the_first_leads,
        NO_LEADER,
        how="exit 1",
    ),
    row(
        test_sidecar.test_another_member_leads_after_failed_promote,
        sabotage.long_promote_budget,
        "the failed start",
        how="sleep 600",
    ),
    row(test_sidecar.test_sigterm_releases_lease, sabotage.only_the_first_leads, NO_LEADER),
    row(test_sidecar.test_twenty_step_downs_all_hand_over, sabotage.only_the_first_leads, NO_LEADER),
    row(test_cluster.test_leader_stays_when_its_node_is_killed, sabotage.own_node_only, LEADER_CHANGED),
    row(
        test_cluster.test_leader_stays_when_another_node_is_killed, sabotage.another_node_only, LEADER_CHANGED
    ),
    row(test_cluster.test_lease_fails_over_when_leader_is_cut_off, sabotage.stop_does_nothing, OVERLAP),
    row(test_cluster.test_lease_recovers_after_cluster_restart, sabotage.stop_does_nothing, NOT_STOPPED),
    row(test_faults.test_controller_stops_without_quorum, sabotage.stop_does_nothing, NOT_STOPPED),
    row(test_faults.test_leader_stays_when_commit_outcome_is_unknown, sabotage.own_node_only, LEADER_CHANGED),
    row(test_faults.test_flow_control_stops_leader_without_pulses, sabotage.stop_does_nothing, NOT_STOPPED),
    row(test_faults.test_long_ddl_stops_leader_without_pulses, sabotage.stop_does_nothing, NOT_STOPPED),
    row(
        test_manual_edits.test_controller_stops_when_schema_is_dropped,
        sabotage.stop_does_nothing,
        NOT_STOPPED,
    ),
    row(
        test_manual_edits.test_controller_stops_on_unknown_schema_version,
        sabotage.stop_does_nothing,
        NOT_STOPPED,
    ),
    row(test_faults.test_sidecar_waits_for_quorum_at_start, sabotage.no_member_leads, NO_LEADER),
    *[
        row(
            test_manual_edits.test_follower_takes_over_after_manual_edit,
            sabotage.guardian_never_fences,
            OVERLAP,
            what=what,
        )
        for what in test_manual_edits.EDITS
    ],
    row(
        test_disk.test_invalid_state_file_is_not_resumed,
        sabotage.stop_does_nothing,
        NOT_STOPPED,
        damage=test_disk.truncate,
        message="damaged",
    ),
    row(
        test_disk.test_invalid_state_file_is_not_resumed,
        "r7-resume-in-another-boot",
        "a follower: not within",
        damage=disks.change_boot_id,
        message="event=state",
    ),
    row(
        test_disk.test_release_waits_for_writable_state_dir,
        sabotage.separate_state_dir,
        "before its deadline was erased",
        damage=disks.fill_disk,
    ),
    row(test_disk.test_sidecar_exits_if_state_dir_is_read_only, sabotage.sidecar_hangs, "timed out"),
    *[
        row(
            test_roles.test_sigterm_ends_sidecar_in_every_role,
            sabotage.only_the_first_leads,
            "the other to lead",
            role=role,
        )
        for role in ("boot", "acquiring", "promoting", "leader", "demoting", "fenced")
    ],
    *[
        row(
            test_roles.test_lease_recovers_from_kill_in_every_role,
            sabotage.starts_once,
            "two members at rest",
            role=role,
            after_ttl=False,
        )
        for role in ("boot", "follower", "acquiring", "promoting", "demoting")
    ],
    *[
        row(
            test_roles.test_lease_recovers_from_kill_in_every_role,
            sabotage.guardian_never_fences,
            OVERLAP,
            role=role,
            after_ttl=True,
        )
        for role in ("leader", "fenced")
    ],
    row(
        test_roles.test_first_thawed_process_stops_controller,
        sabotage.stop_does_nothing,
        "its end",
        first="guardian",
    ),
    row(test_roles.test_leader_survives_short_freeze, sabotage.short_ttl, LEADER_CHANGED),
    *[
        row(
            test_endpoints.test_leader_switches_away_from_faulty_endpoint,
            sabotage.first_endpoint_only,
            "another endpoint",
            mode=mode,
        )
        for mode in ("silent", "garbage", "reset")
    ],
    *[
        row(
            test_endpoints.test_follower_takes_over_despite_faulty_endpoint,
            sabotage.first_endpoint_only,
            "a follower",
            mode=mode,
        )
        for mode in ("silent", "garbage", "reset")
    ],
    row(
        test_endpoints.test_leader_stays_when_its_node_refuses_writes,
        sabotage.own_node_only,
        "another endpoint",
        name="read_only",
        bad=1,
        error=1290,
    ),
    row(
        test_endpoints.test_leader_stays_when_its_node_refuses_writes,
        sabotage.own_node_only,
        "another endpoint",
        name="wsrep_reject_queries",
        bad="ALL",
        error=1047,
    ),
    row(
        test_endpoints.test_member_skips_endpoint_at_max_connections, sabotage.first_endpoint_only, NO_LEADER
    ),
    row(test_endpoints.test_leader_stays_at_max_connections, sabotage.own_node_only, "another endpoint"),
    row(
        test_endpoints.test_leader_stays_through_password_rotation,
        sabotage.keeps_old_password,
        LEADER_CHANGED,
    ),
    row(
        test_endpoints.test_member_follows_if_password_is_wrong_at_start,
        sabotage.uses_new_password,
        "the logged error",
    ),
    row(
        test_endpoints.test_leader_stops_until_password_is_fixed, sabotage.stop_does_nothing, "no controller"
    ),
    row(test_history.test_lowered_epoch_raises_lasting_alarm, sabotage.stop_does_nothing, NOT_STOPPED),
    row(test_history.test_controller_stops_when_row_is_deleted, sabotage.stop_does_nothing, NOT_STOPPED),
    row(
        test_disk.test_promotion_waits_for_space_in_state_dir,
        "r11-a-full-state-dir-does-not-count",
        "is full",
    ),
    row(
        test_disk.test_promotion_waits_until_epoch_is_saved,
        "r8-promote-before-epoch-is-on-disk",
        "before its epoch was saved",
    ),
    row(test_history.test_edited_counter_counts_as_twin, "r2-clone-counts-as-ours", NOT_STOPPED),
    row(
        test_sidecar.test_step_down_reports_lost_lease,
        "r2-another-nonce-is-waited-out",
        "event=lost",
    ),
    row(
        test_hold.test_hold_survives_sidecar_restart, "r12-a-hold-ends-with-its-sidecar", "the hold has ended"
    ),
    row(test_hold.test_newcomer_with_duplicate_name_exits, "r10-newer-duplicate-keeps-running", "timed out"),
    row(
        test_hold.test_lease_is_released_after_host_reset_in_hold,
        "r7-a-reset-during-a-hold-is-waited-out",
        NO_LEADER,
    ),
    row(test_hold.test_cloned_disk_does_not_release_held_lease, "r7-machine-id-is-ignored", OVERLAP),
    row(
        test_eligibility.test_two_members_hand_over_without_delay,
        sabotage.only_the_first_leads,
        "a follower that may lead",
    ),
    row(test_sidecar.test_check_exit_1_does_not_confirm_stop, "term-waits-for-failing-check", "timed out"),
    row(
        test_sidecar.test_guardian_exits_on_sigterm_if_check_fails,
        sabotage.check_hangs_on_error,
        "The guardian ends",
    ),
]

# Fault tests that need no sabotage: they test verbs, the history, recovery or availability, and not safety.
WITHOUT_SABOTAGE = {
    "test_election_waits_for_controller_endpoint",
    "test_ending_leader_waits_for_the_events_of_its_handover",
    "test_follower_does_not_wait_for_silent_endpoint",
    "test_follower_fails_back_only_with_a_renewal",
    "test_history_is_flushed_at_exit_after_outage",
    "test_history_is_pruned_after_history_days",
    "test_history_records_step_down",
    "test_hold_resumes_after_shutdown_without_database",
    "test_hold_survives_cluster_outage",
    "test_hung_fence_script_does_not_block_others",
    "test_leader_fails_back_to_first_endpoint",
    "test_member_is_not_elected_without_controller_endpoint",
    "test_old_leader_returns_when_successor_fails",
    "test_own_old_heartbeats_are_not_a_duplicate",
    "test_ps_shows_each_child_by_a_name",
    "test_release_frees_lease_of_dead_host",
    "test_request_gets_outcome_after_claim_timeout",
    "test_status_gives_the_wait_after_a_restored_hold",
    "test_switchover_to_dead_member_is_refused",
    "test_unconfirmed_hold_is_refused",
    "test_unhold_on_full_disk_blocks_no_later_request",
    "test_verbs_write_through_writable_endpoint",
}


@pytest.fixture(scope="session")
def mutants():
    cache = Mutants()
    yield cache
    cache.clean()


def make_sabotage(how, mutants):
    if callable(how):
        return how
    binary = mutants.binary(how.removeprefix("restarted "))

    def sabotage_member(member):
        if member.process or not how.startswith("restarted "):
            member.binary = binary

    return sabotage_member


@pytest.mark.slice
@pytest.mark.parametrize("test, how, expected, parameters", ROWS)
def test_fails_under_sabotage(request, group, mutants, monkeypatch, test, how, expected, parameters):
    monkeypatch.setattr(sidecars, "timeout_factor", 1)
    group.sabotaged = True
    group.sabotage = make_sabotage(how, mutants)
    message = ""
    values = {
        name: parameters[name] if name in parameters else request.getfixturevalue(name)
        for name in inspect.signature(test).parameters
    }
    try:
        test(**values)
    except (AssertionError, TimeoutError, ValueError, subprocess.TimeoutExpired) as failure:
        message = f"{type(failure).__name__}: {failure}"
    finally:
        violations = group.observer.violations()
        for member in group.members:
            if member.process and member.process.poll() is None:
                member.signal(signal.SIGCONT)
                member.kill()
        group.kill_leftovers()
    message = " ".join([message, *violations])
    request.node.user_properties.append(("message", message))
    assert message.strip(), "the test has passed despite the sabotage"
    assert expected in message


def marker_names(test):
    return [marker.name for marker in getattr(test, "pytestmark", ())]


def test_every_fault_has_a_sabotage():
    faults = {
        name
        for module in FAULT_MODULES
        for name, test in vars(sys.modules[module]).items()
        if name.startswith("test_") and "expect_events" in marker_names(test)
    }
    drivers = "".join(path.read_text() for path in (sidecars.ROOT / "tests/mutants").glob("*.txt"))
    sabotaged = {case.values[0].__name__ for case in ROWS}
    sabotaged.update(re.findall(r"^Driver: system .*::(test_\w+)", drivers, re.M))
    assert faults - sabotaged == WITHOUT_SABOTAGE


def test_every_named_mutant_exists():
    named = {how.removeprefix("restarted ") for case in ROWS if isinstance(how := case.values[1], str)}
    assert named - load_mutants().keys() == set()


@pytest.mark.ci
def test_freeze_without_sabotage_has_no_overlap(group):
    """The control: without a sabotage, a freeze causes no overlap."""
    for index in (1, 2):
        group.add(index)
    group.init().start()
    leader = group.wait_leader(10)
    leader.signal(signal.SIGSTOP)
    group.wait_leader(20, other_than=leader)
    time.sleep(0.5)
    assert [p for p in group.observer.violations() if p.startswith("overlap")] == []
    os.kill(leader.process.pid, signal.SIGCONT)
    wait_for("the old leader to follow", lambda: leader.role() == "follower", 10)
