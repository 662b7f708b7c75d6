"""The commands of docs/clustercontrol.md, on a stand-in for cmon."""

import concurrent.futures
import contextlib
import itertools
import json
import re
import shutil
import textwrap
import types

import activity
import cmon_stand_in as stand_in
import product
import drills
import pytest
from cmon_hosts import REMOVE_CONFIG, DROP_SCHEMA, UNIT, Hosts, controller_pid
from failover import drill
from machines import ADDRESS
from steps import switch_over, wait_for, write

DOC_TEXT = (product.ROOT / "docs/clustercontrol.md").read_text()
OWN_UNIT = "etc/systemd/system/cmon.service"
HAPROXY = "etc/haproxy/haproxy.cfg"
DOC_FILES = (
    "/usr/local/sbin/cmon-files /var/backups/cmon-files /etc/systemd/system/cmon-* "
    "/etc/systemd/system/cmon.service.d /etc/needrestart/conf.d/galera-lease-cmon.conf"
)
WAIT_FOR_UNBLOCK = "while [ -e /run/held ]; do sleep 0.1; done"
SLOW_SSH = f'#!/bin/sh\n{WAIT_FOR_UNBLOCK}\nexec /usr/bin/ssh "$@"\n'
cluster_numbers = itertools.count(1)


def read_doc_blocks():
    text = re.sub(r"(?ms)^```.*?^```", "", DOC_TEXT)
    blocks = [textwrap.dedent(block) for block in re.findall(r"(?m)(?<=\n\n)(?:^ {4}.*\n)+", text)]
    names = (
        "stop_new_host",
        "ping",
        "first_host",
        "other_host",
        "list",
        "haproxy",
        "accept_older_files",
        "stop",
        "upgrade",
        "start",
    )
    assert len(blocks) == len(names), f"the page has other blocks of commands: {blocks}"
    return dict(zip(names, blocks))


def run_block(machine, block, **values):
    """Runs a block of commands from the document. Each of its lines must succeed."""
    text = read_doc_blocks()[block].replace("10.0.0.", ADDRESS)
    for name, value in values.items():
        text = text.replace(name.replace("_", "-"), value)
    lines = text.replace("\\\n", "").splitlines()
    return machine.run("cd; " + "\n".join(f"{line} || exit" for line in lines)).stdout


def status(machine):
    return json.loads(machine.run("galera-lease status --json", check=False).stdout or "{}")


def get(machine, url):
    return machine.run(f"curl --silent --fail --insecure --max-time 3 {url}", check=False)


def clusters(machine):
    return sorted(path.name for path in (machine.root / "etc/cmon.d").glob("*.cnf"))


def add_cluster(leader):
    """Makes cmon write a new cluster file. Returns the file's name."""
    number = next(cluster_numbers)
    wait_for("an answer of cmon", lambda: get(leader, f"https://localhost/add/{number}").returncode == 0, 30)
    return f"cmon_{number}.cnf"


def backups(machine, name):
    return list(machine.root.glob(f"var/backups/cmon-files/**/{name}"))


def without_times(listed):
    return re.sub(r"[\d.]+s\b", "", listed).split()


def active_unit_count(machine):
    states = machine.run(f"systemctl is-active {stand_in.LEASED}", check=False).stdout.split()
    return states.count("active")


