"""Write stalls at the default times: restarts of the controller, and the sidecars' threads on the servers."""

import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from database.lease_row import alarms, wait_marked, wait_renewals
from default_config import TTL_S, wait_settled
from faults import write_stall
from observers.bench_table import RUNS, SHORT, row_with_limit, sleep_random_phase

KINDS = (pytest.param("alter", marks=pytest.mark.alone), "flow-control", "huge-transaction", "lagging-ddl")
STALL_S = 12 if SHORT else 30
LONG_STALL_S = 15 if SHORT else 30 * RUNS
CHECK_EVERY_S = 60


def report(group, what, remark):
    wait_renewals(group)
    wait_settled(group)
    row_with_limit(f"{what}: controller restarts", [len(group.observer.spans()) - 1], "", 0, remark=remark)
    row_with_limit(f"{what}: alarms", [len(alarms(group))], "", 0)


@pytest.mark.parametrize("kind", KINDS)
def test_restarts_and_alarms_in_each_kind_of_stall(default_group, lab, kind):
    default_group.start()
    count = max(1, RUNS // len(KINDS))
    for i in range(count):
        wait_settled(default_group)
        wait_marked(default_group)
        stall = write_stall.KINDS[kind](lab, STALL_S, lab.nodes[i % 3])
        sleep_random_phase(TTL_S)
        stall.start().finish()
    report(default_group, f"stalls of {STALL_S} s, {kind}", f"{count} stalls")


def max_member_threads(node):
    """The most threads that one member has on this node. Each member has its own address."""
    rows = node.query("SELECT host FROM information_schema.processlist WHERE user = 'sidecar'")
    return max(Counter(host.split(":")[0] for (host,) in rows).values())


def can_log_in(node):
    try:
        with pymysql.connect(unix_socket=str(node.socket), user="application", read_timeout=5) as connection:
            connection.query("SELECT COUNT(*) FROM stall.probe")
    except pymysql.MySQLError:
        return False
    return True


def test_server_threads_in_long_stall(default_group, lab):
    """Monitoring runs `check` on each host once a minute."""
    default_group.start()
    wait_settled(default_group)
    stall = write_stall.Ddl(lab, LONG_STALL_S)
    lab.nodes[0].query("CREATE USER IF NOT EXISTS application@localhost")
    lab.nodes[0].query("GRANT SELECT ON stall.* TO application@localhost")
    wait_marked(default_group)
    threads, logins, checks = [], [], []
    with ThreadPoolExecutor() as pool, stall:
        next_check = time.monotonic()
        while stall.left_s():
            if time.monotonic() >= next_check:
                next_check += CHECK_EVERY_S
                checks += [
                    pool.submit(m.cli, "check", inside=True, timeout=CHECK_EVERY_S)
                    for m in default_group.members
                ]
            threads.append(max(map(max_member_threads, lab.nodes)))
            logins += map(can_log_in, lab.nodes)
            time.sleep(0.5)
    what = f"a stall of {LONG_STALL_S} s"
    report(default_group, what, f"{len(checks)} runs of check")
    row_with_limit(
        f"{what}: failed logins of an application", [logins.count(False)], "", 0, remark=f"of {len(logins)}"
    )
    row_with_limit(f"{what}: server threads of one member on one node", threads, "", 8)
    assert all(check.result().stdout for check in checks)
