"""The commands of docs/guides/clustercontrol.md, on a stand-in for cmon."""

import contextlib
import re
import shutil
import time

import cmon_stand_in as stand_in
import drills
import pytest
from cmon_hosts import controller_pid
from cmon_site import (
    DOC_TEXT,
    HAPROXY,
    add_cluster,
    assert_has_files_of,
    backups,
    clusters,
    get,
    read_doc_blocks,
    run_block,
    run_lines,
    status,
    text_of,
    wait_healthy,
    without_readme_lease,
)
from machines import ADDRESS
from observers.failover import drill
from steps import switch_over, wait_for, write

UNIT_COUNT = len(stand_in.LEASED.split())
JOBS = "ALTER TABLE café COLLATE utf8mb4_0900_ai_ci\n"  # in the dump; the guide's sed must not change data


def jobs(machine, server):
    login = f"--skip-ssl --default-character-set=utf8mb4 -h {server} -u cmon -p'{stand_in.PASSWORD}'"
    return machine.run(f"mariadb {login} -Ne 'CALL cmon.list_jobs()'", check=False).stdout


def without_figures(listed):
    """The guide also leaves out the cost of file sync, and the line with its busiest file."""
    listed = re.sub(r"(?<=no known change; ).*(\n +the busiest file .*)?", "", listed)
    listed = re.sub(r"NOTE .* no gateway .*\n.*", "", listed)  # the fleet's network has none
    return re.sub(r"[\d.]+s\b|(?<=snapshot )\d+|\d+(?= file)|[\d.]+ K?B\b", "", listed).split()


def active_unit_count(machine):
    states = machine.run(f"systemctl is-active {stand_in.LEASED}", check=False).stdout.split()
    return states.count("active")


@pytest.fixture(scope="module")
def installed_site(fleet, tmp_path_factory):
    with without_readme_lease(fleet) as site:
        site.set_up(stand_in.build(tmp_path_factory.mktemp("cmon"), 1))
        yield site


@pytest.fixture
def site(installed_site):
    yield installed_site
    for machine in installed_site.machines:
        print(machine.run("journalctl -q -n 40 -u galera-lease@cmon", check=False).stdout)
    installed_site.assert_exclusive()


@pytest.fixture
def drill_site(site, endpoints):
    with drills.using(site, endpoints):
        yield site


@contextlib.contextmanager
def link_down(site, machine):
    machine.set_link(False)
    try:
        yield
    finally:
        machine.set_link(True)
        site.wait_database()


@pytest.mark.slice
def test_documented_setup_fails_over(site):
    first, *others = site.machines
    assert site.wait_ready()[0] is first
    add_cluster(first)
    assert get(first, "https://localhost/ldap").returncode == 0
    write(first, "etc/cmon/templates/my.cnf.galera", "[mysqld]\n")
    assert [active_unit_count(m) for m in site.machines] == [UNIT_COUNT, 0, 0]
    shown = re.search(r"(?ms)^```\n(.*?)^```", DOC_TEXT)[1].replace("10.0.0.", ADDRESS).replace("node", "h")
    shown = shown.replace("2.3.4", "1")
    # A member publishes its last start after its first heartbeat.
    wait_for("that list", lambda: without_figures(run_block(first, "list")) == without_figures(shown), 10)
    assert "would keep leading through a write stall" in first.run("galera-lease check --long").stdout
    assert jobs(others[1], "127.0.0.1") == JOBS
    site.wait_web_interface(others[1], first)
    redirect = others[0].run("curl -s -o /dev/null -w '%{redirect_url}' http://localhost:8008/redirect")
    assert redirect.stdout == f"https://{first.address}/"

    first.run("galera-lease files push")
    with link_down(site, first):
        successor = site.wait_leader(60, other_than=first)
        site.wait_web_interface(others[1], successor)
        assert_has_files_of(successor, first)
        for path in ("etc/cmon-ldap.cnf", "etc/cmon/templates/my.cnf.galera"):
            assert text_of(successor, path) == text_of(first, path)
        assert f"rpc_key=of-{successor.name}" in backups(successor)
        assert [active_unit_count(m) for m in site.machines] == [
            UNIT_COUNT * (m is successor) for m in site.machines
        ]
        assert get(others[1], f"https://{successor.address}:9501/").returncode == 0
        wait_healthy(successor)