class Site(Hosts):
    def wait_files_synced(self):
        """All hosts have the leader's clusters, and their sidecars have seen that."""

        def files_synced():
            leader = self.leader()
            listed = self.machines[0].run("galera-lease list", check=False).stdout
            return (
                leader
                and all(clusters(m) == clusters(leader) for m in self.machines)
                and listed.count("Accepting heartbeats.\n") == 2
                and "leader's" not in listed
                and not any(status(m).get("drift", True) for m in self.machines)
            )

        wait_for("the same files on all hosts", files_synced, 60)
        return self.leader(), *self.followers()

    def wait_web_interface(self, client, leader, version=None):
        def reaches_leader():
            words = get(client, "https://127.0.0.1:8443/").stdout.split()
            return (
                words[:1] == [leader.name]
                and version in (None, words[1])
                and [f"cmon_{n}.cnf" for n in words[2:]] == clusters(leader)
            )

        wait_for(f"{leader.name} behind HAProxy", reaches_leader, 30)

    def clear_activity(self):
        super().clear_activity()
        for machine in self.machines:
            machine.run("truncate --no-create -s 0 /var/log/work/cmon-*")

    def assert_exclusive(self):
        """No part of ClusterControl acts while any part acts on another host."""
        logs = ["activity", *(f"work/{name}" for name in stand_in.COMPANIONS)]
        spans = [activity.spans(self.machines, log) for log in logs]
        assert all(spans), "a unit did not act"
        for a, b in itertools.combinations(sorted(itertools.chain(*spans)), 2):
            assert a.host == b.host or a.end < b.begin, f"overlap: {a} and {b}"
        super().assert_exclusive()

    def remove_lease(self):
        """Stops sidecars and controllers, and removes the lease."""
        self.on_all(lambda m: m.run("systemctl disable --now galera-lease@cmon; systemctl stop cmon"))
        self.on_all(lambda m: m.run(f"rm -rf /run/galera-lease/cmon; {REMOVE_CONFIG}"))
        self.machines[0].run(f'mariadb -e "{DROP_SCHEMA}; DROP DATABASE IF EXISTS cmon"')

    def set_up(self, package):
        first, *others = self.machines
        for machine in self.machines:
            (machine.root / OWN_UNIT).unlink()
            machine.run("rm -f /etc/systemd/system/multi-user.target.wants/cmon.service")
        self.on_all(lambda m: stand_in.install(m, package))
        for machine in others:
            run_block(machine, "stop_new_host")
        add_cluster(first)
        self.clear_activity()

        assert run_block(first, "ping") == "200\n"
        run_block(first, "first_host")
        self.wait_leader()
        self.on_all(lambda m: m is first or run_block(m, "other_host", FIRST_HOST=first.address))
        for machine in self.machines:
            shutil.copy(self.fleet.base / HAPROXY, machine.root / HAPROXY)
        self.on_all(lambda m: run_block(m, "haproxy"))

    def restore(self):
        """Restores the README's lease."""

        def clean(machine):
            machine.run("systemctl stop haproxy; systemctl disable --now cmon-files", check=False)
            stand_in.remove(machine)
            shutil.copy(self.fleet.base / HAPROXY, machine.root / HAPROXY)
            write(machine, OWN_UNIT, UNIT)
            machine.run(f"rm -rf {DOC_FILES}; systemctl daemon-reload")

        first = self.machines[0]
        self.remove_lease()
        self.on_all(clean)
        first.run(f"systemctl enable --quiet --now cmon && {product.install_section()[1][0]}")
        self.on_all(lambda m: m is first or self.join([m]))
        self.wait_settled()
        self.clear_activity()


@pytest.fixture(scope="module")
def installed_site(fleet, tmp_path_factory):
    site = Site(fleet)
    site.wait_settled()
    try:
        site.remove_lease()
        site.set_up(stand_in.build(tmp_path_factory.mktemp("cmon"), 1))
        site.may_run_without_lease = True  # before enable
        yield site
    finally:
        site.restore()


@pytest.fixture
def site(installed_site):
    yield installed_site
    for machine in installed_site.machines:
        print(machine.run("journalctl -q -n 40 -u cmon-files -u galera-lease@cmon", check=False).stdout)
    installed_site.assert_exclusive()


@pytest.fixture
def drill_site(site, endpoints):
    with drills.using(site, endpoints):
        yield site


@contextlib.contextmanager
def file_copying_stopped(*machines):
    for machine in machines:
        machine.run("systemctl stop cmon-files")
    try:
        yield
    finally:
        for machine in machines:
            machine.run("systemctl start cmon-files")


@contextlib.contextmanager
def link_down(site, machine):
    machine.set_link(False)
    try:
        yield
    finally:
        machine.set_link(True)
        site.wait_database()


def wait_drift(machine, differs=True):
    wait_for(f"the comparison on {machine.name}", lambda: bool(status(machine).get("drift")) == differs, 30)


def wait_healthy(leader):
    wait_for("a healthy cmon", lambda: status(leader).get("health_url", {}).get("state") == "healthy", 30)


def wait_switchover(leader, successor, extra=""):
    """A switchover is refused until the leader has seen that the successor's files match."""
    wait_for(
        "a match in the list",
        lambda: re.search(
            rf"(?m) {successor.name} .*Accepting heartbeats.$", leader.run("galera-lease list").stdout
        ),
        30,
    )
    wait_for(
        "a switchover",
        lambda: (
            leader.run(f"galera-lease switchover --to {successor.name} {extra}", check=False).returncode == 0
        ),
        30,
    )


@contextlib.contextmanager
def blocked_copy(site, follower, waits_in, prefix):
    """Blocks the fleet's only copy in the process WAITS_IN until the block ends. The follower stays
    electable."""
    result, edit = types.SimpleNamespace(), follower.root / "etc/cmon.d/edit"
    with file_copying_stopped(*site.machines), concurrent.futures.ThreadPoolExecutor() as pool:
        edit.touch()
        wait_drift(follower)
        follower.run("touch /run/held")
        copy = pool.submit(follower.run, f"{prefix} cmon-files", check=False)
        try:
            wait_for(waits_in, lambda: follower.run(f"pgrep -f '^{waits_in}'", check=False).stdout, 30)
            edit.unlink()
            wait_drift(follower, False)
            yield result
        finally:
            follower.run("rm -rf /run/held /root/slow")
        result.errors, result.clusters = copy.result().stderr, clusters(follower)


