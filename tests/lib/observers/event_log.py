"""Merges the logs of a group into one sequence of events, and compares them with the history."""

import re

ROLES = {"promoting": "promoting", "leader": "leading", "demoting": "demoting", "fenced": "fenced"}
EVENTS = (
    "acquired",
    "released",
    "stopped",
    "lost",
    "rogue",
    "regression",
    "no-row",
    "unstopped",
    "forced-stop",
    "late-fence",
    "double",
    "hold",
    "unhold",
    "fenced",
    "starting",
    "started",
    "start-timeout",
    "crashed",
    "not-adopted",
    "stalled",
    "stall-ended",
    "stall-timeout",
)
LINE = re.compile(r"^ts=(\S+) level=\w+ event=(\S+) (.*)$")


def _fields(rest):
    return dict(re.findall(r'(\w+)=("(?:[^"\\]|\\.)*"|\S+)', rest))


def log_events(member):
    """(at, what, reason, epoch, also in the history) for each lease event in the member's log."""
    found = []
    for line in member.log_text().splitlines():
        m = LINE.match(line)
        if not m:
            continue
        at, event, rest = m.groups()
        f = _fields(rest)
        if event == "role" and f.get("to") in ROLES:
            found.append((at, ROLES[f["to"]], f["reason"], int(f["epoch"]), True))
        elif event.startswith("files-"):
            found.append((at, event, "files", int(f["epoch"]), True))
        elif event == "double":
            found.append((at, event, "double", None, True))
        elif event in EVENTS and "reason" in f:
            found.append((at, event, f["reason"], int(f["epoch"]), True))
        elif event in ("fence", "fence-unconfirmed", "rogue"):
            found.append((at, event, f.get("reason", ""), int(f["epoch"]), False))
    return found


def merged_events(group):
    """The events of all members, sorted by time, in the form "m1 leading free 1"."""
    lines = [
        (at, m.name, what, reason, epoch)
        for m in group.members
        for at, what, reason, epoch, _ in log_events(m)
    ]
    return [
        f"{name} {what} {reason} {epoch}"
        for _, name, what, reason, epoch in sorted(lines, key=lambda entry: entry[0])
    ]


def history_events(group):
    """The history events of each sidecar run, in that run's order: (member, [(what, reason)])."""
    node = group.lab.nodes[0]
    if not node.causal(
        "SELECT 1 FROM information_schema.tables WHERE table_schema = 'galera_lease' AND table_name = 'event'"
    ):
        return []  # this test has its own server, and no earlier test has used the cluster
    rows = node.causal(
        "SELECT origin, member, what, reason FROM galera_lease.event WHERE lease = %s "
        "AND origin IS NOT NULL AND what <> 'last-seen' "  # about another member
        "AND what NOT LIKE 'quorum-%%' ORDER BY origin, number",  # stored only at the end
        (group.lease,),
    )
    by_run = {}
    for origin, member, what, reason in rows:
        by_run.setdefault((origin, member), []).append((what, reason))
    return [(member, events) for (_, member), events in by_run.items()]


def first_missing(sequence, lines):
    """Returns the first step of a sequence that is missing or out of order in the lines, or None.
    expected_events.py describes the syntax."""
    names, rest = {}, iter(lines)
    for part in filter(None, sequence.split("; ")):
        who, *expected = part.split()
        for line in rest:
            name, *fields = line.split(" ")
            member_matches = who == "*" or (
                names[who] == name if who in names else name not in names.values()
            )
            if (
                member_matches
                and len(fields) == len(expected)
                and all(w in ("*", s) for w, s in zip(expected, fields))
            ):
                if who != "*":
                    names[who] = name
                break
        else:
            return part
    return None


def first_unlogged(events, log):
    """Returns the first event that is missing or out of order in the log, or None."""
    rest = iter(log)
    for what, reason in events:
        free_text = what.startswith(("stall", "files-", "forced-stop", "late-fence"))  # in the history
        if not any(w == what and (free_text or reason.startswith(r)) for w, r in rest):
            return f"{what} ({reason})"
    return None


def contradictions(group):
    """Returns the history events that no log of a member with that name has in the same order."""
    logs = {}
    for member in group.members:
        if member.log.exists():  # else it logs elsewhere
            logs.setdefault(member.name, []).append(
                [(what, reason) for _, what, reason, _, in_history in log_events(member) if in_history]
            )
    found = []
    for member, events in history_events(group):
        first = [first_unlogged(events, log) for log in logs.get(member, [])]
        if first and None not in first:
            found.append(f"the history of {member} has {first[0]}; its log lacks it, or has another order")
    return found


def event_time(events, member, what, **extra):
    """The event's time by the member's clock, as sortable text."""
    return next(e["at"] for e in events if e.items() >= ({"member": member, "what": what} | extra).items())
