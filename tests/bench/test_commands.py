"""One command under a lease, against `etcdctl lock` on the same hosts and disk."""

import concurrent.futures
import statistics
import subprocess
import time

import pytest
from contenders import EtcdLock, running
from measure import rates_at_rest
from members.commands import add_hosts, start, start_ticker, wait_member, wrapper
from members.commands import two_hosts  # noqa: F401 (a fixture)
from members.sidecars import Group
from observers.bench_table import QUICK_RUNS, SHORT, row, row_with_aim, row_with_limit

pytestmark = pytest.mark.alone


def time_ms(words):
    began = time.perf_counter()
    subprocess.run([*words, "true"], stdin=subprocess.DEVNULL, check=True)
    return (time.perf_counter() - began) * 1000


def after_a_pause(callers):
    time.sleep(0.3)
    return time_ms(callers[0])


def repeated(callers):
    return statistics.mean(time_ms(callers[0]) for _ in range(10))


def in_turn(callers):
    return statistics.mean(time_ms(words) for words in callers * 4)


def all_at_once(callers):
    """The time for each command, while each host runs ten in a row."""
    began = time.perf_counter()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda words: [time_ms(words) for _ in range(10)], callers))
    return (time.perf_counter() - began) * 1000 / (10 * len(callers))


# What is measured, how, and the aim for its ratio to etcdctl.
SHAPES = (
    ("on a free lease", after_a_pause, 1),
    ("repeated at once", repeated, 1),
    ("by three hosts in turn", in_turn, 2),
    ("by three hosts that compete", all_at_once, 2),
)


def measure(products):
    """The products alternate, so that both meet the same load."""
    for what, shape, aim in SHAPES:
        rounds = [[shape(callers) for callers in products.values()] for _ in range(QUICK_RUNS)]
        for product, values in zip(products, zip(*rounds)):
            row(f"a command {what}", values, "ms", product=product)
        if len(products) > 1:
            row_with_aim(f"a command {what}, against etcdctl", [a / b for a, b in rounds], "times", aim)


def test_command_against_etcdctl(lab, group, tmp_path_factory):
    products = {"galera-lease": [wrapper(member) for member in add_hosts(group, 3)]}
    in_turn(products["galera-lease"])
    if SHORT:  # the short run does not need etcd
        return measure(products)
    with running(EtcdLock, lab, tmp_path_factory):
        lock = [
            [*n.inside(), "etcdctl", f"--endpoints=http://{n.address}:2379", "lock", "c"] for n in lab.nodes
        ]
        measure(products | {EtcdLock.product: [[*words, "--"] for words in lock]})


def added_statements(lab, join):
    """For each second, once a second member has joined."""
    before = rates_at_rest(lab)[1]
    join()
    time.sleep(1 if SHORT else 5)
    return rates_at_rest(lab)[1] - before


def test_waiting_command_against_a_follower(lab, hosts, tmp_path):
    one, two = hosts
    holder, waiting = start_ticker(one), []
    command = added_statements(lab, lambda: (waiting.append(start(two, "true")), wait_member(two)))
    holder.terminate()
    waiting[0].wait(30)
    (tmp_path / "other").mkdir()
    other = Group(lab, tmp_path / "other", f"other.{lab.tag}")
    try:
        leader, second = other.add(1), other.add(2)
        other.init()
        leader.start()
        other.wait_leader()
        follower = added_statements(lab, lambda: second.start().wait_joined())
    finally:
        other.end()
    row("statements of a follower", [follower], "per s")
    row_with_limit("statements of a waiting command", [command], "per s", 1000 if SHORT else 1.1 * follower)
