"""disable blocks a host while others may lead. The last member retires the lease and keeps its controller."""

import activity
import drills
import pytest
from cmon_hosts import UNIT, assert_blocked, assert_ungated, controller_pid
from observers.failover import drill
from steps import track_changes, wait_for, write

SIDECAR = "galera-lease@cmon"


def running_controller(machine):
    wait_for(f"the controller on {machine.name}", lambda: controller_pid(machine) != "0", 30)
    return controller_pid(machine)


def is_last_member(machine):
    return "retire the lease" in machine.run("galera-lease disable --dry-run").stdout


def enable_all(hosts, first):
    for machine in sorted(hosts.machines, key=lambda m: m is not first):
        machine.run("galera-lease enable")
    hosts.wait_settled()


@drill(in_ci="no-cut")
def test_retired_lease_blocks_returning_members(drill_hosts, endpoints):
    """The others are down when the last member leaves. They cannot lead until it is enabled again."""
    hosts = drill_hosts
    last, others = hosts.leader(), hosts.followers()
    last.run("galera-lease restart")  # an adopted controller would have no epoch
    pid = running_controller(last)
    for machine in others:
        machine.run(f"systemctl stop {SIDECAR}")
    assert "keeps running here without a lease" in last.run("galera-lease disable").stdout
    assert_ungated(last)
    with track_changes(last) as changed:
        assert last.run("galera-lease disable").stdout.startswith("Nothing to change")
    assert not changed and controller_pid(last) == pid

    for machine in others:
        machine.run(f"systemctl start {SIDECAR}; galera-lease init && ! galera-lease start")
        assert f"its last member, {last.name}," in machine.run("! galera-lease enable").stderr
    wait_for("the reason", lambda: all("retired" in m.run("galera-lease status").stdout for m in others), 30)
    assert hosts.leader() is None and controller_pid(last) == pid
    assert "The last member may run it" in others[0].run("galera-lease disable").stdout
    assert_blocked(others[0])

    assert "revive the lease" in last.run("galera-lease enable").stdout
    enable_all(hosts, last)
    assert controller_pid(last) == pid
    epoch = activity.spans([last])[-1].epoch  # as the controller has it
    last.run(f"""mariadb -e "BEGIN; CALL galera_lease.guard('cmon', {epoch}); COMMIT" """)
    drills.cut_leader_off(hosts, endpoints)


@pytest.mark.slice
def test_i_stopped_it_revives_without_last_member(hosts):
    last, others = hosts.leader(), hosts.followers()
    running_controller(last)
    for machine in (*others, last):
        machine.run("galera-lease disable")
    last.run("systemctl stop cmon")
    assert "add --i-stopped-it" in others[0].run("! galera-lease enable").stderr
    others[0].run("galera-lease enable --i-stopped-it")
    running_controller(others[0])
    enable_all(hosts, others[0])


@pytest.mark.slice
def test_last_member_waits_for_a_forgotten_holder(hosts):
    """The database has lost a leader, whose controller runs until its deadline. The last member must not
    start a second one."""
    hosts.may_run_without_lease = True
    leader, (last, other) = hosts.leader(), hosts.followers()
    running_controller(leader)
    for machine in last, other:
        machine.run(f"systemctl stop {SIDECAR}")
    signal = f"kill -%s $(systemctl show -p MainPID --value {SIDECAR})"
    leader.run(signal % "STOP")
    try:
        last.run(f"""mariadb galera_lease -e "UPDATE lease SET state = 'free', mark = NULL,
            nonce = UNHEX(REPEAT('0', 32)) WHERE name = 'cmon';
            DELETE FROM member WHERE lease = 'cmon' AND name = '{leader.name}'" """)
        assert "keeps running here without a lease" in last.run("galera-lease disable").stdout
        wait_for("its work", lambda: activity.spans([last]), 30)
    finally:
        leader.run(signal % "CONT", check=False)
    enable_all(hosts, last)


