"""Splits a takeover into its steps, by the traces of the two sidecars."""

import re
import struct

# Each step ends with the next event of the core that matches, with its commands.
STOP = (
    ("the demote hook ends", r"^hook "),
    ("the check confirms the stop", r"note=stopped"),
    ("the state file is erased", r"WRITE .* kind=release"),
)
START = (
    ("the claim commits", r"note=acquired"),
    ("the epoch is saved", r"READ .* controller_endpoint"),
    ("the controller's node shows it", r"hook=promote"),
)
CLAIM = r"from=follower role=acquiring"


def clock_offset_ns(leader):
    """CLOCK_BOOTTIME minus the clock of its trace. The file for `status --is-leader` begins with both."""
    boot_ns, _, fast_ns = struct.unpack_from("3Q", (leader.run / "leads").read_bytes())
    return boot_ns - fast_ns


def read_events(member, offset_ns):
    """(CLOCK_BOOTTIME, text) of each event."""
    found = re.finditer(r"(?m)^\S+ at=([\d.]+)s .*\n(  .*\n)*", member.trace.read_text())
    return [(float(event[1]) * 1e9 + offset_ns, event[0]) for event in found]


def from_last(events, pattern):
    return events[max(i for i, (_, text) in enumerate(events) if re.search(pattern, text)) :]


def ends_of(steps, events):
    return [(name, next(at for at, text in events if re.search(pattern, text))) for name, pattern in steps]


def durations_ms(begin_ns, ends):
    times = [begin_ns, *(at for _, at in ends)]
    return {name: (at - before) / 1e6 for (name, at), before in zip(ends, times)}


def handover_ms(old_events, new_events, old_span, new_span):
    ends = ends_of(STOP, from_last(old_events, "hook=demote"))
    ends += ends_of([("the release commits, and is read", CLAIM), *START], from_last(new_events, CLAIM))
    return durations_ms(old_span.end_ns, [*ends, ("the controller acts", new_span.start_ns)])


def failover_ms(old_events, new_events, cut_ns, new_span):
    """The first step is negative: the last renewal was sent before the cut."""
    start = from_last(new_events, CLAIM)
    instance, counter = re.search(r" instance=(\d+) .*? counter=(\d+) ", start[0][1]).groups()
    ends = ends_of([("the last renewal is sent", rf" then epoch=\d+ counter={counter} ")], old_events)
    ends += ends_of([("the successor reads it", rf" instance={instance} .* counter={counter} ")], new_events)
    ends += ends_of([("its watch ends", CLAIM), *START], start)
    return durations_ms(cut_ns, [*ends, ("the controller acts", new_span.start_ns)])
