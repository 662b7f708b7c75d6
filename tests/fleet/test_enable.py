"""enable converges, honours or refuses each option, and warns where two controllers may run."""

import re

import pytest
import shapes
from cmon_hosts import DROP_IN, assert_blocked, controller_pid
from steps import track_changes, wait_for, write

ENABLE = "galera-lease enable --unit cmon.service"
CA = "/etc/mysql/tls/ca.pem"
OTHER_CA = (
    "cd /root; umask 077; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes "
    "-subj /CN=other -keyout key.pem -out cert.pem; cat key.pem cert.pem >other.pem"
)


def on_terminal(machine, command, typed=""):
    return machine.run(f"printf '{typed}' | script -qec 'stty cols 80; {command}' /dev/null").stdout


def follow_advice(machine, output, other=None, typed=""):
    """Runs the commands after "Next,". Only HOST is replaced. Returns what the last one has printed."""
    advice = output.split("\nNext, ")[1].replace("HOST", other.address if other else "HOST")
    commands = re.findall(r"(?m)(?:^ +|: )((?:galera-lease|scp|ssh) (?:.*\\\n)*.*)", advice)
    return [on_terminal(machine, command, typed) for command in commands][-1]


@pytest.mark.slice
def test_next_steps_of_a_second_lease_run_as_printed(hosts, install):
    lease = install(shapes.daemon("printed", "KillMode=mixed"))
    first, second = lease.machines
    lease.start_by_hand()
    lease.paths.add("etc/galera-lease/printed.key")
    lease.write_files({"/var/lib/printed/state": "one\n"})
    said = on_terminal(first, "galera-lease enable --unit printed --sync /var/lib/printed")
    progress, result, _ = said.split("\n\n")
    assert len(progress.splitlines()) <= 10 and not re.search("galera-lease init|systemctl", progress), said
    assert result.endswith("It is the leader.")
    other_config = second.root / "etc/galera-lease/cmon.conf"
    before = other_config.stat().st_ctime_ns
    assert "It follows the leader, h1.\n" in follow_advice(first, said, second)
    assert other_config.stat().st_ctime_ns == before
    left = on_terminal(second, "galera-lease disable --lease printed")
    assert "Acting as leader" in follow_advice(second, left)


@pytest.mark.slice
def test_next_steps_of_the_first_lease_run_as_printed(unconfigured_hosts):
    first, *others = unconfigured_hosts.machines
    first.run("systemctl start cmon")
    said = on_terminal(first, ENABLE)
    joined = [follow_advice(first, said, machine) for machine in others]
    assert all("It follows the leader, h1.\n" in output for output in joined)
    unconfigured_hosts.wait_settled()
    pid = controller_pid(first)
    follow_advice(others[-1], joined[-1], typed="y\n")
    assert controller_pid(first) not in (pid, "0"), "the drill has moved the controller, and brought it back"


def test_dry_run_says_so_first_and_last(hosts):
    for words, end in (
        ("disable", "leave out --dry-run."),
        ("enable", "nothing was changed."),
        ("enable --unit ssh --tls-ca /none", "the problem above."),
    ):
        said = hosts.followers()[0].run(f"galera-lease {words} --dry-run 2>&1", check=False).stdout
        first, *_, last = said.splitlines()
        assert first.startswith("DRY RUN") and last.startswith("DRY RUN") and last.endswith(end), said
        assert "TWO CONTROLLERS" not in said


def test_dry_run_and_second_run_change_nothing(hosts):
    machine = hosts.followers()[0]
    for verb in ("disable", "enable"):
        with track_changes(machine) as changed:
            plan = machine.run(f"galera-lease {verb} --dry-run").stdout
        assert not changed and f"write {DROP_IN}\n" in plan
        assert machine.run(f"galera-lease {verb}").stdout.startswith(plan)
        with track_changes(machine) as changed:
            assert machine.run(f"galera-lease {verb}").stdout.startswith("Nothing to change")
        assert not changed
    exempt = machine.run("grep -o 'qr(.*)' /etc/needrestart/conf.d/galera-lease-cmon.conf").stdout
    assert exempt.split() == [r"qr(^galera-lease\@cmon\.service$)"]
    assert machine.run("command -v needrestart", check=False).stdout == ""


