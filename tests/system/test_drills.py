"""Each test follows a documented procedure, and then cuts the leader off. The failover must come in time, and
the observer demands a higher epoch at every start. tests/fleet has the drills that need systemd."""

import os
import signal
import subprocess
import time

import pytest

from cluster.certificates import Authority
from cluster.lab import NO_UUID
from database.accounts import add_account
from database.installed_schema import drop_schema
from database.lease_row import alarms, wait_marked, wait_renewals
from faults import write_stall
from faults.db_faults import update_trigger
from faults.disks import reset_host
from members.member_steps import hook_script, reload, start_follower
from members.mixed_versions import install_release, use_release, use_this_build
from members.sidecars import HOOK_DIR, Raw, wait_for
from members.stall_steps import assert_undisturbed
from observers import failover
from observers.failover import drill
from observers.observer import spans, wait_stopped

pytestmark = pytest.mark.ci

TTL_S = 6


class Site:
    """Three members. Only start() starts them."""

    def __init__(self, group, endpoints):
        self.group, self.lab, self.local = group, group.lab, endpoints == "local"
        self.members = [self.add(index) for index in (1, 2, 3)]

    def add(self, index, **options):
        member = self.group.add(index, **options)
        member.endpoints = [f"unix:{member.node.socket}"] if self.local else None
        return member

    def start(self):
        """Returns the leader, then the followers."""
        self.group.init().start()
        return self.settle()

    def running(self):
        return [m for m in self.group.members if m.process and m.process.poll() is None]

    def settle(self):
        """Waits until one member runs its controller, and the others follow. Returns the leader first."""

        def settled():
            members = sorted(self.running(), key=lambda m: m.role() != "leader")
            roles = [m.role() for m in members]
            acting = [name for name, _, _ in list(self.group.observer.watched)]
            others_follow = all(role == "follower" for role in roles[1:])
            return roles[0] == "leader" and others_follow and acting == [members[0].name] and members

        return wait_for("a leader and its followers", settled, 20)

    def run(self, member, *args):
        done = member.cli(*args, inside=True, timeout=90)
        assert done.returncode == 0, done.stdout + done.stderr
        return done

    def init(self, member, *options):
        return self.run(member, "init", "--socket", str(member.node.socket), *options)

    def wait_electable(self, member):
        listed = f" {member.name} "
        wait_for(
            f"{member.name} in the list",
            lambda: any(
                row.startswith("f ") and listed in row and row.endswith("Accepting heartbeats.")
                for row in member.cli("list", inside=True).stdout.splitlines()
            ),
            20,
        )

    def switch_to(self, member):
        self.wait_electable(member)
        self.run(member, "switchover", "--to", member.name, "--reason", "a drill")
        assert self.settle()[0] is member

    def restart(self, member):
        assert member.terminate() == 0
        start_follower(member)

    def stop_cluster(self):
        for node in self.lab.nodes:
            node.stop()

    def bootstrap_new_cluster(self):
        for node in self.lab.nodes:
            (node.dir / "data/grastate.dat").unlink()
        for node in self.lab.nodes:
            node.start(bootstrap=node is self.lab.nodes[0])
            node.wait_synced()

    def sql_client(self, program, *args, **options):
        socket = f"--socket={self.lab.nodes[0].socket}"
        command = [program, "--no-defaults", socket, "--user=root", *args]
        return subprocess.run(command, stdout=subprocess.PIPE, check=True, **options).stdout

    def cut_leader_off(self):
        """Returns the next leader. The bound counts from the end of Galera's own stall."""
        self.lab.wait_complete()
        leader, *followers = self.settle()
        bound_s = failover.bound_s(TTL_S, failover.seconds(leader.times()["poll"]))
        others, cut = [node for node in self.lab.nodes if node is not leader.node], time.time()
        leader.node.cut()
        wait_for("a cluster of two", lambda: all(n.synced() and n.cluster_size() == 2 for n in others), 30)
        healthy = time.time()
        promoted = wait_for("a promote hook", lambda: failover.first_promote(followers, cut), bound_s)
        print(f"replaced {promoted - cut:.1f} s after the cut; the cluster took {healthy - cut:.1f} s")
        assert promoted - healthy <= bound_s
        successor = self.group.wait_leader(10, other_than=leader)
        wait_for("its controller", lambda: spans(self.group)[-1][0] == successor.name, 10)
        leader.node.heal()
        self.lab.wait_complete()
        return successor


@pytest.fixture
def site(group, endpoints):
    return Site(group, endpoints)


# ---------------------------------------------------------------- the controller