@pytest.mark.slice
def test_only_electable_member_is_successor(hosts):
    leader, (spare, without_program) = hosts.leader(), hosts.followers()
    config = spare.root / "etc/galera-lease/cmon.conf"
    text = config.read_text()
    try:
        config.write_text(text + "priority = 0;\n")
        spare.run(f"systemctl restart {SIDECAR}")
        assert not is_last_member(leader)
        without_program.run("mv /usr/local/sbin/vendor /root")
        wait_for("no successor", lambda: is_last_member(leader), 60)
    finally:
        without_program.run("mv /root/vendor /usr/local/sbin", check=False)
        config.write_text(text)
        spare.run(f"systemctl restart {SIDECAR}")
    wait_for("a successor", lambda: not is_last_member(leader), 60)


@pytest.mark.slice
def test_last_member_check_ignores_wall_clocks(hosts):
    """The followers' heartbeats are dated yesterday, as by a node whose clock is wrong."""
    leader = hosts.leader()
    leader.run(f"""mariadb galera_lease -e "CREATE TRIGGER late BEFORE UPDATE ON member FOR EACH ROW
        SET NEW.seen_at = NEW.seen_at - INTERVAL (NEW.name <> '{leader.name}') DAY" """)
    count_old = """mariadb galera_lease -Ne "SELECT COUNT(*) FROM member
        WHERE lease = 'cmon' AND seen_at < UTC_TIMESTAMP() - INTERVAL 23 HOUR" """
    try:
        wait_for("old times", lambda: int(leader.run(count_old).stdout) == 2, 30)
        assert not is_last_member(leader)
    finally:
        leader.run("mariadb galera_lease -e 'DROP TRIGGER late'")


@pytest.mark.slice
def test_concurrent_disables_leave_one_controller(hosts):
    hosts.may_run_without_lease = True
    hosts.on_all(lambda m: m.run("galera-lease disable"))
    [last] = [m for m in hosts.machines if controller_pid(m) != "0"]
    for machine in hosts.machines:
        (assert_ungated if machine is last else assert_blocked)(machine)
    enable_all(hosts, last)


@pytest.mark.slice
def test_nothing_starts_while_lease_is_stopped(hosts):
    first = hosts.machines[0]
    first.run("galera-lease stop --reason 'a new version'")
    try:
        for machine in hosts.machines:
            assert "The lease is stopped" in machine.run("galera-lease disable").stdout
            assert_blocked(machine)
        assert ": galera-lease start --lease cmon\n" in first.run("galera-lease enable").stderr
        assert controller_pid(first) == "0"
    finally:
        first.run("galera-lease enable; galera-lease start")
    enable_all(hosts, first)


@pytest.mark.slice
def test_wanted_unit_stays_blocked_after_boot(hosts):
    machine = hosts.followers()[0]
    write(
        machine,
        "etc/systemd/system/ui.service",
        "[Unit]\nWants=cmon.service\n[Service]\nExecStart=sleep infinity\n"
        "[Install]\nWantedBy=multi-user.target\n",
    )
    machine.run("systemctl enable --now ui; galera-lease disable")
    machine.reboot()
    machine.wait_up()
    wait_for("the other unit", lambda: machine.run("systemctl is-active ui", check=False).returncode == 0, 60)
    assert_blocked(machine)
    hosts.wait_database()
    machine.run("systemctl disable --now ui; rm /etc/systemd/system/ui.service; galera-lease enable")


@pytest.mark.slice
def test_disable_keeps_linked_unit_file(hosts):
    """systemctl disable would remove the link, and with it the unit."""
    link = "etc/systemd/system/cmon.service"
    last, others = hosts.leader(), hosts.followers()
    pid = running_controller(last)
    for machine in hosts.machines:
        machine.run(f"mv /{link} /opt; ln -s /opt/cmon.service /{link}; systemctl daemon-reload")
    try:
        for machine in (*others, last):
            machine.run("galera-lease disable")
            assert machine.run("systemctl show -p LoadState --value cmon").stdout == "loaded\n"
        assert controller_pid(last) == pid
    finally:
        for machine in hosts.machines:
            machine.run(f"rm -f /{link} /opt/cmon.service")
            write(machine, link, UNIT)
            machine.run("systemctl daemon-reload")
    enable_all(hosts, last)
