"""Under real systemd and the sidecar's sandbox: dynamic users, closed directories, and large old files."""

import pytest
from shapes import AT_BOOT, Shape
from steps import wait_for

UNIT = """[Service]
DynamicUser=yes
StateDirectory={0}
ExecStart=/bin/sh -ec 'uname -n >>/var/lib/{0}/starts; exec sleep infinity'
"""


@pytest.mark.parametrize(
    "name, directory, synced",
    [
        ("dynamic", "dynamic", "dynamic"),
        pytest.param("nested", "nested/state", "nested/state/starts", marks=pytest.mark.slice),
    ],
)
def test_dynamic_user_gets_its_files(install, name, directory, synced):
    """The unit has never run on the followers. The third host does not use libnss-systemd."""
    unit = f"{name}.service"
    files = {unit: AT_BOOT + UNIT.format(directory)}
    lease = install(Shape(name, [unit], files, parts=(), synced=(f"/var/lib/{synced}",)))
    lease.third.run("sed -i.old 's/ systemd//' /etc/nsswitch.conf")
    try:
        lease.set_up()
        lease.first.run(f"getent passwd {name}")
        hosts = [lease.first.name]
        for machine in (*lease.machines[1:], lease.first):
            lease.move_to(machine)
            hosts.append(machine.name)
            starts = machine.root / "var/lib/private" / directory / "starts"
            wait_for("its line", lambda: starts.read_text().split() == hosts, 10)
            assert "in the snapshot" not in lease.run(machine, "check", check=False).stdout
            lease.wait_members()
        assert "files-kept" not in lease.history(lease.first)
    finally:
        lease.third.run("mv /etc/nsswitch.conf.old /etc/nsswitch.conf")


@pytest.mark.slice
def test_host_joins_with_large_files_and_an_open_directory(install):
    path, unit = "/etc/closed/data", "closed.service"
    files = {unit: f"{AT_BOOT}[Service]\nExecStart=/bin/sleep infinity\n"}
    lease = install(Shape("closed", [unit], files, parts=(), synced=(path,), prepare=f"mkdir -p {path}"))
    first, second, third = lease.machines
    first.run("chown daemon /etc/closed && chmod 750 /etc/closed")
    second.run(f"truncate -s 9G {path}/dump")
    lease.set_up()
    third.run("touch /etc/closed/other")
    first.run(f"install -m 4755 /dev/null {path}/tool && galera-lease files push --lease closed")
    assert "tool has a setuid bit" in lease.run(first, "enable").stderr
    said = lease.run(third, "enable", check=False).stderr
    remedy = "chown daemon:root /etc/closed && chmod 00750 /etc/closed"
    assert "/etc/closed is root:root 0755 here" in said and remedy in said
    wait_for("the remedy on the leader", lambda: remedy in lease.run(first, "list", check=False).stdout, 30)
    third.run(remedy)
    lease.run(second, "enable --sync-exclude '*.log'")
    lease.wait_members()
    lease.move_to(second)
    assert second.run("stat -c '%U %a' /etc/closed").stdout.split() == ["daemon", "750"]
    second.run(f"test -s /etc/closed/.galera-lease-kept.*{path}/dump && test ! -e {path}/dump")
