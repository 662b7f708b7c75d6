"""R28: an edit and a reload end in the same state as `enable`, for each option that a reload accepts.

Two leases are twins. One gets each change by `enable`, with its flag if there is one."""

import json
import re
import time

import product
import pytest
from shapes import Shape
from steps import wait_for, write

TLS = "/etc/mysql/tls"
FLAGS = {"floating_ip", "neighbours", "sync", "sync_exclude", "extra_hooks"}
# In order. Options that need each other share a row. None removes an option, and # is a twin's digit.
CHANGES = [
    {"floating_ip": ["10.78.0.11#/24"]},
    {"neighbours": ["10.78.0.3"]},
    {"sync_key_file": "/etc/galera-lease/twin#.key"},
    {"sync": ["/srv/twin#/a"]},
    {"sync": ["/srv/twin#/a", "/etc/twin#"]},
    {"sync_exclude": ["*.log"]},
    {"extra_hooks": "/usr/local/sbin/twin#-hook"},
    {"controller_exclude": "cron.service"},
    {"controller_accept_risk": True, "controller_untracked": False},
    {"controller_recycles": True, "timer_catch_up": False},
    {"endpoints": ["unix:/run/mysqld/mysqld.sock", "10.78.0.3:3306"], "own_node_first": False},
    {"controller_endpoint": "unix:/run/mysqld/mysqld.sock"},
    {"tls_ca": f"{TLS}/ca.pem", "tls_cert": f"{TLS}/server.pem", "tls_key": "/srv/twin#/key"},
    {"tls_fingerprint": ":".join(["AB"] * 20)},
    {"tls_by_password": True, "tls_ca": None, "tls_cert": None, "tls_key": None, "tls_fingerprint": None},
    {"tls_proof_for": "galera_lease"},
    {"tls": False, "tls_by_password": None, "tls_proof_for": None},
    {"http_listen": "0.0.0.0:811#", "http_tls_cert": f"{TLS}/server.pem", "http_tls_key": "/srv/twin#/key"},
    {"check_failures": 100, "restarts": 2, "restart_window": "1m", "start_timeout": "4m"},
    {"health_url": "https://10.78.0.1:811#/status", "health_ca": f"{TLS}/ca.pem"},
    {"health_text": "twin", "health_timeout": "3s", "health_ca": None, "health_pin": f"{TLS}/server.pem"},
    {"files": ["/etc/debian_version"], "ignore_lines": ["^own"], "require_match": True, "sync_pause": False},
    {"webhooks": b'({url = "http://127.0.0.1:9/";})', "notify_budget": "5s"},
    {"priority": 90, "prefer": ["h1"], "failback_after": "1h", "track_grace": "9s"},
    {"address": "twin.invalid", "controller_version": "7", "controller_port": 80},
    {"http_redirect": "https://{address}/", "history_days": 9, "log_level": "warning"},
    {"stop_timeout": "3s", "stall_timeout": "2h"},
]


def test_each_reloadable_option_has_a_change():
    table = (product.ROOT / "sidecar/config/options.c").read_text()
    reloadable = set(re.findall(r'\{"(\w+)",[^"]*OPTION_RELOADABLE', table))
    assert {option for change in CHANGES for option in change} == reloadable


def make_twin(install, digit):
    name = f"twin{digit}"
    files = {
        f"{name}.service": "[Service]\nExecStart=/bin/sleep infinity\n",
        f"/usr/local/sbin/{name}-hook": f"#!/bin/sh\necho $GALERA_LEASE_HOOK >>/run/{name}.hooks\n",
        f"/srv/{name}/a/file": "a\n",
        f"/etc/{name}/file": "b\n",
    }
    prepare = f"install -m 600 {TLS}/server.key /srv/{name}/key"
    options = f"--unit {name} --track-unit ssh"
    lease = install(Shape(name, [f"{name}.service"], files, parts=(), options=options, prepare=prepare))
    lease.paths.add(f"etc/galera-lease/{name}.key")
    lease.adopt(works=False)
    return lease


def edit(lease, machine, change):
    text = (machine.root / lease.config).read_text()
    for option, value in change.items():
        text = re.sub(rf"(?m)^{option} = .*\n", "", text)
        if value is not None:
            value = value.decode() if isinstance(value, bytes) else json.dumps(value)
            text += f"{option} = {value};\n".replace("#", lease.name[-1])
    write(machine, lease.config, text)


def by_reload(lease, machine, change):
    edit(lease, machine, change)
    return machine.run(f"systemctl reload {lease.sidecar}", check=False)


def by_enable(lease, machine, change):
    (option, value), *_ = change.items()
    if option not in FLAGS:
        edit(lease, machine, change)
        return lease.run(machine, "enable", check=False)
    flag = option.replace("_", "-").replace("neighbours", "neighbour")
    value = value[-1] if isinstance(value, list) else value
    return lease.run(machine, f"enable --{flag} '{value.replace('#', lease.name[-1])}'", check=False)


