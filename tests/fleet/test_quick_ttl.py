"""enable --quick-ttl, for a new lease and for a running one (docs/failover.md)."""

import re
import time

import pytest
import shapes
from leases import SECOND, now
from machines import ADDRESS
from steps import wait_for

pytestmark = pytest.mark.slice
PROMISE = re.compile(
    r"With a quick ttl of 3s, a failover takes about 3\.2 s\. If the lost host has a database node, it takes "
    r"about 6\.\d s\. The leader rides out a pause of up to 1\.9 s.* A fence has \d+ms"
)


def takeover_s(lease, follower):
    return (lease.status(follower).get("takeover_ms") or 1e9) / 1000


def wait_takeover(lease, seconds):
    """The follower's own figure, which check and list repeat."""
    _, follower = lease.wait_settled()
    wait_for(f"a takeover in {seconds} s", lambda: abs(takeover_s(lease, follower) - seconds) < 0.5, 40, 0.3)


def test_new_lease_fails_over_early_and_survives_another_host(install, hosts):
    lease, third = install(shapes.daemon("swift")), hosts.machines[2]
    lease.start_by_hand()
    assert "With a quick ttl of 3s" in lease.enable("--quick-ttl 3s --dry-run").stdout
    assert PROMISE.search(" ".join(lease.enable("--quick-ttl 3s").stdout.split()))
    assert 'ttl = "10s";\nquick_ttl = "3s";' in (lease.first.root / lease.config).read_text()
    lease.join()
    wait_takeover(lease, 3.2)
    lease.wait_clean()
    pid = lease.main_pid(lease.first)
    try:
        third.set_link(False)
        assert "fewer than three" in lease.wait_warning(lease.first, "quick-ttl-unused", 40)["text"]
    finally:
        third.set_link(True)
    hosts.wait_database()
    wait_takeover(lease, 3.2)
    assert lease.main_pid(lease.first) == pid
    cut = now()
    try:
        lease.first.set_link(False)
        lease.wait_work(lease.second, started_after=cut)
    finally:
        lease.first.set_link(True)
    assert lease.spans(lease.second, "main")[0].begin - cut < 9 * SECOND, "the ttl would take 10 s"
    hosts.wait_database()


def change(lease, value):
    """Returns what enable has printed on the leader. The controller moves once."""

    def wait_restart(machine):
        wait_for("a new sidecar", lambda: lease.status(machine).get("pid") not in (None, old[machine]), 30)

    leader, follower = lease.wait_settled()
    pid, old = lease.main_pid(leader), {m: lease.status(m)["pid"] for m in lease.machines}
    printed = lease.run(leader, f"enable --quick-ttl {value}").stdout
    lease.run(follower, f"enable --quick-ttl {value}")
    wait_restart(follower)
    lease.wait_role(follower, "follower")
    time.sleep(4.5)  # the leader hands over only once it has seen two heartbeats of the follower
    assert lease.main_pid(leader) == pid and "galera-lease switchover" in printed
    if value == "0":
        time.sleep(8)  # a leader waits that long before it reports an unused quick ttl
        checked = lease.run(leader, "check", check=False).stdout
        assert "quick_ttl, too" not in checked and "galera-lease switchover" in checked, checked
    lease.run(leader, "switchover")
    wait_restart(leader)
    print(printed)
    return printed


def test_running_lease_changes_to_it_and_back(install):
    lease = install(shapes.daemon("later"))
    lease.adopt()
    original = (lease.first.root / lease.config).read_text()
    assert PROMISE.search(" ".join(change(lease, "3s").split()))
    wait_takeover(lease, 3.2)
    lease.wait_clean()
    lost = now()
    lease.fence(lease.second)
    assert lease.spans(lease.first, "main")[-1].begin - lost < 7 * SECOND, "the ttl would take 10 s"
    assert "quick ttl of" not in change(lease, "0")
    wait_takeover(lease, 10.6)
    lease.wait_clean()
    assert [(m.root / lease.config).read_text() for m in lease.machines] == [original] * 2
    assert sum(len(lease.spans(m, "main")) for m in lease.machines) == 4


def assert_refused(done, *words):
    print(done.stdout, done.stderr)
    assert done.returncode == 2 and all(word in done.stdout + done.stderr for word in words)


def test_time_that_cannot_be_kept_is_refused(install):
    lease = install(shapes.daemon("hasty"))
    lease.start_by_hand()
    config = lease.first.root / lease.config
    done = lease.enable(f"--quick-ttl 3s --floating-ip {ADDRESS}121/24", check=False)
    assert_refused(done, "floating IP", "The shortest time that fits is 3200ms")
    assert_refused(lease.enable("--quick-ttl 10s", check=False), "not shorter than the ttl")
    assert not config.exists()
    lease.enable()
    text = config.read_text() + 'kill_budget = "3s";\n'
    config.write_text(text)
    done = lease.run(lease.first, "enable --quick-ttl 3s", check=False)
    assert_refused(done, "budgets", "The shortest time")
    assert config.read_text() == text
