"""Reads measurements from processes, nodes and logs."""

import os
import re
import time
from datetime import datetime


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