def state(lease, machine):
    name, status = lease.name, lease.status(machine)
    found = json.loads(lease.run(machine, "check --json", check=False).stdout)["findings"]
    host = machine.run(
        f"tail -n +1 /etc/systemd/system/*{name}*.d/* /etc/needrestart/conf.d/*{name}* /run/{name}.hooks; "
        f"ls /etc/galera-lease/{name}* /run/galera-lease/{name}/re*; "
        f"ip -o address | grep -o '10.78.0.11{name[-1]}.*host0'; "
        f"grep -E 'CapBnd|Seccomp:' /proc/{status.get('pid')}/status; "
        f"cut -d ' ' -f 1,3 /run/galera-lease/{name}/options | tail -n +3",
        check=False,
    )
    lines = [status.get("role", ""), *host.stdout.splitlines()]
    lines += [f"{one['text']}: {one['fix']}" for one in found if one["level"] in ("WARN", "FAIL", "NOTE")]
    return [re.sub(rf"(twin|11){name[-1]}", r"\1#", line) for line in lines]


def assert_same_state(twins, machine, change):
    end = time.monotonic() + 30
    while (first := state(twins[0], machine)) != (second := state(twins[1], machine)):
        assert first == second or time.monotonic() < end, (change, set(first) ^ set(second))
        time.sleep(0.5)
    assert "has not reloaded" not in str(first) and "does not move" not in str(first)


@pytest.mark.slice
def test_both_ways_end_in_the_same_state(install):
    twins = [make_twin(install, digit) for digit in (1, 2)]
    leader, follower = twins[0].machines
    pids = [twin.main_pid(leader) for twin in twins]
    for change in CHANGES:
        for machine in (leader, follower):
            for twin, way in zip(twins, (by_enable, by_reload)):
                done = way(twin, machine, change)
                assert done.returncode == 0, (change, done)
            if "sync" in change and machine is leader:
                follower.run(f"scp -p {leader.address}:/etc/galera-lease/twin?.key /etc/galera-lease")
        if set(change) & FLAGS:
            time.sleep(6)  # a follower restarts, and publishes
        for machine in (leader, follower):
            assert_same_state(twins, machine, change)
    assert [twin.main_pid(leader) for twin in twins] == pids


def test_reload_takes_the_steps_of_enable(install):
    lease = make_twin(install, 3)
    leader, follower = lease.machines
    leader.run("ip address add 10.78.0.113/24 dev host0; echo new >/etc/twin3/file")
    change = {"floating_ip": ["10.78.0.113/24"], "sync": ["/etc/twin3"]}
    change["extra_hooks"] = "/usr/local/sbin/twin3-hook"
    assert by_reload(lease, leader, change).returncode == 0
    follower.run(f"scp -p {leader.address}:/etc/galera-lease/twin3.key /etc/galera-lease")
    pid = lease.status(follower)["pid"]
    assert by_reload(lease, follower, change).returncode == 0
    wait_for("its new sandbox", lambda: lease.status(follower).get("pid", pid) != pid, 20)
    assert lease.wait_warning(follower, "pending")["action"].endswith("galera-lease switchover --lease twin3")
    lease.move_to(follower)
    assert (follower.root / "etc/twin3/file").read_text() == "new\n"
    assert follower.run("tail -n 1 /run/twin3.hooks").stdout == "promote\n"
    assert ["10.78.0.113" in m.run("ip address").stdout for m in lease.machines] == [False, True]
    lease.wait_clean()


@pytest.mark.slice
def test_reload_refuses_what_enable_refuses(install):
    lease = make_twin(install, 4)
    leader, follower = lease.machines
    leader.run("python3 -c \"import sqlite3; sqlite3.connect('/srv/twin4/db').execute('CREATE TABLE t(a)')\"")
    leader.run("install -m 4755 /dev/null /srv/twin4/tool")
    for port, (option, value, words) in enumerate(
        (
            ("floating_ip", "fd00:78::3/64", "another machine"),
            ("floating_ip", "fd00:78::1/64", "own address"),
            ("sync", "/srv/twin4/db", '"/srv/twin4/db-journal"'),
            ("sync", "/srv/twin4/tool", "/srv/twin4/tool has a setuid bit"),
        ),
        8001,
    ):
        assert by_enable(lease, leader, {option: [value]}).returncode != 0
        assert by_reload(lease, leader, {option: [value], "controller_port": port}).returncode != 0
        warning = lease.wait_warning(follower, "pending")
        assert option in warning["text"] and "on h1: galera-lease enable" in warning["action"]
        assert words in lease.run(leader, "enable", check=False).stderr and words in lease.journal(leader)
        assert str(port) in lease.run(follower, "list").stdout, "another option must still change"
        assert not lease.status(leader).get("floating_ips")
        edit(lease, leader, {option: None})
        lease.run(leader, "enable")
        lease.wait_clean()
    assert by_reload(lease, follower, {"floating_ip": ["10.78.0.114/25"]}).returncode != 0
    assert by_reload(lease, follower, {"floating_ip": None}).returncode == 0
    lease.wait_clean()
    assert by_reload(lease, leader, {"priorty": 5}).returncode != 0
    assert "--check-config" in lease.wait_warning(follower, "pending")["action"]


