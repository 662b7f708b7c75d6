"""Reads from the machines' logs when each stand-in controller was active."""

import collections

Span = collections.namedtuple("Span", "begin end host epoch run")


def spans(machines, log="activity"):
    """One span for each start, sorted by start time. Times are in microseconds."""
    found = []
    for machine in machines:
        path = machine.root / "var/log" / log
        by_run = {}
        for line in path.read_text().split("\n")[:-1] if path.exists() else ():  # whole lines only
            at, run, epoch = line.split()
            begin, end = by_run.get((epoch, run), (int(at), int(at)))
            by_run[epoch, run] = min(begin, int(at)), max(end, int(at))
        found += [Span(*when, machine.name, *which) for which, when in by_run.items()]
    return sorted(found)


def gaps(machines):
    """The gaps between consecutive controllers, in seconds."""
    all_spans = spans(machines)
    return [(after.begin - before.end) / 1e6 for before, after in zip(all_spans, all_spans[1:])]


def epoch_number(epoch):
    """The epoch as a number. A controller that started without the lease sorts lowest."""
    return 0 if epoch == "-" else int(epoch)


def problems(machines, may_run_without_lease=False, log="activity"):
    """Reports overlaps, and epochs that did not rise. MAY_RUN_WITHOUT_LEASE: a start may lack an epoch."""
    all_spans = spans(machines, log)
    found = []
    for before, after in zip(all_spans, all_spans[1:]):
        if after.begin <= before.end:
            found.append(
                f"two controllers for {(before.end - after.begin) / 1000:.0f} ms: {before} and {after}"
            )
    with_lease = [s for s in all_spans if s.epoch != "-"] if may_run_without_lease else all_spans
    for before, after in zip(with_lease, with_lease[1:]):
        if epoch_number(after.epoch) <= epoch_number(before.epoch):
            found.append(f"the epoch did not rise: {before}, then {after}")
    return found