@drill()
def test_move_the_controller(site):
    _, second, _ = site.start()
    site.switch_to(second)
    site.run(second, "step-down", "--reason", "any other host")
    site.cut_leader_off()


@drill()
def test_operator_moves_the_controller(site):
    leader, second, third = site.start()
    add_account(leader.node, "operator", "alice")
    site.wait_electable(second)
    call = f"CALL galera_lease.switchover('{site.group.lease}', '{second.name}', 'new kernel')"
    subprocess.run(
        ["mariadb", "--no-defaults", f"-S{leader.node.socket}", "-ualice", "-psecret", "-e", call], check=True
    )
    assert site.group.wait_leader(20, other_than=leader) is second
    third.config = third.dir / "alice.conf"
    third.config.write_text((third.dir / "config").read_text().replace('"sidecar"', '"alice"'))
    site.switch_to(third)
    leader.node.query("DROP USER alice@localhost")
    site.cut_leader_off()


@drill()
def test_stop_and_start(site):
    leader, second, _ = site.start()
    site.run(second, "stop", "--reason", "upgrade to 2.4")
    wait_stopped(site.group, 1)
    site.restart(leader)
    site.run(second, "start", "--hold", "1h", "--reason", "migration to 2.4")
    site.run(second, "unhold")
    site.cut_leader_off()


@drill()
def test_restart_the_controller(site):
    _, second, _ = site.start()
    site.run(second, "restart", "--reason", "new settings")
    site.cut_leader_off()


@drill()
def test_change_priority(site):
    _, second, third = site.start()
    reload(second, priority=0)
    reload(third, priority=0)
    reload(third, priority=50)
    assert site.cut_leader_off() is third


@drill()
def test_copy_the_leaders_files(site):
    for member in site.members:
        member.cwd = member.dir  # all members need the same path
        (member.dir / "cmon.cnf").write_text("jobs = 4\n")
        member.options |= {"files": Raw('("/proc/self/cwd/cmon.cnf")'), "require_match": True}
    leader, second, third = site.start()
    (leader.dir / "cmon.cnf").write_text("jobs = 8\n")
    wait_for("the drift", lambda: second.status().get("drift") and third.status().get("drift"), 20)
    (third.dir / "cmon.cnf").write_text("jobs = 8\n")
    site.wait_electable(third)
    assert site.cut_leader_off() is third


# ---------------------------------------------------------------- hosts and members


@drill()
def test_restart_a_host(site):
    leader, second, _ = site.start()
    site.switch_to(second)
    assert leader.terminate() == 0
    leader.node.stop()
    leader.start()
    leader.node.start()
    site.cut_leader_off()


@drill()
def test_new_member(site):
    first, second, new = site.members
    second.options["priority"] = 0
    site.group.init()
    first.start()
    second.start()
    site.settle()
    start_follower(new)
    assert site.cut_leader_off() is new


@drill()
def test_rename_a_member(site):
    """The renamed leader keeps its state_dir. Its old epoch is not another member's."""
    leader, *_ = site.start()
    site.run(leader, "stop", "--reason", "a new name")
    assert leader.terminate() == 0
    renamed = site.add(leader.node.index, name="renamed", priority=200)
    renamed.state = leader.state
    start_follower(renamed)
    site.run(renamed, "forget", "--member", leader.name)
    site.run(renamed, "start")
    site.cut_leader_off()
    assert "regression" not in [what for _, what, _ in alarms(site.group)]


@drill()
@pytest.mark.parametrize("remedy", ["boot", "release"])
def test_host_dies_during_a_hold(site, remedy):
    leader, second, _ = site.start()
    site.run(leader, "hold", "--for", "30m", "--reason", "new disks")
    wait_renewals(site.group)
    reset_host(leader)
    if remedy == "release":
        release = ("release", "--i-stopped-it", "--reason", "host off")  # refused while the heartbeat is new
        wait_for("the release", lambda: second.cli(*release, inside=True).returncode == 0, 2 * TTL_S)
    else:
        leader.start()
    wait_for("the next controller", lambda: len(spans(site.group)) == 2, 3 * TTL_S)
    site.cut_leader_off()


# ---------------------------------------------------------------- versions


@drill()
def test_upgrade_the_servers(site):
    """init upgrades a released schema, and the nodes restart one at a time. They keep their version here."""
    first = site.members[0]
    install_release(first)
    site.group.start()
    site.settle()
    assert "schema: " in site.init(first).stdout
    for node in site.lab.nodes:
        node.stop()
        node.start()
        site.lab.wait_complete()
    site.cut_leader_off()