@pytest.mark.slice
def test_bare_signal_reports_the_missing_step(install):
    lease = make_twin(install, 5)
    leader, follower = lease.machines
    lease.run(leader, "enable --sync /srv/twin5/a")
    edit(lease, leader, {"sync": ["/srv/twin5/a", "/etc/twin5"]})
    leader.run(f"kill -HUP {lease.status(leader)['pid']}")
    warning = lease.wait_warning(follower, "pending")
    assert "/etc/twin5 is in its option sync" in warning["text"]
    leader.run(warning["action"].partition(": ")[2])
    wait_for("no warning", lambda: "pending" not in lease.warnings(follower), 10)
    assert "switchover" in lease.warnings(follower)["pending-sandbox"]["action"]


@pytest.mark.slice
def test_restart_withholds_a_refused_address(install):
    lease = make_twin(install, 6)
    leader, other = lease.machines
    lease.paths.add("etc/galera-lease/idle.conf")
    text = (leader.root / lease.config).read_text().replace("twin6", "idle")
    other.run(f"systemctl stop {lease.sidecar} && ip address add 10.78.0.116/24 dev host0")
    try:
        assert by_reload(lease, leader, {"floating_ip": ["10.78.0.116/24"]}).returncode != 0
        write(leader, "etc/galera-lease/idle.conf", text + 'floating_ip = "10.78.0.126/24";\n')
        assert by_reload(lease, leader, {"floating_ip": ["10.78.0.116/24", "10.78.0.126/24"]}).returncode != 0
        edit(lease, leader, {"priority": 90})
        leader.run(f"systemctl stop {lease.sidecar} && rm -r /run/galera-lease/twin6")  # as a boot does
        leader.run(f"systemctl start {lease.sidecar}")
        lease.wait_role(leader, "leader")
        assert "10.78.0.116, 10.78.0.126" in lease.wait_warning(leader, "address-withheld")["text"]
        assert "10.78.0.116" not in leader.run("ip address").stdout
    finally:
        other.run("ip address delete 10.78.0.116/24 dev host0")
    wait_for("the free address", lambda: "10.78.0.116" in leader.run("ip address").stdout, 20)
    assert "10.78.0.126" not in leader.run("ip address").stdout, "it belongs to another lease"
    leader.run(f"rm /etc/galera-lease/idle.conf && systemctl reload {lease.sidecar}")
    wait_for("the other address", lambda: "10.78.0.126" in leader.run("ip address").stdout, 20)
    wait_for("no warning", lambda: not {"pending", "address-withheld"} & set(lease.warnings(leader)), 20)


AS_USER = """[Service]
User=daemon
RuntimeDirectory=galera-lease/twin7
RuntimeDirectoryPreserve=yes
AmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW
"""


@pytest.mark.slice
def test_reload_with_another_user_has_only_that_users_rights(install):
    hook = "/usr/local/sbin/twin7-hook"
    files = {hook: "#!/bin/sh\n", "/srv/twin7/a/file": "a\n"}
    lease = install(Shape("twin7", [], files, parts=(), options="--command 'sleep 9997'"))
    host = lease.first
    lease.enable()
    assert "disable stops the controller here" in lease.run(host, "disable --dry-run").stdout
    password = re.search(r'(?m)^password_file = "(.*)"', (host.root / lease.config).read_text())[1]
    edit(lease, host, {"password_file": "/srv/twin7/password", "state_dir": "/srv/twin7/state"})
    host.run(
        f"systemctl stop {lease.sidecar} && rm -r /run/galera-lease/twin7 && chmod 755 /etc/galera-lease && "
        f"cp -p {password} /srv/twin7/password && chown -R daemon: /srv/twin7 /{lease.config}"
    )
    lease.write_files({f"{lease.sidecar}.service.d/user.conf": AS_USER})
    host.run(f"systemctl start {lease.sidecar}")
    lease.wait_role(host, "leader")
    assert by_reload(lease, host, {"extra_hooks": hook, "floating_ip": ["10.78.0.117/24"]}).returncode == 0
    wait_for("the address", lambda: "10.78.0.117" in host.run("ip address").stdout, 10)
    assert (
        by_reload(lease, host, {"sync": ["/srv/twin7/a"], "sync_key_file": "/etc/twin7.key"}).returncode != 0
    )
    assert not (host.root / "etc/twin7.key").exists()
    assert by_reload(lease, host, {"sync_key_file": "/srv/twin7/key"}).returncode == 0
    assert "option=extra_hooks from=" in lease.journal(host) and lease.status(host)["sync"]["snapshot"]
    assert host.run("find /srv/twin7 /run/galera-lease/twin7 -user root").stdout == ""
