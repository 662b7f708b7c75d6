"""One call of each routine, by who may make it. Each is meant for the state that ROWS gives a lease."""

from typing import NamedTuple

# {lease} is a literal. The ids of the requests begin with {id}.
ROWS = (
    "INSERT INTO lease SET name = {lease}, epoch = 7, counter = 1, nonce = 'n', claimed_epoch = 7, "
    "claimed_nonce = 'n', holder = 'm1', ttl_ms = 6000, state = 'held', sync = 1, renewed_at = '2020-01-01'",
    "INSERT INTO epoch VALUES ({lease}, 7)",
    "INSERT INTO member (lease, name, incarnation, heartbeat, epoch_seen, seen_at, role, clock_offset_ms) "
    "VALUES ({lease}, 'm1', 'r', 1, 7, UTC_TIMESTAMP(), 'leader', 0), "
    "({lease}, 'm2', 'r', 1, 7, UTC_TIMESTAMP(), 'follower', 0), "
    "({lease}, 'm3', 'r', 1, 7, NOW(), 'ended', 0)",
    "INSERT INTO member (lease, name, incarnation, heartbeat, epoch_seen, seen_at, role, version) "
    "VALUES ({lease}, 'c1', 'r', 1, 7, '2000-01-01', 'ended', 'run --')",
    "INSERT INTO drain VALUES ({lease}, 'm3', NOW(), 'x', 'x')",
    "INSERT INTO run SET lease = {lease}, job = 'old', epoch = 1, number = 1, member = 'm1', "
    "started_at = '2000-01-01', outcome = 'good'",
    "INSERT INTO member_detail (lease, member, sidecar) VALUES ({lease}, 'm1', '')",
    "INSERT INTO request (id, lease, action, epoch, who, asked_at, claimed_by, outcome, origin, drill_id) "
    "VALUES ({id}1, {lease}, 'hold', 7, 'x', UTC_TIMESTAMP(), '', '', 'operator', 0), "
    "({id}2, {lease}, 'hold', 7, 'x', UTC_TIMESTAMP(), 'm1', '', 'operator', 0), "
    "({id}3, {lease}, 'switchover', 6, 'x', '2000-01-01', 'm2', 'done', 'drill', 5)",
    "INSERT INTO event (lease, epoch, member, what, reason, at, alarm) "
    "VALUES ({lease}, 6, 'm2', 'leading', 'free', '2000-01-01', 0), "
    "({lease}, 7, 'm1', 'acquired', 'expired', NOW(), 0), ({lease}, 7, 'm1', 'rogue', '', NOW(), 1)",
    "INSERT INTO timer SET lease = {lease}, name = 't', job = '', outcome = 'none', covered_until = NOW(), "
    "epoch = 7",
    "INSERT INTO file_head (lease, token, sealed, snapshot) VALUES ({lease}, 1, 'x', 1)",
    "INSERT INTO file_snapshot VALUES ({lease}, 1, 7, 'm1', NOW(), 1, 1, 0, 'x')",
)
STOPPED = "stopped_at = NOW(), state = 'free', nonce = ''"
CLAIM = "7, 1, 'n', 8, 'o', 'm2', 6000, 'held', '', FALSE, 0, 0, NULL, TRUE"


class Call(NamedTuple):
    arguments: str = ""
    state: str = "ttl_ms = ttl_ms"  # what the call needs in the lease row
    writes: bool = True  # it changes a table, or a pulse


def reads(arguments=""):
    return Call(arguments, writes=False)