@drill()
def test_downgrade(site):
    """The last release reads the state files of this build, and works on a schema that it has installed."""
    install_release(site.members[0])
    for member in site.members:
        use_this_build(member)
    leader, second, third = site.start()
    for member in second, third, leader:
        use_release(member)
        site.restart(member)
    site.cut_leader_off()
    assert not any("can't be used" in member.log_text() for member in site.members)


# ---------------------------------------------------------------- credentials


@drill()
def test_new_password(site, change_password):
    leader, *followers = site.start()
    (site.group.dir / "password").write_text("another\n")
    site.init(leader, "--change-password")
    site.restart(followers[0])
    site.cut_leader_off()
    site.group.end()


@drill()
def test_renew_certificates(site, tls_lab):
    """A follower's own node restarts, so it needs the new certificates to reach the others."""
    old, new = tls_lab.authority, Authority(site.group.dir / "new-ca", name="new")
    trusted = site.group.dir / "ca.pem"
    trusted.write_text(old.certificate.read_text())
    for member in site.members:
        member.options |= {"tls": True, "tls_ca": str(trusted)}
    _, second, _ = site.start()
    trusted.write_text(old.certificate.read_text() + new.certificate.read_text())
    for node in tls_lab.nodes:
        node.issue_certificate(new)
    trusted.write_text(new.certificate.read_text())
    second.node.stop()
    second.node.start()
    site.cut_leader_off()


# ---------------------------------------------------------------- the cluster


@drill()
def test_schema_change(site):
    """The leader pulses if it reaches all nodes. Otherwise the procedure is a hold."""
    leader, *_ = site.start()
    if site.local:
        site.run(leader, "hold", "--for", "2h", "--reason", "ALTER TABLE orders")
    else:
        wait_marked(site.group)
    with write_stall.Ddl(site.lab, 1.5 * TTL_S):
        pass
    if site.local:
        site.run(leader, "unhold")
    assert len(spans(site.group)) == 1
    site.cut_leader_off()


@drill()
def test_stop_the_cluster_in_a_hold(site):
    leader, *_ = site.start()
    site.run(leader, "hold", "--for", "30m", "--reason", "new disks")
    wait_renewals(site.group)
    site.stop_cluster()
    site.lab.start_cluster()
    wait_renewals(site.group)
    site.run(leader, "unhold")
    assert len(spans(site.group)) == 1
    site.cut_leader_off()


@drill()
def test_new_cluster(site):
    leader, *_ = site.start()
    site.stop_cluster()
    site.bootstrap_new_cluster()
    site.init(leader, "--accept-cluster")
    site.cut_leader_off()


@drill()
def test_cluster_without_uuid(site):
    leader, *_ = site.start()
    write_stall.Ddl(site.lab, 60).start()
    for node in site.lab.nodes:
        node.signal(signal.SIGSTOP)
    for node in site.lab.nodes:
        node.kill()
        assert NO_UUID in (node.dir / "data/grastate.dat").read_text()
    for node in site.lab.nodes:
        node.start(position=node.position()[1])
    site.lab.wait_complete()
    site.stop_cluster()
    site.bootstrap_new_cluster()
    site.init(leader, "--accept-cluster")
    site.cut_leader_off()


# ---------------------------------------------------------------- restores and repairs


def lose_an_epoch(site, *dump_arguments):
    """Restores a dump that lacks the last start, which the third member has not seen. No sidecar runs
    afterwards. Returns the dump, and the members: the first leader, the last one, and the third."""
    first, second, third = site.start()
    dump = site.sql_client("mariadb-dump", "--single-transaction", *dump_arguments)
    wait_renewals(site.group)
    assert third.terminate() == 0
    site.switch_to(second)
    assert first.terminate() == 0 and second.terminate() == 0
    site.sql_client("mariadb", "galera_lease", input=dump)
    return dump, first, second, third


def regressions(group):
    return [member for member, what, _ in alarms(group) if what == "regression"]


@drill(in_ci="all")
@pytest.mark.parametrize("options", [(), pytest.param(("--restored",), marks=pytest.mark.slice)], ids=str)
def test_restore(site, options):
    """The member that knows least starts first. With --restored, the same dump is restored twice."""
    dump, first, second, third = lose_an_epoch(site, "--routines", "--databases", "galera_lease")
    if options:
        site.init(first, *options)
        second.start()
        site.settle()
        assert second.terminate() == 0
        site.sql_client("mariadb", "galera_lease", input=dump)
    assert "starts above epoch" in site.init(first, *options).stderr
    assert site.init(first).stderr == ""
    third.start()
    site.settle()
    first.start()
    second.start()
    assert site.settle()[0] is third
    assert wait_for("the alarm", lambda: regressions(site.group), 10) == [third.name]
    site.run(third, "alarm ack", "--reason", "restored from the backup of Sunday")
    site.cut_leader_off()
    assert regressions(site.group) == []


