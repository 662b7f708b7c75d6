"""Eight leases of all kinds on three hosts. The jobs of docs/many-leases.md, with its commands, in order."""

import json
import re
import subprocess
import urllib.parse

import pytest
from cmon_hosts import Hosts
from machines import ADDRESS
from product import ROOT
from steps import wait_for, write

pytestmark = pytest.mark.slice
SLEEPS = "[Service]\nExecStart=/bin/sleep infinity\n"
FILES = {
    "etc/systemd/system/pool.target": "[Unit]\nWants=pool.service\n",
    "etc/systemd/system/pool.service": f"[Unit]\nPartOf=pool.target\n{SLEEPS}",
    "etc/systemd/system/report.timer": "[Timer]\nOnCalendar=*:*:0/20\n",
    "etc/systemd/system/report.service": "[Service]\nType=oneshot\nExecStart=/bin/true\n",
    "etc/systemd/system/wiki.service": SLEEPS,
    "etc/systemd/system/proxy.service": SLEEPS,
    "srv/wiki/page": "text\n",
    "opt/batch/ctl": "#!/bin/sh\ncase $1 in\nstart) /opt/batch/run infinity & echo $! >/run/batch/pid ;;\n"
    'stop) kill "$(cat /run/batch/pid)" ;;\nesac\n',
}
LEASES = {  # besides cmon
    "batch": "--promote '/opt/batch/ctl start' --demote '/opt/batch/ctl stop' --pid-file /run/batch/pid "
    "--run-as root",
    "lines": "--for-commands worker",
    "pool": "--unit pool.target",
    "proxy": f"--unit proxy --floating-ip {ADDRESS}77/24",
    "queue": "--command '/opt/queue/run infinity' --run-as worker",
    "report": "--unit report.timer",
    "wiki": "--unit wiki --sync /srv/wiki",
}
DAEMONS = sorted({"cmon", *LEASES} - {"lines"})
PROMETHEUS = """global: {{scrape_interval: 5s, evaluation_interval: 5s}}
rule_files: ["{rules}"]
scrape_configs:
- job_name: galera-lease
  static_configs:
  - targets: {targets}
"""


def commands(heading):
    """The commands in that section of the page."""
    page = (ROOT / "docs/many-leases.md").read_text()
    section = page.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"(?m)^    +((?:galera-lease|scp|apt|rm) .*)", section)


def install_programs(machine):
    for path, text in FILES.items():
        write(machine, path, text, 0o755 if text.startswith("#!") else 0o644)
    machine.run("for n in batch queue late; do install -D /bin/sleep /opt/$n/run; done")
    machine.run("systemctl daemon-reload")


def listed(machine):
    return {
        one["lease"]: one for one in json.loads(machine.run("galera-lease list --json", check=False).stdout)
    }


def wait_standbys(machine, count):
    def counts():
        table = machine.run("galera-lease list", check=False).stdout
        print(table)
        return {cells[1]: cells[3] for cells in map(str.split, table.splitlines()[1:9]) if len(cells) > 3}

    wait_for("the standbys", lambda: {count} == set(map(counts().get, DAEMONS)), 90, 2)


def get(machine, url):
    return machine.run(
        f"python3 -c 'import urllib.request as u; print(u.urlopen(\"{url}\").read().decode())'"
    )


def served(machine):
    return sorted(
        re.findall(r'galera_lease_up{lease="(\w+)"} 1', get(machine, "http://localhost:8008/metrics").stdout)
    )


@pytest.fixture(scope="module")
def site(fleet):
    first, *others = fleet.machines
    Hosts(fleet).wait_settled()
    for machine in fleet.machines:
        install_programs(machine)
    [web] = commands("One port for all leases")
    first.run(web)  # so all but cmon are later leases
    for name, flags in LEASES.items():
        first.run(f"galera-lease enable --lease {name} {flags}")
    for machine in others:
        machine.run(f"scp -rp {first.address}:/etc/galera-lease /etc/ && galera-lease enable --all")
    wait_standbys(first, "2")
    yield fleet.machines
    Hosts(fleet).assert_exclusive()
    for machine in reversed(fleet.machines):
        machine.run("galera-lease web --off; galera-lease undrain", check=False)
        for name in LEASES:
            machine.run(f"galera-lease disable --lease {name}; rm -f /etc/galera-lease/{name}.*", check=False)
        machine.run(
            "systemctl stop pool.target report.timer wiki proxy; rm -r /opt/batch /opt/queue /opt/late",
            check=False,
        )
        machine.run(f"cd / && rm -f {' '.join(FILES)} && systemctl daemon-reload")


@pytest.fixture
def alerts(site, tmp_path):
    """Prometheus runs beside the second host. Returns a function that gives its alerts by their state."""
    config = tmp_path / "prometheus.yml"
    rules = ROOT / "packaging/prometheus/galera-lease.rules.yml"
    config.write_text(PROMETHEUS.format(rules=rules, targets=[f"{m.address}:8008" for m in site]))
    server = subprocess.Popen(
        ["nsenter", f"--target={site[1].pid1()}", "--net", "prometheus", f"--config.file={config}"]
        + [
            f"--storage.tsdb.path={tmp_path / 'data'}",
            "--web.listen-address=127.0.0.1:9090",
            "--log.level=warn",
        ]
    )

    def query(text):
        url = f"http://127.0.0.1:9090/api/v1/query?query={urllib.parse.quote(text)}"
        return [row["metric"] for row in json.loads(get(site[1], url).stdout)["data"]["result"]]

    def scrapes_all():
        return (
            site[1].run("ss -ltn | grep -q :9090", check=False).returncode == 0
            and len(query("galera_lease_up == 1")) == 24
        )

    try:
        wait_for("24 leases from three targets", scrapes_all, 60, 3)
        assert len(query("up == 1")) == 3
        yield lambda state: sorted(one["alertname"] for one in query(f'ALERTS{{alertstate="{state}"}}'))
    finally:
        server.terminate()
        server.wait()