def test_documented_setup_fails_over(site):
    first, *others = site.machines
    added = add_cluster(first)
    assert site.wait_files_synced()[0] is first
    assert [active_unit_count(m) for m in site.machines] == [4, 0, 0]
    for machine in others:

        def text(path, on=machine):
            return (on.root / path).read_text()

        for path in ("etc/cmon.cnf", f"etc/cmon.d/{added}"):
            assert text(path) == text(path, first).replace(first.address, machine.address)
            assert (machine.root / path).stat().st_mode & 0o777 == 0o600
        assert sorted(text("etc/default/cmon").split()) == [
            f"INSTALLED_ON={first.name}",
            f'RPC_BIND_ADDRESSES="127.0.0.1,{machine.address}"',
        ]
        for path in (
            "etc/s9s.conf",
            "var/lib/cmon/cmon.data",
            f"{stand_in.TLS[1:]}.key",
            stand_in.CLOUD,
            "root/.s9s/admin.key",
            "root/.ssh/id_rsa",
        ):
            assert text(path) == text(path, first)
        assert f"of-{machine.name}" in backups(machine, "cmon.cnf")[0].read_text()
        assert (machine.root / "var/backups/cmon-files").stat().st_mode & 0o777 == 0o700
    shown = re.search(r"(?ms)^```\n(.*?)^```", DOC_TEXT)[1].replace("10.0.0.", ADDRESS).replace("node", "h")
    assert without_times(run_block(first, "list")) == without_times(shown)
    first.run("galera-lease check")
    site.wait_web_interface(others[1], first)
    redirect = others[0].run("curl -s -o /dev/null -w '%{redirect_url}' http://localhost:8008/redirect")
    assert redirect.stdout == f"https://{first.address}/"

    with link_down(site, first):
        successor = site.wait_leader(60, other_than=first)
        site.wait_web_interface(others[1], successor)
        assert added in clusters(successor)
        assert [active_unit_count(m) for m in site.machines] == [4 * (m is successor) for m in site.machines]
        assert get(others[1], f"https://{successor.address}:9501/").returncode == 0
        wait_healthy(successor)


@drill(
    "clustercontrol.md: 1. Prepare the hosts",
    "clustercontrol.md: 2. The first host",
    "clustercontrol.md: 3. Each other host",
    "clustercontrol.md: 4. The user interface",
)
def test_documented_setup_fails_over_in_time(drill_site, endpoints):
    drill_site.wait_files_synced()
    drills.cut_leader_off(drill_site, endpoints)


@drill("clustercontrol.md: No leader, because the files differ")
def test_follower_with_old_files_leads_only_when_accepted(drill_site, endpoints):
    """A follower with old files is not elected, until the operator accepts them. The newer file is kept."""
    site = drill_site
    leader, accepted, other = site.wait_files_synced()
    with file_copying_stopped(accepted, other):
        added = add_cluster(leader)
        wait_drift(accepted)
        wait_drift(other)
        assert leader.run(f"galera-lease switchover --to {accepted.name}", check=False).returncode == 1
        leader.run("systemctl stop galera-lease@cmon")
    try:
        assert "there is no leader" in accepted.run("cmon-files", check=False).stderr
        with pytest.raises(AssertionError, match="a leader: not within"):
            site.wait_leader(15)
        assert accepted.run("galera-lease list", check=False).stdout.count("cmon.d differs") == 2
        run_block(accepted, "accept_older_files")
        assert site.wait_leader() is accepted
    finally:
        leader.run("systemctl start galera-lease@cmon")
    site.wait_files_synced()
    assert added not in clusters(leader) and backups(leader, added)
    accepted.run(
        "sed -i 's/^require_match = false/require_match = true/' /etc/galera-lease/cmon.conf && "
        "systemctl restart galera-lease@cmon"
    )
    site.wait_files_synced()
    drills.cut_leader_off(site, endpoints)