@drill()
def test_documented_setup_fails_over_in_time(drill_site, endpoints):
    drill_site.wait_ready()
    drills.cut_leader_off(drill_site, endpoints)


@pytest.mark.slice
def test_each_host_may_log_in_to_a_new_cluster(site):
    """The fleet's own cluster stands for the managed one."""
    primary = site.machines[0]
    site.drop_accounts()
    assert JOBS not in [jobs(machine, primary.address) for machine in site.machines]
    for _ in range(2):  # the leader's account exists already
        run_lines(primary, read_doc_blocks()["grant"], PASSWORD=stand_in.PASSWORD, mysql="mariadb")
    assert [jobs(machine, primary.address) for machine in site.machines] == [JOBS] * 3


def test_three_hosts_need_eight_commands():
    blocks = read_doc_blocks()
    typed = blocks["first_host"] + 2 * blocks["other_host"] + blocks["list"]
    assert len(re.split(r"\n|&&|;", typed.replace("\\\n", "").strip())) <= 8


@pytest.mark.slice
def test_haproxy_follows_the_leader(site):
    leader, successor, proxy = site.wait_ready()
    shutil.copy(site.fleet.base / HAPROXY, proxy.root / HAPROXY)
    run_block(proxy, "haproxy")
    site.wait_web_interface(proxy, leader, at="127.0.0.1:8443")
    switch_over(leader, successor)
    site.wait_web_interface(proxy, successor, at="127.0.0.1:8443")


@pytest.mark.slice
def test_only_leaders_changes_move(site):
    leader, edited, _ = site.wait_ready()
    dropped, added = clusters(leader)[0], add_cluster(leader)
    write(edited, "etc/cmon.d/cmon_99.cnf", "cluster_id=99\n")
    assert get(leader, f"https://localhost/drop/{dropped[5:-4]}").returncode == 0
    switch_over(leader, edited)
    assert added in clusters(edited) and dropped not in clusters(edited)
    assert_has_files_of(edited, leader)
    assert "cluster_id=99" in backups(edited)
    wait_for("the alarm", lambda: "files-kept" in leader.run("galera-lease history").stdout, 10)
    site.wait_web_interface(leader, edited)


@pytest.mark.slice
def test_unhealthy_cmon_is_restarted(site):
    leader, *_ = site.wait_ready()
    wait_healthy(leader)
    old_pid = controller_pid(leader)
    leader.run("touch /run/cmon/unhealthy")
    wait_for("another cmon", lambda: controller_pid(leader) not in (old_pid, "0"), 60)
    site.wait_web_interface(leader, leader)
    leader.run("galera-lease alarm ack --reason test")  # else a later test may see its failed start


@drill()
def test_documented_upgrade_works(drill_site, tmp_path, endpoints):
    site = drill_site
    leader, *_ = site.wait_ready()
    version = {"all": "2", "local": "3"}[endpoints]  # both cases upgrade the same machines
    package = stand_in.build(tmp_path, version)

    def migrated():
        return f"since_{version}" in leader.run("mariadb -e 'DESCRIBE cmon.jobs'").stdout

    epoch = status(leader)["epoch"]
    run_block(leader, "stop")
    for machine in site.machines:
        shutil.copy(package, machine.root / "root")
        run_block(machine, "upgrade", PACKAGES=f"./{package.name}")
        assert active_unit_count(machine) == 0
    assert not migrated()
    began = time.monotonic()
    run_block(leader, "start")
    leader, successor, _ = site.wait_ready()
    site.wait_web_interface(leader, leader, version)
    assert migrated() and time.monotonic() - began > 25
    assert status(leader)["epoch"] == epoch + 1, "the first start was ended"
    run_block(leader, "unhold")
    switch_over(leader, successor)
    site.wait_web_interface(leader, successor, version)
    drills.cut_leader_off(site, endpoints)
