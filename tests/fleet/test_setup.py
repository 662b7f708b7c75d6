"""A new user makes a running controller highly available, without stopping it."""

import concurrent.futures
import json

import pytest
from cmon_hosts import controller_pid
from machines import ADDRESS
from steps import switch_over, wait_for, write

KILLED_AFTER_S = (0.01, 0.05, 0.1, 0.2, 0.4, 0.8)


def test_readme_install_gives_working_config(hosts, fleet):
    """The commands already ran when the fleet was set up."""
    print("seconds for each host:", *map(round, fleet.install_seconds))
    assert max(fleet.install_seconds) < 120
    for machine in hosts.machines:
        effective = machine.run("galera-lease run --print-config").stdout
        assert f'address = "{machine.address}"' in effective
        peers = [m.address for m in hosts.machines * 2][hosts.machines.index(machine) + 1 :][:2]
        assert (
            'endpoints = ("unix:/run/mysqld/mysqld.sock", ' + ", ".join(f'"{a}:3306"' for a in peers) + ")"
            in effective
        )
        assert " 0 failed" in machine.run("galera-lease check", check=False).stdout


@pytest.mark.slice
def test_haproxy_example_follows_leader(hosts):
    """HAProxy runs the package's example. The sidecar's page stands in for the controller's user
    interface."""
    hosts.on_all(
        lambda m: m.run(
            """echo 'http_listen = "0.0.0.0:8008";' >>/etc/galera-lease/cmon.conf """
            "&& systemctl restart galera-lease@cmon"
        )
    )
    hosts.wait_settled()
    leader, (successor, client) = hosts.leader(), hosts.followers()

    def listed():
        lines = client.run("galera-lease list", check=False).stdout.splitlines()
        return {row[2]: row[0] for row in map(str.split, lines[1:4])}

    def get(path):
        return client.run(
            f"curl --silent --fail --max-time 5 http://127.0.0.1:8080{path}", check=False
        ).stdout

    def reaches(machine):
        status = json.loads(get("/status.json") or "{}")
        return status.get("member") == status.get("holder") == machine.name and len(status["members"]) == 3

    wait_for("the list", lambda: listed() == {leader.name: "l", successor.name: "f", client.name: "f"}, 30)
    example = client.run("cat $(dpkg -L galera-lease | grep 'examples/haproxy.cfg$')").stdout
    write(client, "etc/haproxy/haproxy.cfg", example.replace("10.0.0.", ADDRESS).replace(":9501", ":8008"))
    client.run("systemctl start haproxy")
    try:
        wait_for("the leader behind HAProxy", lambda: reaches(leader), 30)
        wait_for("the page", lambda: "<title>galera-lease</title>" in get("/"), 30)
        switch_over(leader, successor)
        wait_for("the next leader behind HAProxy", lambda: reaches(successor), 30)
    finally:
        client.run("systemctl stop haproxy")


@pytest.mark.slice
def test_killed_first_enable_can_be_repeated(unconfigured_hosts):
    """enable is killed with -9 at any point. A second run continues the work."""
    first, *others = unconfigured_hosts.machines
    first.run("systemctl enable --now cmon")
    pid = controller_pid(first)
    planned = first.run("galera-lease enable --unit cmon.service --dry-run").stdout
    assert 'controller_unit = "cmon.service"' in planned and "galera-lease@cmon" in planned
    assert not (first.root / "etc/galera-lease").exists()

    exit_codes = [
        first.run(
            f"timeout -s KILL {seconds} galera-lease enable --unit cmon.service", check=False
        ).returncode
        for seconds in KILLED_AFTER_S
    ]
    assert exit_codes[0] == 137, exit_codes
    first.run("galera-lease enable --unit cmon.service")
    assert unconfigured_hosts.wait_leader(30) is first and controller_pid(first) == pid

    refused = others[0].run("galera-lease enable --unit cmon.service", check=False)
    assert refused.returncode == 1 and f"scp -rp {first.address}:/etc/galera-lease /etc/" in refused.stderr
    assert not (others[0].root / "etc/galera-lease").exists()
    unconfigured_hosts.join(others)
    unconfigured_hosts.wait_settled()
    first.run("galera-lease step-down")
    assert unconfigured_hosts.wait_leader(10, other_than=first)


@pytest.mark.slice
def test_only_one_of_two_first_enables_succeeds(unconfigured_hosts):
    """One host creates the account. The other keeps no unusable password and prints advice, even if it finds
    an old password file."""
    enable = "galera-lease enable --unit cmon.service"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        results = list(pool.map(lambda m: m.run(enable, check=False), unconfigured_hosts.machines[:2]))
    assert sorted(a.returncode for a in results) == [0, 1], results
    first, second = (
        unconfigured_hosts.machines[[a.returncode for a in results].index(code)] for code in (0, 1)
    )
    password = second.root / "etc/galera-lease/password"
    assert "scp -rp" in results[unconfigured_hosts.machines.index(second)].stderr and not password.exists(), (
        results
    )
    password.parent.mkdir(exist_ok=True)
    password.write_text("Gl-left-behind\n")
    password.chmod(0o600)
    refused = second.run(enable, check=False)
    assert refused.returncode == 1 and f"scp -rp {first.address}:/etc/galera-lease /etc/" in refused.stderr, (
        refused.stderr
    )
    unconfigured_hosts.join([m for m in unconfigured_hosts.machines if m is not first], first)
    unconfigured_hosts.wait_settled()
