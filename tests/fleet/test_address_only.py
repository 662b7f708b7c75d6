"""R26, R27: only the address moves, between hosts that all run Debian's HAProxy."""

import re
import time

import product
import pytest
from address_lease import ADDRESS, GATEWAY, NO_RESTART
from leases import kill, now

DOWNLOADS = ("keepalived",)
SLOW_START = {"haproxy.service.d/slow.conf": "[Service]\nExecStartPre=/bin/sleep 15\n"}


def test_address_follows_the_tracked_unit(proxies):
    lease, (first, second) = proxies, proxies.machines
    lease.write_files(NO_RESTART)
    standby = lease.main_pid(second)
    lease.set_up()
    epoch = lease.status(first)["epoch"]
    for verb in ("restart", "reload"):
        first.run(f"systemctl {verb} haproxy && sleep 1")
        assert lease.status(first)["epoch"] == epoch and lease.holders() == [first], verb
    since = now()
    kill(first, lease.main_pid(first))
    lease.wait_served(second)
    assert lease.gap_s(since) < 3
    assert "haproxy.service has failed" in lease.wait_warning(second, "not-elected")["text"]
    assert (lease.main_pid(first), lease.main_pid(second)) == (0, standby), "we started or stopped it"
    lease.assert_one_holder()


@pytest.mark.slice
def test_address_stays_through_many_restarts(proxies):
    proxies.set_up()
    first, since, epoch = proxies.first, now(), proxies.status(proxies.first)["epoch"]
    for _ in range(60):
        first.run("systemctl reset-failed haproxy && systemctl restart haproxy && sleep 0.3")
    assert "A tracked unit is down" not in proxies.journal(first, since)
    assert proxies.status(first)["epoch"] == epoch and proxies.holders() == [first]


@pytest.mark.slice
def test_address_stays_without_a_ready_member(proxies):
    lease, (first, second) = proxies, proxies.machines
    lease.set_up()
    lease.wait_clean()
    second.run("systemctl stop haproxy")
    lease.wait_warning(first, "no-failover")
    time.sleep(2.5)  # the leader reads the members
    first.run("systemctl stop haproxy")
    lease.wait_warning(second, "tracked-down")
    assert "haproxy.service does not run" in lease.wait_warning(second, "outage")["text"]
    assert second.run("mariadb -Ne 'SELECT kind FROM galera_lease.outages'").stdout.count("tracked-unit") == 1
    assert lease.holders() == [first]
    second.run("systemctl start haproxy")
    lease.wait_served(second, 10)
    first.run("systemctl start haproxy")
    lease.wait_clean()


@pytest.mark.slice
def test_crash_has_no_grace_and_a_restart_a_bounded_one(proxies):
    lease, (first, second) = proxies, proxies.machines
    lease.set_up()
    lease.write_files(SLOW_START)
    since = now()
    first.run("systemctl restart --no-block haproxy")
    lease.wait_served(second)
    assert 4.5 < lease.gap_s(since) < 8
    lease.wait_ready()
    time.sleep(2.5)  # the leader reads the members
    since = now()
    kill(second, lease.main_pid(second))  # Debian's unit has Restart=always
    lease.wait_served(first)
    assert lease.gap_s(since) < 3


@pytest.mark.slice
def test_hung_proxy_is_found_by_its_guide(proxies):
    lease, (first, second) = proxies, proxies.machines
    lease.set_up()
    assert "NOT tested: whether clients get an answer from haproxy" in lease.run(first, "drill --yes").stdout
    guide = (product.ROOT / "docs/address.md").read_text().split("## Find a proxy")[1]
    frontend, option, reload = re.findall(r"(?m)(?:^ {4}.*\n)+", guide)[:3]
    for machine in lease.machines:
        for path, text in ("haproxy/haproxy.cfg", frontend), ("galera-lease/haproxy.conf", option):
            with open(machine.root / "etc" / path, "a") as file:
                file.write(text)
        machine.run(reload)
    lease.wait_ready()
    try:
        second.run("systemctl kill --signal STOP haproxy")
        result = lease.run(first, "drill --yes", check=False).stdout
        assert re.search(r"h2 +failed .*health_url", result) and "h1 leads, as before" in result, result
        assert "NOT tested" not in result
    finally:
        second.run("systemctl kill --signal CONT haproxy")
        lease.run(first, "alarm ack --reason test")  # the next test has the same lease


