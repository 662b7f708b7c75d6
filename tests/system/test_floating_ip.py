"""R19: the option floating_ip. The kernel's own lists show where an address is."""

import contextlib
import json
import os
import pathlib
import re
import signal
import time

import pytest

from cluster.lab import sh
from cluster.service_network import BOTH, V4, V6, ip, lifetimes, present
from database.lease_row import wait_marked, wait_renewals
from faults import write_stall
from faults.freezer import freeze, frozen
from members.member_steps import published_priority, reload, write_script
from members.sidecars import LIBEXEC, Raw, wait_for
from members.stall_steps import TTL, assert_undisturbed, start_members

OPTION = Raw(f'("{V4}/24", "{V6}/64")')
LIST_BYTES, RENEWAL_BYTES = 20, 60  # the sizes of two netlink requests


@pytest.fixture
def pair(group, network):
    """Before each start and after each stop, a script logs how many floating IPs each host has."""
    first, second = (group.add(index, floating_ip=OPTION) for index in (1, 2))
    counts = " ".join(
        f"$({' '.join(m.node.inside())} ip -o address | grep -c '7[.:]*100/')" for m in group.members
    )
    script = write_script(group.dir / "count", f'echo "$GALERA_LEASE_HOOK {counts}" >>{group.dir}/counts\n')
    for member in group.members:
        member.options["extra_hooks"] = script
    start_members(group)
    wait_electable(second)
    (group.dir / "counts").write_text("")
    return first, second


def counts(group):
    return (group.dir / "counts").read_text().splitlines()


def wait_electable(member):
    wait_for(f"{member.name} as a candidate", lambda: published_priority(member)[0], 10)


def wait_unfit(member, words):
    wait_for(words, lambda: words in published_priority(member)[1], 10)
    assert published_priority(member)[0] == 0


