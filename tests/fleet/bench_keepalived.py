"""The address of one HAProxy under keepalived, with its default timers, and under galera-lease.

`tests/run bench` runs it. HAProxy has Restart=no: otherwise systemd would end the gap, and no contender."""

import concurrent.futures
import random
import statistics
import time

from address_lease import NO_RESTART
from cmon_hosts import Hosts
from leases import kill, now
from observers.bench_table import RUNS, row, row_of_longest_cut, row_with_aim, row_with_limit

pytest_plugins = ["observers.bench_table"]

DOWNLOADS = ("keepalived",)
AIMS = {"HAProxy killed": 1, "planned move": 1, "dead uplink": 1.5, "host cut off": None}  # times its gap
FAULT_S = {"HAProxy killed": 4, "planned move": 4, "dead uplink": 10, "host cut off": 16}


def seconds_with_two_holders(lease, seconds):
    """By the kernels' lists. Two looks must agree, because one look reads the hosts in turn."""
    total, last = 0, time.monotonic()
    end = last + seconds
    while last < end:
        time.sleep(0.01)
        both = len(lease.holders()) == 2 and len(lease.holders()) == 2
        total, last = total + both * (time.monotonic() - last), time.monotonic()
    return total


def cause(lease, fault, holder, move):
    if fault == "HAProxy killed":
        kill(holder, lease.main_pid(holder))
    elif fault == "planned move":
        holder.run(move)
    else:
        lease.set_uplink(holder, False)
        holder.set_link(fault != "host cut off")


def measure(lease, fault, move, settle):
    """Returns the gaps, and the times with two holders."""
    gaps, doubles = [], []
    for _ in range(RUNS):
        time.sleep(random.uniform(6, 8))
        (holder,), since = lease.holders(), now()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            double = pool.submit(seconds_with_two_holders, lease, FAULT_S[fault])
            cause(lease, fault, holder, move)
        lease.wait_served(lease.other(holder))
        gaps.append(lease.gap_s(since))
        doubles.append(double.result())
        holder.set_link(True)
        lease.set_uplink(holder, True)
        holder.run("systemctl start haproxy")
        settle(holder)
    return gaps, doubles


def causes_move(lease, seconds):
    """Does the other host take the address while the holder's uplink is dead for so long?"""
    time.sleep(random.uniform(4, 5))
    (holder,) = lease.holders()
    lease.set_uplink(holder, False)
    time.sleep(seconds)
    moved = lease.other(holder) in lease.holders()
    lease.set_uplink(holder, True)
    return seconds_with_two_holders(lease, 1.5) > 0 or moved or lease.holders() != [holder]


def test_longest_cut_under_keepalived(proxies):
    proxies.write_files(NO_RESTART)
    proxies.start_keepalived()
    row_of_longest_cut(lambda seconds: causes_move(proxies, seconds), 8, product="keepalived")


def test_address_against_keepalived(fleet, proxies):
    def settle_keepalived(machine):
        machine.run("systemctl restart keepalived")
        Hosts(fleet).wait_settled()

    def settle_lease(machine):
        Hosts(fleet).wait_settled()
        machine.run(f"systemctl restart {proxies.sidecar}")  # forgets the pause after a dead uplink
        proxies.wait_ready()

    proxies.write_files(NO_RESTART)
    proxies.start_keepalived()
    theirs = {f: measure(proxies, f, "systemctl stop keepalived", settle_keepalived) for f in AIMS}
    for machine in proxies.machines:
        machine.run("systemctl stop keepalived")
    proxies.set_up()
    for fault, aim in AIMS.items():
        gaps, doubles = measure(proxies, fault, "galera-lease switchover --lease haproxy", settle_lease)
        their_gap = statistics.median(theirs[fault][0])
        ratio = f"{statistics.median(gaps) / their_gap:.2f} times keepalived"
        row(f"{fault}: a client's gap", theirs[fault][0], "s", product="keepalived")
        row_with_aim(f"{fault}: a client's gap", gaps, "s", aim and round(aim * their_gap, 2), ratio)
        what = f"{fault}: two holders, in {FAULT_S[fault]} s"
        row(what, theirs[fault][1], "s", product="keepalived")
        row_with_limit(what, doubles, "s", 0)