def test_each_host_serves_and_checks_all(site):
    for machine in site:
        assert served(machine) == sorted([*DAEMONS, "lines"])
        assert "Nothing to change" in machine.run("galera-lease enable --all").stdout
        print(machine.run("galera-lease check; galera-lease status").stdout)
        machine.run("galera-lease check")
    assert not re.search(r" [0-9a-f]{8} ", site[0].run("galera-lease list").stdout)
    assert "nobody" in site[0].run("ps -o user= -p $(pgrep -f ^galera-lease-web)").stdout


def test_patch_a_host(site):
    first, second, _ = site
    drain, upgrade, undrain = commands("Patch a host")
    assert upgrade.startswith("apt ")
    first.run(drain)
    assert first.name not in {one["holder"] for one in listed(second).values()}
    line = first.run("runuser -u worker -- galera-lease run --lease lines -- echo ran", check=False)
    assert (line.returncode, line.stdout) == (125, "") and "new kernel" in line.stderr
    first.reboot()
    first.wait_up()
    Hosts(first.fleet).wait_database()
    second.run("galera-lease enable --lease late --command '/opt/late/run infinity' --run-as worker")
    first.run(
        f"scp -p {second.address}:/etc/galera-lease/late.conf /etc/galera-lease/; galera-lease enable --all"
    )
    wait_for("its port", lambda: "late" in served(first), 30, 1)
    wait_for("the reason", lambda: "drained" in json.dumps(listed(second)["late"]["warnings"]), 30, 1)
    assert second.run("galera-lease list", check=False).stdout.count("drained since") == 1
    second.run("galera-lease step-down --all", check=False)
    assert first.name not in {one["holder"] for one in listed(second).values()}

    disable, forget, delete, remove = (line.replace("app", "late") for line in commands("Remove a lease"))
    first.run(disable)
    assert "this host has left late" in first.run("galera-lease enable --all").stderr
    assert first.run("systemctl is-active galera-lease@late", check=False).returncode != 0
    wait_for(
        "the end of its route",
        lambda: '"late"' not in get(first, "http://localhost:8008/metrics").stdout,
        30,
        1,
    )
    second.run(disable)
    assert "still has members" in second.run(f"{delete} --yes", check=False).stderr
    for machine in first, second:
        second.run(forget.replace("node1", machine.name))
    second.run(f"{delete} --yes")
    for machine in first, second:
        machine.run(f"bash -c '{remove}' && test ! -e /etc/galera-lease/late.conf")
    assert "late" not in second.run("mariadb -Ne 'SELECT lease FROM galera_lease.leader'").stdout
    first.run(undrain)
    wait_standbys(second, "2")


def test_lease_for_commands_is_removed_and_set_up_again(site):
    first = site[0]
    disable, _, delete, remove = (line.replace("app", "once") for line in commands("Remove a lease"))
    for _ in range(2):
        first.run("galera-lease enable --lease once --for-commands worker")
        first.run(f"runuser -u worker -- galera-lease run --lease once -- true && {disable}")
        [drop] = re.findall(r"DROP USER .*;", first.run(f"{delete} --yes").stdout)
        first.run(f"""mariadb -e "{drop}" && bash -c '{remove}'""")


def test_dead_host_is_one_alert_and_is_replaced(site, alerts, hosts_without_a_node):
    first, second, third = site
    for name, one in listed(first).items():
        if name in DAEMONS and one["holder"] != third.name:
            first.run(f"galera-lease switchover --lease {name} --to {third.name}")
    wait_standbys(first, "2")
    assert alerts("firing") == []
    third.power_off()
    try:
        # With two database nodes left, the loss of another host would end the quorum.
        expected = ["GaleraLeaseFailover", "GaleraLeaseMemberDown", "GaleraLeaseNoFailover"]
        wait_for("the alerts", lambda: set(expected) <= set(alerts("firing")), 240, 5)
        assert (alerts("firing"), alerts("pending")) == (expected, [])
        print(first.run("galera-lease list", check=False).stdout)
        said = first.run("galera-lease check", check=False).stdout
        print(said, first.run("galera-lease history --handovers").stdout)
        assert len(re.findall(rf"(?m)^(WARN|FAIL).*{third.name}", said)) == 1

        new = hosts_without_a_node[0]
        install_programs(new)
        subprocess.run(["cp", "-a", first.root / "root/.ssh", new.root / "root"], check=True)
        new.run("rm -r /etc/galera-lease/*")
        forget, *join = commands("Replace a host")
        assert len(join) <= 3
        first.run(forget.replace("node3", third.name))
        for line in join:
            print(new.run(line.replace("node1", first.address)).stdout)
        wait_for(
            "the new member",
            lambda: all(new.name in {m["name"] for m in listed(first)[n]["members"]} for n in DAEMONS),
            30,
        )
        assert not any(third.name in {m["name"] for m in one["members"]} for one in listed(first).values())
        wait_for("its port", lambda: served(new) == sorted([*DAEMONS, "lines"]), 30, 1)
        for name in DAEMONS:
            new.run(f"galera-lease disable --lease {name}")
    finally:
        third.boot()
        third.wait_up()
    wait_standbys(first, "2")