def assert_stays(member, seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        assert present(member) == BOTH
        time.sleep(0.05)


def hold(member):
    assert member.cli("hold", "--for", "10m", "--reason", "test").returncode == 0
    wait_for("the lifetime of the hold", lambda: min(lifetimes(member).values()) > 400, 5)


def frozen_keeper(member, at_request_of=LIST_BYTES):
    """As if that one thread waited for the kernel's network lock. It holds no lock of its own there."""
    threads = pathlib.Path(f"/proc/{member.process.pid}/task").iterdir()
    (thread,) = (int(path.name) for path in threads if (path / "comm").read_text() == "floating-ip\n")
    return frozen(thread, lambda arguments: arguments[2] == at_request_of)


def test_addresses_surround_the_controller_and_are_announced(pair, group, network):
    first, second = pair
    network.mislead_client()
    assert first.cli("switchover", "--to", "m2").returncode == 0
    assert counts(group) == ["demote 2 0", "promote 0 2"]
    wait_for("the announcements", lambda: network.client_points_to(second.node), 1)
    for client in ("10.9.7.250", "fd00:9:7::250"):
        assert json.loads(ip(second.node, f"-j route get {client}"))[0]["prefsrc"] not in BOTH
    wait_for("the status", lambda: f"{V6} is on svc0" in second.cli("status").stdout, 5)
    assert f"OK    address {V4}: goes to svc0" in first.cli("check", inside=True).stdout


def test_fence_removes_them(pair):
    first, _ = pair
    hold(first)
    first.kill()
    wait_for("their removal", lambda: not present(first), 5)


@pytest.mark.ci
def test_they_expire_before_the_next_start(pair, group):
    """The whole host is frozen, but for its kernel."""
    first, second = pair
    guardian, controller = first.guardian(), first.starts()[0][0]
    first.signal(signal.SIGSTOP)
    freeze(guardian)
    os.kill(controller, signal.SIGKILL)
    frozen = time.monotonic()
    try:
        wait_for("their expiry", lambda: not present(first), 2 * TTL)
        assert time.monotonic() - frozen < TTL
        group.wait_leader(2 * TTL, other_than=first)
        assert counts(group) == ["promote 0 2"]
    finally:
        first.signal(signal.SIGCONT)
        os.kill(guardian, signal.SIGCONT)
    wait_for("a follower", lambda: first.role() == "follower", 10)
    assert (present(first), present(second)) == (set(), BOTH)
    assert first.log_text().count("present=yes") == 2


@pytest.mark.ci
def test_hold_ends_only_after_their_lifetime_is_shortened(pair, group):
    first, _ = pair
    row_ttl = "SELECT ttl_ms DIV 1000 FROM galera_lease.lease WHERE name = %s"
    hold(first)
    with frozen_keeper(first):
        assert first.cli("unhold", "--no-wait").returncode == 0
        wait_for("the request", lambda: not first.status()["hold_left_ms"], 5)
        time.sleep(0.8)  # more than one renew
        assert first.node.causal(row_ttl, (group.lease,))[0][0] > max(lifetimes(first).values())
    wait_for("the ordinary ttl", lambda: first.node.causal(row_ttl, (group.lease,))[0][0] == TTL, 5)
    assert max(lifetimes(first).values()) < TTL


@pytest.mark.ci
def test_release_and_start_wait_for_the_kernel(pair, group):
    first, second = pair
    with frozen_keeper(second):
        with frozen_keeper(first):
            assert first.cli("switchover", "--to", "m2", "--no-wait").returncode == 0
            wait_for("the fence", lambda: "fence 0 0" in counts(group), 5)
            time.sleep(1)
            assert second.role() == "follower"
        wait_for("the election", lambda: second.role() == "promoting", 5)
        time.sleep(0.5)
        assert second.starts() == []
    assert group.wait_leader(5, other_than=first) is second and counts(group)[-1] == "promote 0 2"


@pytest.mark.ci
def test_renewal_that_reaches_the_kernel_after_the_fence_is_undone(pair, group):
    first, _ = pair
    first.ignore_stalls = True
    with contextlib.ExitStack() as loop:
        with frozen_keeper(first, RENEWAL_BYTES):
            loop.enter_context(frozen(first.process.pid))  # so that it gives no new order
            os.kill(first.guardian(), signal.SIGTERM)
            wait_for("the fence", lambda: "fence 0 0" in counts(group), 5)
        time.sleep(0.3)
        wait_for("its removal", lambda: not present(first), 1)


@pytest.mark.slice
def test_they_last_through_a_write_stall(group, network):
    leader = start_members(group, floating_ip=OPTION)
    wait_marked(group)
    with write_stall.Ddl(group.lab, TTL + 2) as stall:
        assert_stays(leader, stall.left_s())
    assert_undisturbed(group)


@pytest.mark.ci
def test_leader_restores_them_or_hands_over(pair, group, network):
    first, second = pair
    network.mislead_client()
    ip(first.node, f"address delete {V4}/24 dev svc0")
    ip(first.node, f"address delete {V6}/64 dev svc0")
    wait_for("their return", lambda: present(first) == BOTH and network.client_points_to(first.node), 5)
    network.set_cable(second.node, False)
    wait_unfit(second, "needs the link svc0, which is down")
    network.set_cable(first.node, False)
    wait_for("the loss", lambda: "cannot be restored" in first.log_text(), 5)
    wait_renewals(group, 8)
    assert_undisturbed(group)  # no other member can lead
    network.set_cable(second.node, True)
    assert group.wait_leader(10, other_than=first) is second
    assert counts(group) == ["demote 0 0", "promote 0 2"]
    assert "had lost a floating IP" in second.cli("history").stdout


@pytest.mark.slice
def test_loss_in_a_hold_is_handed_over_when_that_ends(pair, group):
    first, second = pair
    hold(first)
    with frozen_keeper(first):
        ip(first.node, "address flush dev svc0")
    wait_renewals(group, 6)
    assert_undisturbed(group)
    assert first.cli("unhold").returncode == 0
    assert group.wait_leader(5, other_than=first) is second and "reason=deadline" not in first.log_text()


@pytest.mark.slice
def test_flapping_link_moves_nothing(pair, group, network):
    first, _ = pair
    for _ in range(3):
        network.set_cable(first.node, False)
        wait_for("the loss", lambda: not present(first), 5)
        network.set_cable(first.node, True)
        wait_for("their return", lambda: present(first) == BOTH, 5)
    assert_undisturbed(group)


@pytest.mark.slice
def test_member_that_cannot_have_them_says_why(pair, group):
    first, second = pair
    reload(first, floating_ip=f"{V4}/16")
    assert present(first) == BOTH and "which is a /24" in first.log_text()
    for entry, words in (
        ("10.9.6.100/24", "no address of its own in the network of the floating IP 10.9.6.100/24"),
        (f"{V4}/24 dev eth7", "needs the interface eth7"),
    ):
        reload(second, floating_ip=entry)
        wait_unfit(second, words)
        assert words in second.cli("run", "--check-config", inside=True).stderr
        assert re.search(f"FAIL  address: .*{words}", second.cli("check", inside=True).stdout)
    ip(second.node, f"address add {V4}/24 dev svc0")
    reload(second, floating_ip=OPTION)
    wait_unfit(second, "is on svc0, but galera-lease did not add it")
    assert second.terminate() == 0 and lifetimes(second)[V4] > 1e9
    ip(second.node, f"address delete {V4}/24 dev svc0")
    for right in ("net_admin", "net_raw"):
        second.prefix = ["setpriv", f"--bounding-set=-{right}"]
        wait_unfit(second.start(), "may not add and announce")
        assert second.terminate() == 0


@pytest.mark.slice
def test_reload_adds_only_free_addresses(group, network):
    leader = group.add(1, address="fd00:9:7::/64")
    start_members(group)
    for entry in (f"{V4}/24", f"{V6}/64"):
        network.client_ip(f"address add {entry} dev br0 {'nodad' * (':' in entry)}")
        reload(leader, floating_ip=entry)
        wait_for(
            "the conflict",
            lambda: f"answers for the floating IP {entry[:-3]}" in leader.cli("status").stdout,
            5,
        )
        assert not present(leader)
        network.client_ip(f"address delete {entry} dev br0")
    for option, wanted in ((OPTION, BOTH), (f"{V4} dev svc0", {V4}), ("", set())):
        reload(leader, floating_ip=option)
        wait_for(f"only {wanted}", lambda: present(leader) == wanted, 5)
    assert "option=address" not in leader.log_text()
    assert_undisturbed(group)


@pytest.mark.slice
@pytest.mark.parametrize("then", ["resume", "option removed", "orphan"])
def test_sidecar_and_guardian_are_killed(pair, group, then):
    first, _ = pair
    hold(first)
    guardian = first.guardian()
    freeze(guardian)
    first.kill()
    os.kill(guardian, signal.SIGKILL)
    if then == "orphan":
        orphan = (LIBEXEC / "galera-lease-guardian", "--orphan", group.lease, first.run, first.state)
        sh("flock", str(first.state / "lock"), "true")
        sh(*first.node.inside(), *map(str, orphan))
        assert not present(first)
    elif then == "resume":
        assert_stays(first.start(), 2)
        assert_undisturbed(group)
    else:
        del first.options["floating_ip"]
        first.start()
        wait_for("their removal", lambda: first.role() == "leader" and not present(first), 5)


@pytest.mark.parametrize(
    "options, words",
    [
        ({"floating_ip": V4, "ttl": "3s"}, "needs a ttl that is at least 3s longer than renew"),
        ({"floating_ip": [f"{V4}/24", V4]}, "has the address of another entry"),
    ],
)
def test_configuration_is_refused(group, options, words):
    member = group.add(1, **options)
    member.write_config()
    done = member.cli("run", "--check-config")
    assert done.returncode == 2 and words in done.stderr


@pytest.mark.slice
def test_shortest_ttl_has_no_gap(group, network):
    member = group.add(1, floating_ip=OPTION, ttl="4s", http_listen="127.0.0.1:8008")
    member.derived_times = True
    assert_stays(start_members(group), 6)
    fetch = "import urllib.request as r; print(r.urlopen('http://127.0.0.1:8008/metrics').read().decode())"
    metrics = sh(*member.node.inside(), "env", "-i", "/usr/bin/python3", "-c", fetch)
    assert f'floating_ip_present{{lease="{group.lease}",address="{V4}"}} 1' in metrics
