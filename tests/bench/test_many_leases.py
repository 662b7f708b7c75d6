"""`list` and `check` with 30 leases, against the same verbs with one."""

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


def median_ms(host, runs, verb):
    command = [*host.inside, "/usr/bin/python3", "-c", STOPWATCH, str(runs), BINARY, verb]
    return json.loads(subprocess.check_output(command))


def start(leases, numbers):
    options = {"ttl": "20s", "check_interval": "5s", "controller_command": "/bin/sleep infinity"}
    leases.start(*(leases.add(f"s{number}", **options) for number in numbers))


def measure(host):
    return {verb: median_ms(host, 1 if SHORT else runs, verb) for verb, (runs, _) in VERBS.items()}


def test_verbs_with_many_leases(leases):
    host, stalls = leases.hosts[0], "SELECT * FROM galera_lease.event WHERE what = 'stalled'"
    start(leases, [0])
    with_one, earlier_stalls = measure(host), host.node.query(stalls)  # of other benches on this cluster
    start(leases, range(1, COUNT))
    for verb, took_ms in measure(host).items():
        row(f"verb {verb}, with 1 lease", [with_one[verb]], "ms")
        row(f"verb {verb}, with {COUNT} leases", [took_ms], "ms")
        row_with_limit(
            f"verb {verb}, {COUNT} leases against 1", [took_ms / with_one[verb]], "x", VERBS[verb][1]
        )
    assert host.node.query(stalls) == earlier_stalls
