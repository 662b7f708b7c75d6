"""Debian's ansible-core runs the packaged role and its example playbook, through SSH."""

import base64
import json
import os
import re
import shutil
import subprocess

import activity
import drills
import pytest
from cmon_hosts import controller_pid
from machines import ADDRESS
from product import ROOT
from steps import switch_over, track_changes, write

pytestmark = pytest.mark.bookworm

ROLES, PLAYBOOK = "usr/share/ansible/roles", "usr/share/doc/galera-lease/examples/playbook.yml"


class Ansible:
    """Its control node shares the network of the third machine.

    The hosts have no sudo. Ansible is not told that ssh logs in as root, so `become` would try sudo."""

    def __init__(self, hosts, package, directory):
        self.hosts, self.dir, self.output = hosts, directory, ""
        shutil.copy(package, directory / "galera-lease.deb")
        subprocess.run(["dpkg-deb", "--extract", package, directory], check=True)
        playbook = (directory / PLAYBOOK).read_text().replace("10.0.0.", ADDRESS).replace("node", "h")
        (directory / "playbook.yml").write_text(playbook)
        lines = "".join(f"{m.name} ansible_host={m.address}\n" for m in hosts.machines)
        (directory / "inventory").write_text(f"[controllers]\n{lines}")

    def play(self, *flags, fails=False, **variables):
        """Returns the names of the hosts that have changed."""
        control = self.hosts.machines[2]
        ssh = control.root / "root/.ssh"
        environment = {
            "PATH": "/usr/bin:/bin",
            "LC_ALL": "C.UTF-8",
            "HOME": str(self.dir),
            "ANSIBLE_ROLES_PATH": str(self.dir / ROLES),
            "ANSIBLE_PYTHON_INTERPRETER": "/usr/bin/python3",
            "ANSIBLE_PIPELINING": "yes",
            "ANSIBLE_SSH_ARGS": f"-F none -i {ssh}/id_ed25519 -o UserKnownHostsFile={ssh}/known_hosts "
            f"-o ControlMaster=auto -o ControlPersist=10s -o ControlPath=/run/ssh-{os.getpid()}-%h-%r",
        }
        extra = json.dumps({f"galera_lease_{name}": value for name, value in variables.items()})
        command = ["ansible-playbook", "-v", "--diff", "-i", "inventory", "-e", extra, *flags, "playbook.yml"]
        done = subprocess.run(
            ["nsenter", f"--net=/run/netns/{control.label}", *command],
            cwd=self.dir,
            env=environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=600,
        )
        self.output = done.stdout + done.stderr
        (self.dir / "output").write_text(self.output)
        assert (done.returncode != 0) == fails and "WARNING" not in done.stderr, self.output[-3000:]
        return re.findall(r"(?m)^(h\d) +: ok=\d+ +changed=[1-9]", done.stdout)


@pytest.fixture
def ansible(hosts, package, tmp_path):
    """The hosts lack galera-lease, and the controller runs on the second one."""
    hosts.may_run_without_lease = True
    hosts.purge()
    hosts.machines[1].run("systemctl enable --quiet --now cmon")
    write(hosts.machines[1], "etc/cmon.d/cluster.cnf", "of h2\n")
    try:
        yield Ansible(hosts, package, tmp_path)
        hosts.assert_exclusive()
    finally:
        hosts.on_all(lambda m: m.run("systemctl stop galera-lease@cmon", check=False))
        hosts.reinstall()
        hosts.on_all(lambda m: m.run("rm -rf /etc/cmon.d /var/cache/galera-lease.deb"))
        hosts.on_all(lambda m: m.run(f"ip address flush to {ADDRESS}100"))


def starts(hosts):
    return [span.host for span in activity.spans(hosts.machines)]


@pytest.mark.slice
def test_role_sets_up_three_hosts_and_then_changes_nothing(ansible, hosts):
    first, second, _ = hosts.machines
    assert ansible.play("--check") == ["h1", "h2", "h3"]
    assert not (second.root / "usr/bin/galera-lease").exists()
    assert ansible.play() == ["h1", "h2", "h3"]
    for name in ("password", "cmon.key"):
        secret = first.root / "etc/galera-lease" / name
        assert secret.stat().st_mode & 0o077 == 0
        assert secret.read_text().strip() not in ansible.output
        assert base64.b64encode(secret.read_bytes()).decode() not in ansible.output
    with track_changes(first) as on_follower, track_changes(second) as on_leader:
        assert ansible.play() == []
    assert not on_follower and not on_leader and starts(hosts) == ["h2"]
    assert "Rank: h2=1, h1=2, h3=3" in first.run("galera-lease list --long").stdout
    switch_over(second, first)
    assert (first.root / "etc/cmon.d/cluster.cnf").read_text() == "of h2\n"
    assert f"{ADDRESS}100/24" in first.run("ip address").stdout


@pytest.mark.slice
def test_role_checks_refuses_and_applies_settings(ansible, hosts):
    first, second, third = hosts.machines
    hosts.on_all(lambda m: m.run("apt-get install -qy /root/build-deb/galera-lease_*.deb"))
    plain = {"package": "", "sync": []}
    assert ansible.play("--check", **plain) == ["h2"] and not (second.root / drills.CONFIG).exists()
    first.run("systemctl start cmon")
    assert ansible.play(fails=True, **plain) == [] and "set galera_lease_first_host" in ansible.output
    ansible.play(first_host="h2", settings={}, **plain)
    assert controller_pid(first) == "0" and hosts.leader() is second
    hosts.clear_activity()
    text = (second.root / drills.CONFIG).read_text()
    for wrong in ({"tll": "12s"}, {"floating_ip": f"{third.address_v6}/64"}):
        assert set(ansible.play(settings=wrong, fails=True, **plain)) <= {"h2"}
        assert [(m.root / drills.CONFIG).read_text() for m in hosts.machines] == [text] * 3
    plain["settings"] = {"ttl": "12s"}
    with track_changes(second) as changed:
        assert ansible.play("--check", **plain) == ["h1", "h2", "h3"]
        assert ansible.play("--check", package="") == ["h2"]
    assert not changed
    ansible.play(allow_handover=False, fails=True, **plain)
    assert starts(hosts) == ["h2"]
    assert ansible.play(**plain) == ["h2"] and len(starts(hosts)) == 2
    assert first.run("mariadb -Ne 'SELECT ttl_ms FROM galera_lease.lease'").stdout == "12000\n"
    assert ansible.play("--check", **plain) == []


