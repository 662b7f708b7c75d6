"""What `check` says of its own host: the next boot, a tracked unit without a process, a full /run."""

import json

import pytest
from steps import wait_for

pytestmark = pytest.mark.slice
WRAPPER = {
    "relay.service": "[Unit]\nWants=relay@main.service\n[Service]\nType=oneshot\nRemainAfterExit=yes\n"
    "ExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n",
    "relay@.service": "[Unit]\nPartOf=relay.service\n[Service]\nExecStart=/bin/sleep infinity\n",
}


def remedies(lease, machine, topic):
    found = json.loads(lease.run(machine, "check --json", check=False).stdout)["findings"]
    return [each["fix"] for each in found if (each["topic"], each["level"]) == (topic, "WARN")]


def test_check_names_what_a_boot_breaks(proxies):
    lease, machine = proxies, proxies.first
    lease.set_up()
    for unit in "haproxy.service", "galera-lease@haproxy":
        for change in "disable", "enable --runtime":
            machine.run(f"systemctl {change} {unit}")
            assert remedies(lease, machine, "boot") == [f"systemctl enable {unit}"], change
        machine.run(f"systemctl disable --runtime {unit} && systemctl enable {unit}")
    lease.wait_clean()


def test_tracked_unit_without_a_process_is_named(proxies):
    lease, machine = proxies, proxies.first
    lease.write_files(WRAPPER)
    lease.set_up()
    track = """sed -i 's/^track_unit.*/track_unit = "{}";/' /etc/galera-lease/haproxy.conf""".format
    try:
        machine.run(f"systemctl enable --now relay && {track('relay.service')}")
        (remedy,) = remedies(lease, machine, "unit")
        assert remedy.endswith(": relay@main.service")
        assert remedy in lease.run(machine, "enable --dry-run", check=False).stderr
        machine.run(track("relay@main.service"))
        assert remedies(lease, machine, "unit") == remedies(lease, machine, "boot") == []
    finally:
        machine.run(f"systemctl disable --now relay && {track('haproxy.service')}")


def test_full_run_gives_no_advice_to_stop_the_leader(hosts):
    leader = hosts.leader()
    size = leader.run("findmnt -bno SIZE /run").stdout.strip()
    leader.run("mount -o remount,size=$(($(findmnt -bno USED /run) + 1000000)) /run")

    def stale_check():
        said = leader.run("cat /dev/zero >>/run/filler; galera-lease check --hooks", check=False).stdout
        return "run_dir is full" in said and said

    try:
        said = wait_for("a stale status", stale_check, 60, 1)
        assert "role is unknown" in said and "systemctl stop" not in said and "does not lead" not in said, (
            said
        )
        assert "unknown; last known: leader" in leader.run("! galera-lease status").stdout
        assert "is full, so it is unknown" in leader.run("! galera-lease disable").stderr
    finally:
        leader.run(f"mount -o remount,size={size} /run; rm /run/filler")
    assert hosts.leader() is leader