@drill()
def test_restore_into_a_new_cluster(site):
    """The new cluster has another uuid, and neither the schema nor its owner and grants."""
    leader, *followers = site.start()
    dump = site.sql_client("mariadb-dump", "--single-transaction", "--routines", "-B", "galera_lease")
    for member in (*followers, leader):
        assert member.terminate() == 0
    drop_schema(site.lab.nodes[0])
    site.stop_cluster()
    site.bootstrap_new_cluster()
    site.sql_client("mariadb", input=dump)
    site.init(leader, "--restored", "--accept-cluster")
    leader.start()
    site.settle()
    for member in followers:
        start_follower(member)
    site.cut_leader_off()


@drill()
def test_restore_without_init(site):
    """A copy of the files has no dump's mark, so an epoch is used twice. The leader restarts once the member
    that knows it has returned."""
    _, _, second, third = lose_an_epoch(site, "galera_lease", "lease", "epoch", "member")
    site.lab.nodes[0].query("UPDATE IGNORE galera_lease.lease SET dump_mark = 0")
    third.start()
    site.settle()
    used, again = spans(site.group)[-2:]
    assert used[2] == again[2]
    site.group.observer.repeats.add(again[:3])
    second.start()
    wait_for("a higher epoch", lambda: spans(site.group)[-1][2] > used[2], 10)
    assert wait_for("the alarm", lambda: regressions(site.group), 10) == [third.name]
    site.cut_leader_off()


@drill()
@pytest.mark.parametrize("damage", ["malformed", "dropped", "deleted"])
def test_repair(site, damage):
    leader, second, _ = site.start()
    row = f"WHERE name = '{site.group.lease}'"
    if damage == "malformed":
        leader.node.query_retry(f"UPDATE galera_lease.lease SET counter = {2**64 - 1} {row}")
        wait_stopped(site.group, 2 * TTL_S)
        site.run(second, "release", "--i-stopped-it", "--reason", "a manual edit")
    elif damage == "deleted":
        leader.node.query_retry(f"DELETE FROM galera_lease.lease {row}")
        wait_stopped(site.group, 2 * TTL_S)
        site.init(second)
    else:
        leader.node.query_retry("DROP PROCEDURE galera_lease.move_epoch")
        assert "added PROCEDURE move_epoch" in site.init(second).stdout
    site.cut_leader_off()


@drill()
def test_bootstrap_after_a_lost_quorum(site):
    site.start()
    survivor, *others = site.lab.nodes
    for node in others:
        node.cut()
    for node in others:
        node.kill()
        node.heal()
    wait_stopped(site.group, 2 * TTL_S)
    survivor.set_provider("pc.bootstrap=YES")
    for node in others:
        node.start()
        node.wait_synced()
    site.cut_leader_off()


@drill()
def test_end_a_backoff(site):
    failing, *_ = site.members
    failing.options["priority"] = 200
    once = f'mkdir {failing.dir}/failed 2>/dev/null && exit 1\nexec {failing.hook["promote"]} "$@"\n'
    failing.hook["promote"] = hook_script(failing, "promote", once)
    site.group.init()
    failing.start()
    backs_off = "SELECT 1 FROM galera_lease.controllers WHERE lease = %s AND priority = 0 AND takeover_s > 0"
    wait_for("its back-off", lambda: failing.node.query(backs_off, (site.group.lease,)), 10)
    site.run(failing, "switchover", "--to", failing.name)
    for member in site.members[1:]:
        start_follower(member)
    assert site.settle()[0] is failing
    site.cut_leader_off()


@drill()
@pytest.mark.parametrize("stuck", ["demoting", "lock"])
def test_free_a_stuck_sidecar(site, stuck):
    """The check hook cannot tell whether the controller has stopped."""
    broken = site.group.dir / "broken"
    for member in site.members:
        check = f"[ -e {broken}-{member.name} ] && exit 1\nexec {member.hook['check']}\n"
        member.hook["check"] = hook_script(member, "check", check)
    leader, *_ = site.start()
    guardian, broken = leader.guardian(), broken.with_name(f"broken-{leader.name}")
    broken.touch()
    if stuck == "demoting":
        site.run(leader, "step-down", "--no-wait")
        wait_for("an unconfirmed stop", lambda: leader.role() in ("demoting", "fenced"), 20)
        time.sleep(TTL_S)
        assert leader.role() in ("demoting", "fenced")
        broken.unlink()
    else:
        leader.kill()
        wait_for("an unconfirmed fence", lambda: "event=fence-unconfirmed" in leader.log_text(), 10)
        leader.hook["check"] = str(HOOK_DIR / "process")
        leader.start()
        wait_for("the wait for the lock", lambda: "gets SIGTERM and no process" in leader.log_text(), 10)
        os.kill(guardian, signal.SIGTERM)
    site.cut_leader_off()