# Entries for operators, and for the sidecars of the lease.
FOR_OPERATORS = {
    "step_down": Call("{lease}, ''"),
    "switchover": Call("{lease}, 'm2', ''"),
    "restart": Call("{lease}, ''"),
    "hold": Call("{lease}, 60, 'x'"),
    "unhold": Call("{lease}"),
    "pause_timers": Call("{lease}"),
    "alarm_ack": Call("{lease}, 'x'"),
    "forget_member": Call("{lease}, 'm3', ''"),
    "release_stopped": Call("{lease}, 7, 'x'"),
    "stop": Call("{lease}, 'x'"),
    "start": Call("{lease}", STOPPED),
    "start_with_hold": Call("{lease}, 60, 'x'", STOPPED),
    "drain": Call("{lease}, 'm2', 'x'"),
    "undrain": Call("{lease}, 'm3'"),
    "files_off": Call("{lease}, 'x'"),
    "drill_switchover": Call("{lease}, 'm2', 5"),
    "drill_force_stop": Call("{lease}, 'm1', 5"),
    "drill_record_fence": Call("{lease}, 'm1', 1"),
    "drill_progress": Call("{lease}, 5, 7, 9"),
}
# Entries only for the sidecars of the lease.
FOR_SIDECARS = {
    "write_lease": Call("{lease}, " + CLAIM),
    "renew_lease": Call("{lease}, 7, 1, 'n', 'm1', 6000, 'held', '', FALSE, 0, 0, NULL, TRUE, NULL"),
    "pulse": Call("{lease}, 'n'", "mark = nonce"),
    "write_heartbeat": Call("{lease}, 'm1', 'r', 'r', TRUE, 0, 0, 2, 7, 100, 0, 0" + ", ''" * 7),
    "write_member_detail": Call(
        "{lease}, 'm2', '', 0, 0, '', '', '', '', '', 0, 0, '', '', '', '', '', '', '', '', '', 0, 0, "
        "'', '', NULL, 'never', 0, NULL, '', '', FALSE"
    ),
    "add_event": Call("{lease}, 7, 'm1', 'x', '', NOW(), FALSE, 'r', 1, 0, NULL, '', ''"),
    "claim_request": Call("{lease}, 11, 'm1'"),
    "finish_request": Call("{lease}, 12, 'm1', 'done'"),
    "abandon_requests": Call("{lease}, '12', 'm1', 'unknown'"),
    "write_timer": Call("{lease}, 't', '', 'ended', NULL, NULL, NOW(), NULL, 7, NULL, NOW()"),
    "write_run": Call("{lease}, 'j', 7, 0, 'm1', NOW(), 1, 'good', 0, ''"),
    "write_key": Call("{lease}, 'k', 0, 'r', 'm1', 7, NULL, 'taken', NULL"),
    "prune_members": Call("{lease}"),
    "delete_timer": Call("{lease}, 't'"),
    "prune_requests": Call("{lease}, 1"),
    "prune_history": Call("{lease}, 1"),
    "failback": Call("{lease}, 'm2'"),
    "retire": Call("{lease}, 'm1'"),
    "revive": Call("{lease}, NULL", "retired_at = NOW(), retired_by = 'm1'"),
    "files_write": Call("{lease}, 7, 1, 2, FALSE, '', '', '1', NULL, 'm1', 1, 0, FALSE, NULL, 0, FALSE"),
    "files_report": Call("{lease}, 'm1', 1, 7, 1, 0, '', ''"),
    "files_record_start": Call("{lease}, 7, 7, 1, 0, 0"),
    "files_ask_restore": Call("{lease}, 1, 2, 'r', 1"),
}
# Entries for the sidecars of any lease. They change no row of a lease.
FOR_ALL_SIDECARS = {
    "selftest_write": Call("'insert_row', 1, 1, NULL"),
    "log_less": reads("FALSE"),
    "selftest_triggers": reads(),
    "selftest_record": Call("'passed', '', ''"),
}
# They run as the owner for all who have EXECUTE, and change nothing.
HARMLESS = {
    "guard": reads("{lease}, 7"),
    "prepare_guard": reads("{lease}, 7"),
    "guard_row": reads("{lease}, 7"),
    "guard_row_dynamic": reads("{lease}, 7"),
    "refuse_writes": reads(),
    "list_objects": reads(),
    "request_outcome": reads("11"),
    "write_nothing": reads(),
}
# They run as their caller. So only an administrator can write through them.
INTERNAL = {
    "add_lease": Call("'new', 6000"),
    "raise_epoch": Call("{lease}, 9"),
    "forget_dumped_work": Call("{lease}"),
    "prune_runs": Call("{lease}, 1"),
    "choose_epoch": reads("{lease}, @epoch"),
    "move_epoch": Call("{lease}, 9"),
    "repair_version": Call("{lease}", STOPPED),
    "change_lease": Call("{lease}, " + CLAIM + ", @matches"),
    "obey_bars": Call("{lease}, 'm1', 7, FALSE, TRUE", "stopped_at = NOW()"),
    "add_scratch_lease": Call("'new', {lease}"),
    "selftest_claim": Call("{lease}, 7", "counter = 7, nonce = 'a', claimed_nonce = 'a', sync = 0"),
    "write_request": Call("'step_down', {lease}, NULL, NULL, '', 'stop', 0"),
    "ask": Call("'step_down', {lease}, NULL, NULL, ''"),
    "record_bar": Call("{lease}, 'x', NULL, NULL"),
    "end_stop": Call("{lease}, 0, @changed", STOPPED),
    "read_view": Call("'UPDATE galera_lease.lease SET ttl_ms = 7777 WHERE name = ?', {lease}"),
    "touch_guard": reads("{lease}, 7"),
    "require_access": reads("{lease}, FALSE"),
    "check_bar": reads("'stop', {lease}, NULL, NULL"),
    "refuse_in_stall": reads("{lease}"),
    "delete_lease": reads("{lease}"),  # the lease has members
    "require_unused": reads("{lease}"),
    "preload": reads(),
    "catch_up": reads(),
    "count_tries": reads("@tries"),
    "after_conflict": reads("@tries"),
    "report_abort": reads(),
    "fail": reads("'x'"),
}
ENTRIES = FOR_OPERATORS | FOR_SIDECARS
ROUTINES = ENTRIES | FOR_ALL_SIDECARS | HARMLESS | INTERNAL