@pytest.mark.slice
def test_enable_and_disable_speak_of_no_controller(proxies):
    first, second = proxies.machines
    first.run(f"ip address add {ADDRESS}/24 dev svc0")
    runs = [proxies.enable("--dry-run"), proxies.enable()]
    runs.append(proxies.run(first, "disable --dry-run"))
    assert "disable removes the floating IP here" in runs[-1].stdout
    proxies.join()
    runs.append(proxies.run(second, "disable"))
    second.run(f"ip address add {ADDRESS}/24 dev svc0")
    runs += [proxies.run(second, verb) for verb in ("enable", "disable")]
    proxies.run(first, "stop --reason test")
    runs.append(proxies.run(second, "enable"))
    proxies.run(first, "start")
    said = "".join(done.stdout + done.stderr for done in runs)
    assert "controller" not in said and "the floating IP is on no host" in said, said


@pytest.mark.slice
def test_mistakes_are_refused(proxies):
    address = f"--floating-ip {ADDRESS}/24"
    for flags, words in (
        ("--track-unit haproxy", "nothing would move"),
        (f"{address} --track-unit haprox", "not installed here. Did you mean haproxy.service?"),
        (f"{address} --track-unit haproxy --unit haproxy", "must run on every host"),
        (f"{address} --track-unit haproxy --sync /etc/haproxy", "needs a controller"),
        (f"{address} --track-unit haproxy --neighbour 10.97.0.254", "no other machine on the link"),
        (f"{address} --track-unit haproxy --neighbour {GATEWAY}/24", "not a plain address"),
    ):
        said = proxies.run(proxies.first, f"enable {flags}", check=False)
        assert said.returncode != 0 and words in said.stderr, flags
        assert not (proxies.first.root / proxies.config).exists()


@pytest.mark.slice
def test_gateway_moves_nothing_but_a_dead_uplink_does(proxies):
    lease, (first, second) = proxies, proxies.machines
    lease.set_up()
    epoch = lease.status(first)["epoch"]
    lease.switch_ip(f"address delete {GATEWAY}/24 dev host0")
    time.sleep(60)
    assert f"{GATEWAY} on svc0" in lease.warnings(second)["network-silent"]["text"]
    lease.switch_ip(f"address add {GATEWAY}/24 dev host0")
    time.sleep(8)
    lease.wait_clean()
    assert lease.status(first)["epoch"] == epoch and lease.holders() == [first]
    lease.set_uplink(first, False)
    lease.wait_served(second, 10)
    assert lease.holders() == [second]


@pytest.mark.slice
@pytest.mark.parametrize("prefix", ["", "/24"])
def test_move_from_keepalived_by_its_guide(proxies, prefix):
    lease, (master, backup) = proxies, proxies.machines
    lease.start_keepalived(ADDRESS + prefix)
    guide = (product.ROOT / "docs/address.md").read_text().split("## Move from keep")[1]
    guide = guide.replace("10.0.0.100", ADDRESS).replace("MASTER", master.address)
    blocks = re.findall(r"(?m)(?:^ {7}\S.*\n)+", guide)
    assert len(blocks) == 3
    since = now()
    for machine, block in zip((backup, master, backup), blocks):
        for line in block.splitlines():
            machine.run(line)
            time.sleep(6)  # a person types; two programs that fight would show now
    print(f"the longest gap: {lease.gap_s(since):.2f} s")
    lease.wait_clean()
    assert f"{ADDRESS}/24 scope global secondary dynamic" in master.run("ip address").stdout
    lease.move_to(backup)
    lease.wait_served(backup)
    assert lease.gap_s(since) < 2
    lease.assert_one_holder(since)
    lease.wait_ready()
    backup.set_link(False)
    try:
        lease.wait_served(master)
    finally:
        backup.set_link(True)
    lease.wait_ready()
