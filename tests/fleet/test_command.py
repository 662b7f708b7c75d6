"""A controller that is a command, not a unit."""

import concurrent.futures
import re
import shlex
import textwrap
import time

import pytest
from cmon_site import code_blocks
from leases import now
from product import ROOT
from shapes import AT_BOOT, WORK, Shape
from steps import wait_for, write

PROGRAM = "/usr/local/sbin/scheduler"


def test_command_is_handed_over_fenced_and_disabled(install):
    """enable cannot adopt it, and refuses while it runs. Then it is handed over, fenced and disabled."""
    script = f"#!/bin/sh\n{WORK} command.child &\n{WORK} command.main\n"
    lease = install(Shape("command", [], {PROGRAM: script}, ("main", "child"), f"--command '{PROGRAM} -f'"))
    first, second = lease.machines
    first.run(f"systemd-run --service-type=exec --unit by-hand {PROGRAM}")
    refused = lease.enable(check=False)
    first.run("systemctl stop by-hand")
    assert refused.returncode == 1 and f"{PROGRAM} runs already" in refused.stderr
    lease.enable()
    lease.wait_work(first)
    lease.join()
    lease.move_to(second)
    lease.wait_work(second)
    killed = now()
    second.run(f"systemctl kill --kill-who=main --signal KILL {lease.sidecar}")
    wait_for("the next start", lambda: any(lease.has_worked(m, killed, killed) for m in lease.machines), 60)
    epochs = [span.epoch for machine in lease.machines for span in lease.spans(machine, "main")]
    assert len(epochs) == len(set(epochs))
    for machine in lease.machines:
        lease.run(machine, "disable")
        assert machine.run("pgrep -f 'work [c]ommand'", check=False).stdout == ""


@pytest.mark.slice
def test_enable_fails_with_the_first_start(install):
    lease = install(Shape("fails", [], {}, (), "--command 'python3 worker.py' --run-as nobody"))
    failed = lease.enable(check=False)
    assert failed.returncode == 1 and "can't open file" in failed.stderr and "Next, add" not in failed.stdout


@pytest.mark.slice
def test_enable_refuses_a_new_lease_whose_program_is_missing(install):
    lease = install(Shape("absent", [], {}, (), "--command /opt/none/worker"))
    refused = lease.enable(check=False)
    assert refused.returncode == 1 and "/opt/none/worker, which is missing" in refused.stderr
    assert not (lease.first.root / lease.config).exists()


@pytest.mark.slice
@pytest.mark.parametrize("kind", ["notify", "simple"])
def test_enable_fails_with_the_first_start_of_a_unit(install, kind):
    unit = f"[Service]\nType={kind}\nExecStart=/bin/sh -c 'echo no licence; sleep 0.5; exit 7'\n"
    name = f"broken-{kind}"
    lease = install(Shape(name, [], {f"/etc/systemd/system/{name}.service": unit}, (), f"--unit {name}"))
    failed = lease.enable(check=False)
    assert failed.returncode == 1 and "exit status 7" in failed.stderr and "| no licence" in failed.stderr


@pytest.mark.slice
def test_output_goes_to_the_journal(install):
    files = {"/opt/chatty": "#!/bin/sh\nseq 1000\nwhile sleep 0.2; do echo tick; done\n"}
    lease = install(Shape("chatty", [], files, (), "--command /opt/chatty"))
    lease.enable()

    def lines():
        return lease.first.run(f"journalctl -q -o cat -u {lease.sidecar} -t {lease.name}").stdout.split()

    wait_for("its output", lambda: lines()[:1000] == [str(n + 1) for n in range(1000)], 10)
    lease.first.run("systemctl restart systemd-journald")
    before = len(lines())
    wait_for("more output", lambda: len(lines()) > before, 10)
    assert lease.first.run(f"stat -c %a /run/galera-lease/{lease.name}/controller.log").stdout == "600\n"


@pytest.mark.slice
def test_command_has_the_guards_of_scripts(install):
    files = {"/opt/guards": f"#!/bin/sh\n{WORK} guards.main\n"}
    lease = install(Shape("guards", [], files, options="--command /tmp/guards/job"))
    lease.first.run("install -D -o worker /opt/guards /tmp/guards/job")
    refused = lease.enable(check=False)
    assert refused.returncode == 1 and "another user can change it" in refused.stderr
    lease.first.run(f"test ! -e /etc/galera-lease/{lease.name}.conf && chown root /tmp/guards/job")
    lease.enable()
    second = lease.machines[1]
    for machine in lease.machines:
        machine.run("install -D -o worker /opt/guards /tmp/guards/job")
    lease.join()
    lease.move_to(second)
    lease.run(lease.first, "disable")
    assert "another user can change it" in lease.run(lease.first, "enable").stderr
    checked = lease.run(lease.first, "check", check=False)
    assert checked.returncode == 2, checked.stdout
    assert "another user can change it" in checked.stdout and "a boot empties" in checked.stdout
    assert "warning: root runs controller_command" in lease.run(lease.first, "run --check-config").stderr


def alarm_count(lease):
    sql = f"SELECT COUNT(*) FROM galera_lease.event WHERE lease = '{lease.name}' AND what = 'rogue'"
    return int(lease.first.run(f'mariadb -Ne "{sql}"').stdout)