@pytest.mark.slice
def test_role_becomes_root_or_explains_why_not(hosts, package, tmp_path):
    ansible = Ansible(hosts, package, tmp_path)
    hosts.on_all(lambda m: m.run("install -Dm644 -t ~worker/.ssh /root/.ssh/authorized_keys"))
    try:
        assert ansible.play("--user=worker", fails=True) == []
        assert re.search("h1 cannot become root. Log in as root .* sudo: not found", ansible.output)
        hosts.on_all(lambda m: m.run("sed -i '1i auth sufficient pam_permit.so' /etc/pam.d/su"))
        ansible.play("--user=worker", "--become-method=su", "--check", package="", sync=[], settings={})
    finally:
        hosts.on_all(lambda m: m.run("rm -r ~worker/.ssh; sed -i '1{/pam_permit/d}' /etc/pam.d/su"))


@pytest.mark.slice
def test_role_moves_only_an_address(hosts, package, tmp_path, proxies):
    ansible = Ansible(hosts, package, tmp_path)
    settings = {"floating_ip": "10.79.0.100/24", "track_unit": "haproxy", "neighbours": ["10.79.0.250"]}
    lease = {"name": "haproxy", "package": "", "units": [], "sync": [], "first_host": "h2"}
    assert ansible.play("--limit=h1,h2", settings=settings, **lease) == ["h1", "h2"]
    proxies.wait_served(proxies.second)
    assert ansible.play("--limit=h1,h2", settings=settings, **lease) == []
    proxies.second.run("systemctl stop haproxy")
    proxies.wait_served(proxies.first)


@pytest.mark.slice
def test_role_takes_over_a_daemon_with_scripts(hosts, package, tmp_path, scripts):
    ansible, app = Ansible(hosts, package, tmp_path), scripts("played")
    example = (ROOT / "docs/guides/ansible.md").read_text().split("## Start and stop scripts")[1]
    settings = dict(re.findall(r"(?m)^  (\w+): (.*)", app.renamed(example.split("```")[1])))
    lease = {"name": app.name, "package": "", "units": [], "sync": [], "settings": settings}
    app.start_copy(app.second)
    assert ansible.play("--limit=h1,h2", **lease) == ["h1", "h2"]
    assert ansible.play("--limit=h1,h2", **lease) == []
    assert len(app.spans(app.second)) == 2 and not app.spans(app.first)
    app.move_to(app.first)
    app.wait_work(app.first)


@pytest.mark.slice
def test_role_passes_values_unchanged(hosts, package, tmp_path):
    first = hosts.machines[0]
    command, pattern = """sh -c 'exec sleep 9996' "$HOME" ~ a\\ b""", "$HOME*"
    first.run("mkdir -p /srv/values")
    lease = {"name": "values", "package": "", "units": [], "settings": {}, "command": command}
    try:
        ansible = Ansible(hosts, package, tmp_path)
        ansible.play("--limit=h1", sync=["/srv/values"], sync_exclude=[pattern], **lease)
        ansible.play("--limit=h1", fails=True, **{**lease, "command": "sleep 9995"})
        config = (first.root / "etc/galera-lease/values.conf").read_text()
        assert json.dumps(command) in config and json.dumps(pattern) in config
    finally:
        first.run("galera-lease disable --lease values; rm -rf /etc/galera-lease/values.* /srv/values")


@pytest.mark.slice
def test_role_upgrades_a_release_with_one_handover(ansible, hosts, released_package):
    """The package refuses first. The same run then adds synced files and a floating IP."""
    first, second, third = hosts.machines
    for machine in hosts.machines:
        shutil.copy(released_package, machine.root / "root/released.deb")
        machine.run("apt-get install -qy /root/released.deb")
    second.run("galera-lease enable --unit cmon.service")
    hosts.join([first, third], first=second)
    hosts.wait_settled()
    first.run("mariadb -e 'REVOKE INSERT ON galera_lease.member_detail FROM galera_lease_sidecar'")
    ansible.play(fails=True)
    assert "INSERT on member_detail" in ansible.output
    assert all(" 0.7.0" in machine.run("galera-lease version").stdout for machine in hosts.machines)
    first.run("galera-lease init")
    assert ansible.play() == ["h1", "h2", "h3"]
    leader = hosts.leader()
    assert starts(hosts) == ["h2", leader.name] and f"{ADDRESS}100/24" in leader.run("ip address").stdout
    versions = "mariadb -Ne 'SELECT DISTINCT sidecar FROM galera_lease.member'"
    assert leader.run(versions).stdout.split() == leader.run("galera-lease version").stdout.split()[1:]
    assert "the account is not confined" in leader.run("galera-lease check").stdout
    leader.run("galera-lease init --confine cmon")  # the role cannot know all leases of the account
    report = leader.run("galera-lease check").stdout
    assert "\nWARN" not in report, report
    assert ansible.play() == []
    drills.cut_leader_off(hosts, "all")
