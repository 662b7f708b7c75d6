"""Many runs of init at once, as from a configuration manager. All succeed, and the cluster's other writes
continue."""

import concurrent.futures
import os
import signal
import subprocess
import time

import pytest

from faults.db_faults import DDL_COUNT, LatencyProbe
from members.sidecars import BINARY, wait_for

pytestmark = pytest.mark.any_server

HOSTS = 10
ROUNDS = int(os.environ.get("INIT_ROUNDS", 3))  # for each initial state
# Seconds that an ordinary INSERT may be blocked. A deadlock never ends, and one DDL on a busy disk can take a
# second.
BLOCKED_MAX_S = 4.0
LOCK_TIMEOUT_S = 10


@pytest.fixture
def hosts(group, lab):
    """Ten configurations spread over the nodes, for two leases that share their account."""
    lab.nodes[0].query("CREATE DATABASE IF NOT EXISTS app")
    lab.nodes[0].query(
        "CREATE TABLE IF NOT EXISTS app.written (id INT PRIMARY KEY AUTO_INCREMENT) ENGINE=InnoDB"
    )
    for index in range(HOSTS):
        member = group.add(index % 3 + 1, name=f"h{index}")
        member.write_config()
        if index >= HOSTS // 2:
            member.config.write_text(member.config.read_text().replace(group.lease, f"{group.lease}.b"))
    yield group.members
    lab.nodes[0].query("DROP DATABASE app")


def start_init(member, *args):
    return subprocess.Popen(
        [str(BINARY), "init", "--config", str(member.config), "--socket", str(member.node.socket), *args],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )


def drop_schema(lab):
    lab.nodes[0].query_retry("DROP DATABASE IF EXISTS galera_lease")
    lab.nodes[0].query_retry("DROP USER IF EXISTS sidecar@'%%', sidecar@localhost", ())
    for role in ("reader", "operator", "sidecar", "controller"):
        lab.nodes[0].query_retry(f"DROP ROLE IF EXISTS galera_lease_{role}")


def run_inits(hosts, lab):
    """Runs init on all hosts at once. Returns the total time, and the longest time that a write was
    blocked."""
    writers = [LatencyProbe(node) for node in lab.nodes]
    started = time.monotonic()
    inits = [start_init(member) for member in hosts]
    output = [process.communicate(timeout=90)[0] for process in inits]
    took = time.monotonic() - started
    blocked_s = max(writer.end() for writer in writers)
    assert [process.returncode for process in inits] == [0] * len(inits), "".join(output)
    return took, blocked_s


@pytest.mark.slice
def test_concurrent_inits_all_succeed(hosts, group, lab):
    for kind in ("without the schema", "with it", "with an older one"):
        results = []
        for _ in range(ROUNDS):
            if kind == "without the schema":
                drop_schema(lab)
            if kind == "with an older one":
                lab.nodes[0].query_retry("DROP TABLE galera_lease.schema_code")
            results.append(run_inits(hosts, lab))
            for node in lab.nodes:
                assert node.causal(
                    "SELECT COUNT(*) FROM galera_lease.lease WHERE name IN (%s, %s)",
                    (group.lease, f"{group.lease}.b"),
                ) == ((2,),)
                assert node.causal("SELECT MAX(version) FROM galera_lease.schema_version") == ((1,),)
        took, blocked_s = (max(values) for values in zip(*results))
        print(
            f"{ROUNDS} rounds {kind}: init took {took:.2f} s at most, "
            f"a write was held for {blocked_s:.3f} s at most: {' '.join(f'{h:.3f}' for _, h in results)}"
        )
        assert blocked_s < BLOCKED_MAX_S, results


def test_init_runs_no_ddl_on_complete_schema(hosts, lab):
    """Every change of a schema or an account stops all writes of the cluster."""
    run_inits(hosts[:1], lab)
    before = [node.query(DDL_COUNT) for node in lab.nodes]
    run_inits(hosts[:3], lab)
    assert [node.query(DDL_COUNT) for node in lab.nodes] == before


@pytest.mark.slice
def test_init_waits_for_schema_lock(hosts, lab):
    """Two simultaneous runs can block the cluster, but not every time. So the test takes the lock itself."""
    run_inits(hosts[:1], lab)
    lab.nodes[0].query("DROP VIEW galera_lease.leader")
    set_lock = "UPDATE galera_lease.schema_lock SET nonce = UNHEX(%s), counter = counter + 1 WHERE id = 1"
    lab.nodes[0].query(set_lock, ("00050000" + "AB" * 12,))
    before = [node.causal(DDL_COUNT) for node in lab.nodes]
    waiting_init = start_init(hosts[1])
    try:
        for _ in range(2):
            end = time.monotonic() + 6.5  # writes stall this long when a database node dies
            while time.monotonic() < end:
                time.sleep(0.2)
                assert waiting_init.poll() is None and [node.query(DDL_COUNT) for node in lab.nodes] == before
            lab.nodes[0].query(set_lock, ("00050000" + "AB" * 12,))
    finally:
        lab.nodes[0].query(set_lock, ("00" * 16,))
        output = waiting_init.communicate(timeout=60)[0]
    assert waiting_init.returncode == 0, output
    assert [node.query(DDL_COUNT) for node in lab.nodes] != before


@pytest.mark.slice
def test_init_completes_work_of_killed_init(hosts, lab):
    """The next init sees that the lock is not renewed, takes it, and creates the rest."""
    drop_schema(lab)
    first = start_init(hosts[0])
    wait_for(
        "the first routine",
        lambda: (
            lab.nodes[0].query(
                "SELECT COUNT(*) FROM information_schema.routines WHERE routine_schema = 'galera_lease'"
            )[0][0]
            > 0
        ),
        20,
    )
    first.send_signal(signal.SIGKILL)
    first.wait()
    assert lab.nodes[0].causal("SELECT COUNT(*) FROM galera_lease.schema_version") == ((0,),)
    read_holder = "SELECT nonce FROM galera_lease.schema_lock"
    killed, started = lab.nodes[0].causal(read_holder), time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        inits = pool.submit(run_inits, hosts[1:4], lab)
        # The time of the DDL that follows depends on the machine's load.
        wait_for("a new holder", lambda: lab.nodes[0].query_retry(read_holder) != killed, 30, strict=True)
        assert time.monotonic() - started >= LOCK_TIMEOUT_S
    _, blocked_s = inits.result()
    assert blocked_s < BLOCKED_MAX_S
    assert lab.nodes[0].causal("SELECT MAX(version) FROM galera_lease.schema_version") == ((1,),)