@pytest.mark.slice
def test_init_leaves_a_live_lease_alone(running_group):
    """The leader's node dates its renewals yesterday, so the lease looks restored."""
    leader = running_group.leader()
    late = "SET NEW.renewed_at = NEW.renewed_at - INTERVAL 1 DAY"
    with update_trigger(running_group, "lease", f"NEW.name = '{running_group.lease}'", late):
        wait_renewals(running_group)
        done = leader.cli("init", "--socket", str(leader.node.socket))
    assert (done.returncode, done.stderr) == (0, "")
    assert_undisturbed(running_group)


def test_init_leaves_the_epoch_of_a_retired_lease(group):
    """After a state transfer the tables are newer than the row, as after a restore. The controller of a
    retired lease still runs, and its guard needs the epoch."""
    member = group.add(1)
    group.init().start().wait_leader(10)
    assert member.terminate() == 0
    member.node.query("CALL galera_lease.retire(%s, 'm1')", (group.lease,))
    member.node.query(
        "UPDATE galera_lease.lease SET renewed_at = renewed_at - INTERVAL 1 DAY WHERE name = %s",
        (group.lease,),
    )
    assert member.cli("init", "--socket", str(member.node.socket)).returncode == 0
    (epoch,) = member.node.query("SELECT epoch FROM galera_lease.epoch WHERE name = %s", (group.lease,))[0]
    assert epoch == 1


def test_restore_of_a_newer_backup_ends_above_that_of_an_older_one(group):
    member = group.add(1)
    group.init()
    epochs = []
    for backup_age_days in (30, 1):
        for sql in (
            "UPDATE galera_lease.lease SET created_at = UTC_DATE() - INTERVAL 90 DAY, "
            f"renewed_at = UTC_DATE() - INTERVAL {backup_age_days} DAY WHERE name = %s",
            "UPDATE galera_lease.epoch SET epoch = 0 WHERE name = %s",
        ):
            member.node.query(sql, (group.lease,))
        assert member.cli("init", "--socket", str(member.node.socket), "--restored").returncode == 0
        epochs += member.node.query("SELECT epoch FROM galera_lease.epoch WHERE name = %s", (group.lease,))[0]
        time.sleep(1)
    assert epochs[0] < epochs[1]


# ---------------------------------------------------------------- settings


@drill()
def test_remove_and_add_a_database_node(site):
    spare = site.group.members.pop().node
    leader, _ = site.start()
    all_endpoints = {m: [e["endpoint"] for e in m.status()["endpoints"]] for m in site.group.members}
    spare.stop()
    for member, endpoints in all_endpoints.items():
        member.endpoints = [e for e in endpoints if e != f"{spare.address}:3306"]
        reload(member)
    for member in site.group.members:
        member.endpoints.append(f"{spare.address}:3306")
        reload(member)
        assert [e["endpoint"] for e in member.status()["endpoints"]] == member.endpoints
    spare.start()
    site.lab.wait_complete()
    site.lab.wait_min_uptime()
    if not site.local:
        wait_for("the protection", lambda: leader.status()["stall_protection"] == "ready", 2 * TTL_S)
    assert_undisturbed(site.group)
    site.cut_leader_off()


@drill()
def test_change_the_ttl(site):
    for member in site.members:
        member.options["ttl"] = f"{2 * TTL_S}s"
    leader, *followers = site.start()
    for member in site.members:
        member.options["ttl"] = f"{TTL_S}s"
    for follower in followers:
        site.restart(follower)
    site.switch_to(followers[0])
    site.restart(leader)
    assert len(spans(site.group)) == 2
    site.cut_leader_off()


@pytest.mark.slice
@drill()
def test_prove_the_fence(site):
    leader, second, _ = site.start()
    done = second.cli("drill --force-stop --yes", inside=True, timeout=180)
    assert done.returncode == 0 and f"{leader.name} leads, as before" in done.stdout, done
    site.cut_leader_off()


@drill()
def test_prove_the_standbys(site):
    leader, second, _ = site.start()
    done = second.cli("drill --yes", inside=True, timeout=120)
    assert done.returncode == 0 and f"{leader.name} leads, as before" in done.stdout, done
    site.cut_leader_off()