def test_options_are_honoured_or_refused(hosts):
    machine, other = hosts.followers()
    machine.run(OTHER_CA)
    with track_changes(machine) as changed:
        for options in (
            f"--tls-ca {CA} --endpoint {other.address}:3306",
            "--change-password --accept-cluster",
            "--socket /run/mysqld/mysqld.sock --user root --account-host %",
        ):
            assert machine.run(f"{ENABLE} {options}").stdout.startswith("Nothing to change"), options
        for options in (
            "--tls-ca /root/other.pem",
            "--no-tls",
            "--accept-risk",
            f"--no-tls --tls-ca {CA}",
            "--password-file /none",
        ):
            refused = machine.run(f"{ENABLE} {options}", check=False)
            assert refused.returncode == 2 and options.split()[0] in refused.stderr, refused
        assert "is not added" in machine.run(f"! {ENABLE} --endpoint {other.address}:1").stderr
        assert "nobody" in machine.run("! galera-lease enable --user nobody").stderr
        machine.run("galera-lease disable --dry-run --user nobody")  # scripts for 0.7.0 may give that
    assert not changed
    assert "galera-lease init" in machine.run(f"{ENABLE} --account-host 192.0.2.%").stdout
    machine.run("""mariadb -e "DROP USER galera_lease@'192.0.2.%', galera_lease@localhost" """)


def test_foreign_file_is_not_overwritten(hosts):
    machine = hosts.followers()[0]
    machine.run("galera-lease disable")
    write(machine, DROP_IN[1:], "[Unit]\nConditionPathExists=/never\n")
    with track_changes(machine) as changed:
        assert f"{DROP_IN} exists, and galera-lease did not" in machine.run("! galera-lease enable").stderr
    assert not changed
    machine.run(f"rm {DROP_IN}; galera-lease enable")


def test_second_lease_gets_its_own_ca(hosts):
    """The first lease keeps its CA, and the key beside the certificate is not copied."""
    machine = hosts.leader()
    write(machine, "etc/systemd/system/queue.service", "[Service]\nExecStart=sleep infinity\n")
    try:
        output = machine.run(f"{OTHER_CA}; galera-lease enable --unit queue.service --tls-ca /root/other.pem")
        assert (
            "queue.service does not run here" in output.stderr and "This host will start it" in output.stderr
        )
        machine.run("openssl verify -CAfile /etc/galera-lease/ca.pem /etc/mysql/tls/server.pem")
        machine.run("grep queue-ca.pem /etc/galera-lease/queue.conf; ! grep -r PRIVATE /etc/galera-lease")
        machine.run("galera-lease disable --lease queue")
        assert machine.run("galera-lease enable --lease cmon").stdout.startswith("Nothing to change")
    finally:
        machine.run(
            "systemctl disable --now galera-lease@queue; systemctl stop queue; "
            "rm -rf /etc/galera-lease/queue* /etc/systemd/system/queue.service* "
            "/usr/lib/systemd/system/queue.service.d"
        )


def test_duplicate_member_name_is_refused(hosts):
    machine, other = hosts.followers()
    machine.run("galera-lease disable")
    config = machine.root / "etc/galera-lease/cmon.conf"
    text = config.read_text()
    config.write_text(f'{text}member = "{other.name}";\n')
    try:
        refused = machine.run("galera-lease enable", check=False)
        assert refused.returncode == 6 and "set member to another name" in refused.stderr
        assert_blocked(machine)
    finally:
        config.write_text(text)
    machine.run("galera-lease enable")


@pytest.mark.slice
def test_enable_warns_if_standby_comes_first(unconfigured_hosts):
    """A playbook runs the same command everywhere. Both hosts warn, and the printed remedy resolves it."""
    active, standby, third = unconfigured_hosts.machines
    active.run("systemctl start cmon")
    assert "This host will start it" in standby.run(ENABLE).stderr
    refused = active.run(f"! {ENABLE}").stderr
    assert "cmon.service runs on this host" in refused and "TWO CONTROLLERS MAY RUN NOW" in refused
    assert "holds the lease, so TWO CONTROLLERS" in active.run(f"! {ENABLE} --dry-run").stderr
    assert "TWO CONTROLLERS" not in third.run(f"! {ENABLE}").stderr
    remedy = re.findall(r"(?m)^    (\S.*)", refused)
    for machine in (active, third):
        machine.run(" && ".join(remedy))
    unconfigured_hosts.wait_settled()
    wait_for(
        "one controller",
        lambda: [m for m in unconfigured_hosts.machines if controller_pid(m) != "0"] == [standby],
        15,
    )
    unconfigured_hosts.clear_activity()  # the overlap was expected
