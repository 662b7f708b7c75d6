"""Both sides of the quick ttl, beside the default and `etcdctl lock`, with Galera's own timeouts.

tests/fleet/bench_pacemaker.py has the loss of a host with a node."""

import contextlib
import functools
import time

import pytest
from cluster.lab import DEFAULT_TIMEOUTS
from cluster.service_network import V4, ServiceNetwork
from cluster.topology import bare_hosts
from contenders import EtcdLock, GaleraLease, QuickGaleraLease, heal_host, running
from faults.db_faults import input_dropped
from measure import rates_at_rest
from members.quick_steps import seconds_to_next_start
from members.sidecars import Raw
from observers.bench_table import RUNS, SHORT, TTL_S, row, row_of_longest_cut, row_with_aim, row_with_limit
from observers.bench_table import sleep_random_phase

CONTENDERS = {"quick": QuickGaleraLease} | ({} if SHORT else {"default": GaleraLease, "etcdctl": EtcdLock})
LOSSES = 1 if SHORT else 10  # of each kind


class QuickWithAddress(QuickGaleraLease):
    label = "quick ttl 3.2 s, the shortest with a floating IP"
    options = {"quick_ttl": "3200ms", "floating_ip": Raw(f'("{V4}/24")')}


AIMS = {GaleraLease: TTL_S + 0.2, QuickGaleraLease: 3.3, QuickWithAddress: 3.5}


def each(contenders):
    return pytest.mark.parametrize("kind", contenders.values(), ids=list(contenders))


def report_overlaps(what, contender):
    row_with_limit(f"{what}: overlaps", [len(contender.observer.violations())], "", 0, contender.label)


@each(CONTENDERS | {"address": QuickWithAddress})
def test_failover_time_without_a_node(kind, lab, tmp_path_factory):
    what, found = "host without a node cut off", []
    with contextlib.ExitStack() as stack:
        hosts = stack.enter_context(bare_hosts(lab, 3))
        stack.callback(ServiceNetwork(hosts).remove)
        contender = stack.enter_context(running(kind, lab, tmp_path_factory, hosts))
        for _ in range(RUNS):
            time.sleep(TTL_S / 2)
            sleep_random_phase(TTL_S)
            leader = contender.observer.spans()[-1].member
            found.append(seconds_to_next_start(contender, contender.host(leader).cut))
            heal_host(contender, leader)
        if kind is EtcdLock:
            row(f"{what}: next controller starts after", found, "s", kind.label, kind.product)
            return
        row_with_aim(f"{what}: next controller starts after", found, "s", AIMS[kind], kind.label)
        report_overlaps(what, contender)


@pytest.mark.parametrize("has_node", [False, True], ids=["bare", "node"])
def test_failover_time_if_the_leader_only_stops_receiving(has_node, lab, tmp_path_factory):
    what, found = f"host with{'' if has_node else 'out'} a node stops receiving", []
    with contextlib.ExitStack() as stack:
        hosts = None if has_node else stack.enter_context(bare_hosts(lab, 3))
        contender = stack.enter_context(running(QuickGaleraLease, lab, tmp_path_factory, hosts))
        for _ in range(RUNS):
            time.sleep(TTL_S / 2)
            sleep_random_phase(TTL_S)
            leader = contender.observer.spans()[-1].member
            with lab.galera_timeouts(DEFAULT_TIMEOUTS), contextlib.ExitStack() as faults:
                fault = functools.partial(faults.enter_context, input_dropped(contender.host(leader)))
                found.append(seconds_to_next_start(contender, fault, 6 * TTL_S))
            heal_host(contender, leader)
        row(f"{what}: next controller starts after", found, "s", contender.label)
        report_overlaps(what, contender)


@pytest.mark.alone
@each({"quick": QuickGaleraLease, "default": GaleraLease})
def test_load_at_rest(kind, lab, tmp_path_factory):
    lab.repair()
    _, idle_servers, *_ = rates_at_rest(lab, [])
    with running(kind, lab, tmp_path_factory) as contender:
        time.sleep(1 if SHORT else TTL_S)  # a member sends extra queries just after its start
        pids = [pid for name in contender.names for pid in contender.member_pids(name)]
        sidecars, servers, statements, replicated = rates_at_rest(lab, pids)
    row("at rest: statements of all three members", [statements], "/s", kind.label)
    row("at rest: replicated by all three members", [replicated], "bytes/s", kind.label)
    row("at rest: CPU of a member, with its hooks", [sidecars / 3], "% of a core", kind.label)
    added = (servers - idle_servers) / 3
    row("at rest: CPU that the members add to a node", [added], "% of a core", kind.label)


@each(CONTENDERS)
def test_longest_cut(kind, lab, tmp_path_factory):
    def causes_move(seconds):
        sleep_random_phase(TTL_S)
        before, running_before = contender.observer.spans(), set(contender.observer.watched)
        host = contender.host(before[-1].member)
        host.cut()
        time.sleep(seconds)
        host.heal()
        time.sleep(TTL_S + 2 - min(seconds, TTL_S))
        moved = set(contender.observer.watched) != running_before
        if moved:
            heal_host(contender, before[-1].member)
        lab.repair()
        contender.wait_settled()
        time.sleep(TTL_S / 2)
        return moved

    with running(kind, lab, tmp_path_factory) as contender, lab.galera_timeouts(DEFAULT_TIMEOUTS):
        row_of_longest_cut(causes_move, 4 if kind is QuickGaleraLease else 16, kind.label, kind.product)


@pytest.mark.parametrize("fault", ["cut", "kill"])
def test_quick_leader_survives_loss_of_another_host(fault, lab, tmp_path_factory):
    what = f"another host {'cut off' if fault == 'cut' else 'killed'}, {LOSSES} times"
    with running(QuickGaleraLease, lab, tmp_path_factory) as contender:
        leader, before = contender.group.leader(), len(contender.observer.spans())
        others = [member for member in contender.group.members if member is not leader]
        for number in range(LOSSES):
            lost = others[number % 2]
            with lab.galera_timeouts(DEFAULT_TIMEOUTS):
                sleep_random_phase(TTL_S)
                getattr(lost.node, fault)()
                if fault == "kill":
                    lost.kill()
                time.sleep(TTL_S)
            contender.recover(lost.name)
        restarts = len(contender.observer.spans()) - before
        row_with_limit(f"{what}: restarts", [restarts], "", 0, contender.label)
        report_overlaps(what, contender)
