"""Reads measurements from processes, nodes and logs."""

import os
import re
import time
from datetime import datetime

from members.sidecars import wait_for
from observers.bench_table import IDLE_S


def log_times(text, pattern):
    return [
        datetime.fromisoformat(m.group(1)).timestamp() for m in re.finditer(r"ts=(\S+)Z " + pattern, text)
    ]


def memory_mb(pid):
    """The RSS and its private part, in MB."""
    text = open(f"/proc/{pid}/smaps_rollup").read()
    return [int(re.search(rf"^{k}:\s+(\d+)", text, re.M).group(1)) / 1024 for k in ("Rss", "Anonymous")]


def cpu_s(pid, children=False):
    """User and system time. `children` adds the time of reaped children."""
    fields = open(f"/proc/{pid}/stat").read().rsplit(")", 1)[1].split()
    return sum(map(int, fields[11 : 15 if children else 13])) / os.sysconf("SC_CLK_TCK")


def exact_cpu_s(pid):
    """The CPU time of all its threads, not rounded to ticks. The id is that of clock_getcpuclockid()."""
    return time.clock_gettime(~pid << 3 | 2)


def server_counters(lab):
    """Client statements and replicated bytes, summed over all nodes. The statements include this function's
    own."""
    names = ("Questions", "Wsrep_replicated_bytes")
    found = dict.fromkeys(names, 0)
    for node in lab.nodes:
        for name, value in node.query("SHOW GLOBAL STATUS WHERE Variable_name IN %s", (names,)):
            found[name.capitalize()] += int(value)
    return [found[n] for n in names]


def counter_overhead(lab):
    """The cost of reading the counters: the difference between two readings in a row."""
    first = server_counters(lab)
    second = server_counters(lab)
    return second[0] - first[0]


def next_span(observer, before, timeout_s):
    """Waits for the first controller that starts after those in BEFORE."""
    return wait_for("the next start", lambda: observer.spans()[len(before) :], timeout_s)[0]


def gap_ms(observer, new):
    """From the last action of the controller before NEW to its first one."""
    old = [span for span in observer.spans() if span.start_ns < new.start_ns][-1]
    return (new.start_ns - old.end_ns) / 1e6


def cpu_with_children_s(pid):
    return exact_cpu_s(pid) + cpu_s(pid, children=True) - cpu_s(pid)


def rates_at_rest(lab, *pid_lists):
    """For each second: the CPU of each list and of the servers in percent, statements, and bytes."""

    def totals():
        servers = sum(exact_cpu_s(node.pid()) for node in lab.nodes)
        return [*(100 * sum(map(cpu_with_children_s, pids)) for pids in pid_lists), 100 * servers]

    overhead = counter_overhead(lab)
    statements, replicated = server_counters(lab)
    before = [*totals(), statements + overhead, replicated]
    time.sleep(IDLE_S)
    return [(b - a) / IDLE_S for a, b in zip(before, [*totals(), *server_counters(lab)])]
