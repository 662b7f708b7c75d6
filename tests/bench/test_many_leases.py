"""`list` and `check` for 30 leases, against the same verbs for one of them. All 90 sidecars run in both
cases: their load slows each verb, by a factor that depends on the machine."""

import json
import subprocess

import pytest
from members.sidecars import BINARY
from observers.bench_table import SHORT, row, row_with_limit

pytestmark = pytest.mark.alone
COUNT = 3 if SHORT else 30
VERBS = {"list": (41, 3), "check": (5, 5)}  # how many runs, and the limit of the ratio

# It runs on the host, so that entering its namespaces does not count.
STOPWATCH = """
import json, statistics, subprocess, sys, time
def once():
    began = time.perf_counter()
    done = subprocess.run(sys.argv[2:], capture_output=True)
    assert done.returncode in (0, 1), done
    return (time.perf_counter() - began) * 1000
print(json.dumps(statistics.median(once() for _ in range(int(sys.argv[1])))))
"""


def median_ms(host, runs, *words):
    command = [*host.inside, "/usr/bin/python3", "-c", STOPWATCH, str(1 if SHORT else runs), BINARY, *words]
    return json.loads(subprocess.check_output(command))


def test_verbs_with_many_leases(leases):
    host, stalls = leases.hosts[0], "SELECT * FROM galera_lease.event WHERE what = 'stalled'"
    options = {"ttl": "20s", "check_interval": "5s", "controller_command": "/bin/sleep infinity"}
    added = [leases.add(f"s{number}", **options) for number in range(COUNT)]
    earlier_stalls = host.node.query(stalls)  # of other benches on this cluster
    leases.start(*added)
    for verb, (runs, limit) in VERBS.items():
        one_ms, all_ms = median_ms(host, runs, verb, "--lease", added[0].lease), median_ms(host, runs, verb)
        row(f"verb {verb}, for 1 lease of {COUNT}", [one_ms], "ms")
        row(f"verb {verb}, for all {COUNT} leases", [all_ms], "ms")
        row_with_limit(f"verb {verb}, {COUNT} leases against 1", [all_ms / one_ms], "x", limit)
    assert host.node.query(stalls) == earlier_stalls