@pytest.mark.full
def test_only_leaders_changes_are_copied(site):
    leader, edited, _ = site.wait_files_synced()
    dropped, added = clusters(leader)[0], add_cluster(leader)
    write(edited, "etc/cmon.d/cmon_99.cnf", "cluster_id=99\n")
    assert get(leader, f"https://localhost/drop/{dropped[5:-4]}").returncode == 0
    cloud = (leader.root / stand_in.CLOUD).rename(leader.root / "root/cloud")
    wanted = clusters(leader)
    site.wait_files_synced()
    assert added in wanted and dropped not in wanted
    assert [clusters(m) for m in site.machines] == [wanted] * 3
    wait_for("the removal", lambda: not (edited.root / stand_in.CLOUD).exists(), 30)
    assert backups(edited, "cmon_99.cnf") and backups(edited, dropped)
    assert cloud.read_text() in [path.read_text() for path in backups(edited, "cloud_credentials.json")]
    cloud.unlink()


@pytest.mark.full
@pytest.mark.parametrize("copier_leads", [True, False])
def test_copy_aborts_when_leader_changes(site, copier_leads):
    """When the transfer continues, its source is a follower with old files."""
    source, copier, third = site.wait_files_synced()
    successor = copier if copier_leads else third
    write(copier, "root/slow/ssh", SLOW_SSH, 0o755)
    with blocked_copy(site, copier, "rsync .*--files-from", "PATH=/root/slow:$PATH") as copy:
        wait_switchover(source, successor)
        added = add_cluster(successor)
        if not copier_leads:
            shutil.copy(successor.root / "etc/cmon.d" / added, copier.root / "etc/cmon.d")
    assert added in copy.clusters
    assert "is no longer the leader" in copy.errors


@pytest.mark.full
def test_copy_and_start_exclude_each_other(site):
    """The test holds the lock. cmon's start waits for it, and so does a copy that is outdated by then."""
    leader, successor, _ = site.wait_files_synced()
    lock = f"flock /run/cmon-files.lock sh -c 'touch /run/locked; {WAIT_FOR_UNBLOCK}' >/dev/null 2>&1 &"
    with blocked_copy(
        site, successor, "flock 9", f"{lock} until rm /run/locked; do sleep 0.1; done;"
    ) as copy:
        wait_switchover(leader, successor, "--no-wait")
        wait_for(
            "a start that waits",
            lambda: "condition" in successor.run("systemctl show -p SubState cmon").stdout,
            30,
        )
        with pytest.raises(AssertionError, match="cmon: not within"):
            wait_for("cmon", lambda: controller_pid(successor) != "0", 2)
    assert "the leader has changed" in copy.errors
    site.wait_web_interface(leader, successor)


@pytest.mark.full
def test_failed_copy_changes_nothing(site):
    _, follower, _ = site.wait_files_synced()
    edit, config = follower.root / "etc/cmon.d/edit", follower.root / "etc/galera-lease/cmon.conf"
    text = config.read_text()
    write(follower, "root/broken/ssh", "#!/bin/sh\nexit 255\n", 0o755)
    with file_copying_stopped(follower):
        try:
            edit.touch()
            wait_drift(follower)
            assert "root can log in" in follower.run("PATH=/root/broken:$PATH cmon-files", check=False).stderr
            config.write_text(text.replace('"/etc/cmon.d"', '"/etc/cmon.d/*"'))
            assert "plain path" in follower.run("cmon-files", check=False).stderr
        finally:
            config.write_text(text)
            follower.run("rm -r /root/broken")
        assert edit.exists() and not backups(follower, "edit")
    wait_for("the next copy", lambda: backups(follower, "edit"), 30)


@pytest.mark.full
def test_unhealthy_cmon_is_restarted(site):
    leader, *_ = site.wait_files_synced()
    wait_healthy(leader)
    old_pid = controller_pid(leader)
    leader.run("touch /run/cmon/unhealthy")
    wait_for("another cmon", lambda: controller_pid(leader) not in (old_pid, "0"), 60)
    site.wait_web_interface(leader, leader)


@drill("clustercontrol.md: Upgrade cmon")
def test_documented_upgrade_works(drill_site, tmp_path, endpoints):
    site = drill_site
    leader, *_ = site.wait_files_synced()
    version = {"all": "2", "local": "3"}[endpoints]  # both cases upgrade the same machines
    package = stand_in.build(tmp_path, version)

    def migrated():
        return f"since_{version}" in leader.run("mariadb -e 'DESCRIBE cmon.jobs'").stdout

    run_block(leader, "stop")
    for machine in site.machines:
        shutil.copy(package, machine.root / "root")
        run_block(machine, "upgrade", PACKAGES=f"./{package.name}")
        assert active_unit_count(machine) == 0
    assert not migrated()
    run_block(leader, "start")
    leader, successor, _ = site.wait_files_synced()
    site.wait_web_interface(leader, leader, version)
    assert migrated()
    switch_over(leader, successor)
    site.wait_web_interface(leader, successor, version)
    drills.cut_leader_off(site, endpoints)
