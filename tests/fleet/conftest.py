"""Three machines with a cluster, a vendor's controller and its lease. Each test ends with an overlap
check."""

import concurrent.futures
import os
import pathlib
import shutil
import subprocess
import sys

import pytest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "lib")]
pytest.register_assert_rewrite(
    "address_lease",
    "cmon_hosts",
    "cmon_site",
    "drills",
    "fault_table",
    "floating_lease",
    "observers.bench_table",
    "released_site",
    "synced_lease",
)

import address_lease
import drills
import product
from cluster.certificates import Authority
from cmon_hosts import REMOVE_CONFIG, UNIT, Hosts, drop_schema
from floating_lease import FloatingLease
from leases import Lease
from machines import SYNCED_SERVICES, Fleet, Machine
from script_lease import ScriptLease
from steps import write
from synced_lease import SyncedLease

BUILD = pathlib.Path(os.environ.get("GALERA_LEASE_BUILD", HERE.parent.parent / "build")).resolve()
GALERA = """[mysqld]
binlog_format=ROW
innodb_autoinc_lock_mode=2
bind-address=0.0.0.0
max_connections=500
innodb_buffer_pool_size=64M
innodb_log_file_size=16M
wsrep_on=ON
wsrep_provider=/usr/lib/galera/libgalera_smm.so
wsrep_cluster_name=fleet
wsrep_cluster_address=gcomm://{all}
wsrep_node_address={own}
wsrep_node_name={name}
wsrep_slave_threads={appliers}
wsrep_sst_method=rsync
wsrep_provider_options="gcache.size=16M;gcache.page_size=16M"
ssl_ca=/etc/mysql/tls/ca.pem
ssl_cert=/etc/mysql/tls/server.pem
ssl_key=/etc/mysql/tls/server.key
[sst]
# MariaDB 11.8 would need stunnel to copy the database to a new node.
ssl-mode=DISABLED
"""
DISABLED = (
    "mariadb.service",
    "mariadb.socket",
    "haproxy",
    "cron",
    "named",
    "atd",
    "monit",
    "supervisor",
    "beanstalkd.service",
    "beanstalkd.socket",
    *SYNCED_SERVICES,
)
# Not every release has all of them.
DISABLE = f"for u in {' '.join(DISABLED)}; do systemctl disable $u || [ $u = mariadb.socket ]; done"
# The base system has these once the bench has run.
DISABLE += "; systemctl disable corosync pacemaker || true"


def install_certificate(machine, authority):
    directory = machine.root / "etc/mysql/tls"
    directory.mkdir()
    authority.issue(directory / "server.pem", directory / "server.key", machine.name, machine.address)
    (directory / "server.key").chmod(0o644)  # mariadbd reads it as user mysql
    (directory / "ca.pem").write_bytes(authority.certificate.read_bytes())


def install_ssh_keys(machines):
    """Lets root log in from each machine to the others. All share the host keys of the base system."""
    first = machines[0]
    ssh = first.root / "root/.ssh"
    host_key = (first.root / "etc/ssh/ssh_host_ed25519_key.pub").read_text()
    subprocess.run(
        [
            "chroot",
            str(first.root),
            "ssh-keygen",
            "-q",
            "-t",
            "ed25519",
            "-N",
            "",
            "-f",
            "/root/.ssh/id_ed25519",
        ],
        check=True,
    )
    shutil.copy(ssh / "id_ed25519.pub", ssh / "authorized_keys")
    (ssh / "known_hosts").write_text("".join(f"{m.address} {host_key}" for m in machines))
    for machine in machines[1:]:
        shutil.copytree(ssh, machine.root / "root/.ssh", dirs_exist_ok=True)


def provision(machine, addresses):
    for program in ("vendor", "work"):
        subprocess.run(
            ["gcc", "-O1", "-static", "-o", machine.root / "usr/local/sbin" / program, HERE / f"{program}.c"],
            check=True,
        )
    write(machine, "etc/systemd/system/cmon.service", UNIT)
    write(
        machine,
        "etc/mysql/mariadb.conf.d/60-galera.cnf",
        GALERA.format(
            all=",".join(addresses),
            own=machine.address,
            name=machine.name,
            appliers=4 if machine.address in addresses[1::2] else 1,
        ),
    )
    for args in (["sh", "-c", DISABLE], ["useradd", "--create-home", "worker"]):
        subprocess.run(["chroot", machine.root, *args], check=True, capture_output=True)


def named_by_tests(request, constant):
    return {name for test in request.session.items for name in getattr(test.module, constant, ())}


def copy_package(machine, package):
    (machine.root / "root/build-deb").mkdir(exist_ok=True)
    shutil.copy(package, machine.root / "root/build-deb")