@pytest.mark.slice
def test_copy_is_this_command_and_no_other(install):
    """Two sites have one framework. The follower knows the worker only from the leader."""
    files = {f"/srv/{site}/manage.py": "import time; time.sleep(1000)\n" for site in ("shop", "blog")}
    lease = install(Shape("shop", [], files, (), "--command 'env -C /srv/shop python3 manage.py worker'"))
    first, second = lease.machines

    def start(machine, unit, site):
        machine.run(f"systemd-run -q --unit {unit} --working-directory /srv/{site} python3 manage.py worker")

    def restart_and_count():
        second.run("systemctl restart by-hand")
        time.sleep(10)
        return alarm_count(lease)

    try:
        start(first, "blog", "blog")
        lease.enable()
        lease.join()
        start(second, "blog", "blog")
        time.sleep(10)
        lease.wait_clean()

        start(second, "by-hand", "shop")
        wait_for("the alarm", lambda: alarm_count(lease) == 1, 15)
        assert "by-hand.service" in lease.findings(second, "WARN")
        time.sleep(2)
        second.run("systemctl restart by-hand")
        lease.run(first, "alarm ack --reason 'it has ended'")
        wait_for("the alarm for the next one", lambda: alarm_count(lease) == 2, 15)
        time.sleep(2)
        lease.run(first, "alarm ack --reason 'it may run'")
        assert restart_and_count() == 2
        second.run(f"systemctl restart {lease.sidecar}")
        assert restart_and_count() == 2 and "\nFAIL" not in lease.run(second, "check", check=False).stdout
        start(second, "another", "shop")
        wait_for("the alarm for another unit", lambda: alarm_count(lease) == 3, 15)
    finally:
        for machine in lease.machines:
            machine.run("systemctl stop blog by-hand another", check=False)


@pytest.mark.slice
def test_unit_of_the_same_daemon_is_named(install):
    """Debian's unit of beanstalkd has other arguments. The other unit shares only the interpreter."""
    other = f"{AT_BOOT}[Service]\nExecStart=/bin/sh -c 'sleep 1000; true'\n"
    options = "--command \"/bin/sh -c 'beanstalkd -p 11999; true'\""
    lease = install(Shape("rival", [], {"other.service": other}, (), options, client="other.service"))
    lease.first.run("systemctl enable beanstalkd.service")
    try:
        said = lease.enable().stderr
        assert "beanstalkd.service: this unit is enabled" in said and "other.service" not in said
        assert "systemctl disable --now beanstalkd.service" in lease.findings(lease.first, "WARN")
        with open(lease.first.root / lease.config, "a") as config:
            config.write('controller_exclude = "beanstalkd";\n')
        assert not lease.findings(lease.first, "WARN")
    finally:
        lease.first.run("systemctl disable beanstalkd.service beanstalkd.socket")


@pytest.mark.slice
def test_stop_of_a_plain_unit_is_no_fence(install):
    """Its KillMode= signals the guardian, too."""
    lease = install(Shape("plain", [], {}, options=f"--command '{WORK} plain.main 1'"))
    lease.enable()
    lease.first.run(f"systemctl stop {lease.sidecar}")
    lease.first.run("systemd-run -q --unit plain galera-lease run --lease plain")
    lease.wait_work(lease.first)
    lease.wait_role(lease.first, "leader")
    lease.first.run("systemctl stop plain")
    history = lease.run(lease.first, "history").stdout
    assert "fence" not in history and "guardian" not in history and "crashed" not in history, history


@pytest.mark.slice
def test_guide_for_one_command(fleet):
    guide = (ROOT / "docs/guides/run.md").read_text().partition("## Set it up without root")[2]
    [config] = re.findall(r"(?ms)^ *```\n(.*?)^ *```", guide)
    example, password, init, trial = (block.strip() for block in code_blocks(guide))
    first, second = machines = fleet.machines[:2]

    def as_user(machine, line):
        return machine.run(f"su - reporter -c {shlex.quote(line)}")

    for machine in machines:
        machine.run("useradd -m -d /srv/app reporter && chown reporter /srv/app")
        write(machine, "srv/app/report.conf", textwrap.dedent(config).replace("10.0.0.", "10.78.0."))
        write(machine, "srv/app/make-report", '#!/bin/sh\necho "$1 $HOME"; exit 3\n', 0o755)
    try:
        as_user(first, password)
        first.run(f"scp -p /srv/app/report.password {second.address}:/srv/app/")
        second.run("chown reporter /srv/app/report.password")
        as_user(first, init)
        first.run("cd /srv/app && sed \"s/<password>/'$(cat report.password)'/\" report.sql | mariadb")
        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            runs = list(pool.map(lambda machine: as_user(machine, trial), machines))
        assert sorted(run.stdout + run.stderr for run in runs) == ["epoch 1\n", "epoch 2\n"]
        assert time.monotonic() - began > 10
        began = time.monotonic()
        assert as_user(first, f"{example}; echo $?").stdout == "--all /srv/app\n3\n"
        print(f"a free lease: {time.monotonic() - began:.2f} s")
        assert (
            "failed with exit status 3"
            in as_user(second, "galera-lease history --config ~/report.conf").stdout
        )
    finally:
        for machine in machines:
            machine.run("userdel -rf reporter", check=False)