@pytest.fixture(scope="session")
def builds(request, tmp_path_factory):
    """Builds in the background, while the machines boot. GALERA_LEASE_FLEET_PACKAGE names a prebuilt
    package."""
    given = os.environ.get("GALERA_LEASE_FLEET_PACKAGE")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        started = {
            "package": pool.submit(pathlib.Path, given)
            if given
            else pool.submit(product.build, tmp_path_factory.mktemp("package"))
        }
        if any("built_for_opt" in test.fixturenames for test in request.session.items):
            started["opt"] = pool.submit(
                product.install_from_clone, tmp_path_factory.mktemp("clone"), "/opt/lease"
            )
        if any("released_package" in test.fixturenames for test in request.session.items):
            started["released"] = pool.submit(product.build_released)
        yield started


@pytest.fixture(scope="session")
def package(builds):
    return builds["package"].result()


@pytest.fixture(scope="session")
def released_package(builds):
    return builds["released"].result()


@pytest.fixture(scope="session")
def built_for_opt(builds):
    return builds["opt"].result()


@pytest.fixture(scope="session")
def fleet(request, tmp_path_factory, builds):
    fleet = Fleet(
        tmp_path_factory.mktemp("fleet"),
        pathlib.Path(os.environ.get("GALERA_LEASE_FLEET_BASE", BUILD / "fleet-base")),
    )
    try:
        fleet.make(named_by_tests(request, "PACKAGES"), named_by_tests(request, "DOWNLOADS"))
        authority = Authority(fleet.dir)
        install_ssh_keys(fleet.machines)
        for machine in fleet.machines:
            provision(machine, [m.address for m in fleet.machines])
            install_certificate(machine, authority)
            machine.boot()
        first, *others = fleet.machines
        for machine in fleet.machines:
            machine.wait_up()
        first.run("galera_new_cluster", timeout=300)
        for machine in others:
            machine.run("systemctl start mariadb", timeout=300)  # it copies the whole database
        for machine in fleet.machines:
            machine.run("systemctl enable --quiet mariadb")
            copy_package(machine, builds["package"].result())
        first.run("systemctl enable --quiet --now cmon")
        fleet.install_seconds = Hosts(fleet).install()
        yield fleet
    finally:
        fleet.remove()


@pytest.fixture(scope="module")
def hosts_without_a_node(fleet, package):
    """Two more machines with galera-lease, and with the password and the CA of the cluster's leases."""
    machines = [Machine(fleet, len(fleet.machines) + n) for n in (1, 2)]
    try:
        for machine in machines:
            machine.make()
            provision(machine, [])
            copy_package(machine, package)
            shutil.copytree(fleet.machines[0].root / "etc/galera-lease", machine.root / "etc/galera-lease")
            (machine.root / "etc/galera-lease/cmon.conf").unlink()
            machine.boot()
        for machine in machines:
            machine.wait_up()
            machine.run("dpkg -i /root/build-deb/galera-lease_*.deb")
        yield machines
    finally:
        for machine in machines:
            machine.remove()


@pytest.fixture
def hosts(fleet):
    hosts = Hosts(fleet)
    try:
        hosts.wait_settled()
    except AssertionError:
        hosts.reinstall()  # only this test fails, not all later tests
        raise
    for machine in fleet.machines:
        machine.run("systemctl enable --quiet cmon")  # the gate must hold at a boot, too
    yield hosts
    hosts.assert_exclusive()


@pytest.fixture
def drill_hosts(hosts, endpoints):
    """The hosts, with the endpoints of a drill."""
    with drills.using(hosts, endpoints):
        yield hosts


@pytest.fixture
def unconfigured_hosts(hosts):
    """Hosts that have only the programs of galera-lease."""
    hosts.may_run_without_lease = True
    for machine in hosts.machines:
        machine.run("galera-lease disable", timeout=120)
        machine.run(f"systemctl stop cmon; {REMOVE_CONFIG}")
    drop_schema(hosts.machines)
    hosts.assert_exclusive()
    return hosts


@pytest.fixture
def install(fleet):
    """Installs a shape, and returns its Lease. After the test, its work must show no overlap."""
    leases = []

    def add(shape, kind=None):
        kind = kind or (SyncedLease if shape.synced else FloatingLease if shape.floating_ips else Lease)
        leases.append(kind(fleet, shape))
        return leases[-1].install()

    yield add
    try:
        for lease in leases:
            lease.print_journals()
            lease.assert_exclusive()
    finally:
        for lease in leases:
            lease.remove()
    Hosts(fleet).assert_exclusive()


@pytest.fixture
def scripts(install):
    """Installs the scripts of docs/hooks.md under a name."""
    return lambda name: install(name, ScriptLease)


@pytest.fixture
def proxies(fleet):
    """HAProxy on two hosts, in a network of their own. The lease is not enabled yet."""
    lease = address_lease.AddressLease(fleet)
    try:
        yield lease.install()
        lease.print_journals()
    finally:
        lease.remove()
