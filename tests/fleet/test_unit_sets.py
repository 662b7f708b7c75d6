"""Sets of units, beyond test_table_of_faults.py: jobs, timers, sockets, crashes, the database and disable."""

import re
import time

import pytest
import shapes
from cmon_hosts import Hosts
from leases import SECOND, now
from shapes import WORK, Shape
from steps import wait_for

JOB_S = 5  # longer than an unplanned stop may take


def assert_job_finishes(lease):
    """The job on the first host has just begun, and would die of SIGTERM. The handover waits for it."""
    lease.wait_work(lease.first)
    lease.move_to(lease.second)
    [job] = lease.spans(lease.first)
    assert job.end - int(job.run) >= JOB_S * SECOND


@pytest.mark.slice
def test_at_job_gets_stop_timeout(install):
    lease = install(Shape("atd", ["atd.service"], {}))
    lease.adopt(stop_timeout=30, works=False)
    lease.first.run(f"echo {WORK} atd.main 0 {JOB_S} | at -M now")
    assert_job_finishes(lease)


@pytest.mark.slice
def test_timer_job_gets_stop_timeout(install):
    lease = install(shapes.timer("backup", "OnCalendar=2099-01-01", job=f"0 {JOB_S}"))
    lease.adopt(stop_timeout=30, works=False)
    lease.first.run("systemctl start --no-block backup.service")
    assert_job_finishes(lease)


@pytest.mark.slice
def test_worker_gets_stop_timeout(install):
    lease = install(shapes.target("slow", grace=JOB_S))
    lease.adopt(stop_timeout=30)
    begin = now()
    lease.move_to(lease.second)
    lease.wait_work(lease.second)
    assert min(span.end for span in lease.spans(lease.first)) - begin >= JOB_S * SECOND


@pytest.mark.slice
@pytest.mark.parametrize("persistent", ["true", "false"])
def test_timer_fires_at_most_once_per_period(install, persistent):
    """The lease moves from A to B to A. Each new leader has missed a run that the other host has done."""
    period = 6
    lease = install(
        shapes.timer(f"once-{persistent}", f"OnCalendar=*:*:0/{period}\nPersistent={persistent}", job="0 0")
    )
    stamps = "/var/lib/systemd/timers"  # the timer ran there before galera-lease was installed
    lease.second.run(f"mkdir -p {stamps} && touch -d yesterday {stamps}/stamp-{lease.name}.timer")
    lease.adopt(works=False)
    for leader in lease.machines:
        time.sleep(period - time.time() % period)
        due = now() // SECOND * SECOND
        wait_for("the job of this time", lambda: lease.has_worked(leader, due), period)
        lease.move_to(lease.other(leader))
    moved = now()
    wait_for("the next job", lambda: lease.has_worked(lease.first, moved), 2 * period)
    times = [span.begin // (period * SECOND) for machine in lease.machines for span in lease.spans(machine)]
    assert len(times) == len(set(times)), sorted(times)


@pytest.mark.slice
def test_follower_client_does_not_break_socket(install):
    """A socket that listens without its service would end in trigger-limit-hit."""
    lease = install(shapes.beanstalkd("queue"))
    lease.adopt()
    lease.second.run("systemctl start beanstalkd.socket")
    time.sleep(2)  # the client connects all the time
    assert lease.second.run("systemctl show -p Result --value beanstalkd.socket").stdout == "success\n"
    lease.move_to(lease.second)
    lease.wait_work(lease.second)


@pytest.mark.slice
def test_worker_may_exit_and_restart_itself(install):
    shape = shapes.with_workers("recycle")
    shape.files["recycle-part.service"] = (
        shapes.worker("recycle.part", "PartOf=recycle.service", 0) + "Restart=always\n"
    )
    lease = install(shape)
    lease.adopt()
    lease.move_to(lease.second)
    lease.wait_work(lease.second)
    lease.second.run("systemctl kill recycle-part.service")  # it exits with 0
    wait_for("the next worker", lambda: len(lease.spans(lease.second, "part")) == 2, 10)
    time.sleep(1)
    lease.wait_work(lease.second)
    assert len({span.epoch for span in lease.spans(lease.second)}) == 1


def test_killed_worker_restarts_the_set(install):
    lease = install(shapes.with_workers("shop"))
    lease.adopt()
    lease.assert_crash_is_detected(lease.first, lease.main_pid(lease.first, "shop-part.service"))


@pytest.mark.slice
def test_cron_restart_by_hand_gets_new_epoch(install):
    """The cron package does this at an upgrade. A running job must not be taken for the daemon."""
    lease = install(shapes.cron("recron"))
    lease.adopt()
    epoch, before = lease.status(lease.first)["epoch"], now()
    lease.first.run("systemctl restart cron")
    lease.wait_work(lease.first, started_after=before)
    assert lease.status(lease.first)["epoch"] > epoch


@pytest.mark.slice
@pytest.mark.parametrize("relation", ["Requires", "Wants"])
def test_restart_does_not_cancel_database_stop(fleet, install, relation):
    """A web application delays that stop. The controller ends meanwhile. Its start would need MariaDB."""
    settings = f"KillMode=mixed\n[Unit]\n{relation}=mariadb.service\nAfter=mariadb.service"
    lease = install(shapes.daemon(relation.lower(), settings))
    lease.adopt()
    lease.first.run(
        "systemd-run -p Requires=mariadb.service -p After=mariadb.service "
        "-p 'ExecStop=/bin/sleep 3' sleep infinity"
    )
    crash = f"(sleep 1; kill -KILL {lease.main_pid(lease.first)}) &" if relation == "Wants" else ""
    before = now()
    try:
        lease.first.run(f"{crash} systemctl stop mariadb")
        stopped, candidates = now(), lease.machines if relation == "Wants" else [lease.second]
        wait_for("the next start", lambda: any(lease.has_worked(m, stopped, before) for m in candidates), 60)
        assert lease.first.run("systemctl is-active mariadb", check=False).stdout == "inactive\n"
    finally:
        lease.first.run("systemctl start mariadb")
        Hosts(fleet).wait_database()


@pytest.mark.slice
@pytest.mark.parametrize("relation", ["Requires", "Wants"])
def test_start_leaves_stopped_service_stopped(install, relation):
    """The controller depends on it through another service. Its stop is over before the next start."""
    name, idle_service = f"far-{relation.lower()}", "[Service]\nExecStart=/bin/sleep infinity\n"
    shape = shapes.daemon(name, f"KillMode=mixed\n[Unit]\nRequires={name}-cache.service")
    shape.files[f"{name}-cache.service"] = f"[Unit]\n{relation}={name}-store.service\n{idle_service}"
    shape.files[f"{name}-store.service"] = f"{idle_service}[Install]\nWantedBy=multi-user.target\n"
    lease = install(shape)
    lease.adopt()
    before = now()
    try:
        lease.first.run(f"systemctl enable {name}-store && systemctl stop {name}-store {name}")
        lease.wait_work(lease.first if relation == "Wants" else lease.second, started_after=before)
        assert lease.first.run(f"systemctl is-active {name}-store", check=False).stdout == "inactive\n"
        advice = lease.run(lease.first, "check", check=False).stdout
        assert (f"systemctl start {name}-store" in advice) == (relation == "Requires")
    finally:
        lease.first.run(f"systemctl disable {name}-store")


@pytest.mark.slice
def test_crash_loop_is_reported_with_exit_status(install):
    """The crashes begin after enable, which fails if the unit ends while it watches."""
    script = f"until test -e /run/flaky.crash; do sleep 0.1; done; {WORK} flaky.main 0 2; exit 42"
    unit = f"[Service]\nExecStart=/bin/sh -c '{script}'\n"
    lease = install(Shape("flaky", ["flaky.service"], {"flaky.service": unit}))
    lease.enable()
    lease.join()
    for machine in lease.machines:
        machine.run("touch /run/flaky.crash")

    def reports(machine, verb):
        done = lease.run(machine, verb, check=False)
        return re.search(r"(?i)crash.loop.*\b42\b", done.stdout + done.stderr)

    for machine in lease.machines:
        for verb in ("list", "check"):
            wait_for(f"the warning of {verb} on {machine.name}", lambda: reports(machine, verb), 60)


@pytest.mark.parametrize(
    "shape",
    [
        shapes.with_workers("frozen"),
        *(
            pytest.param(make(f"frozen-{make.__name__}"), marks=pytest.mark.slice)
            for make in (shapes.timer, shapes.cron, shapes.beanstalkd, shapes.container)
        ),
    ],
    ids=lambda s: s.name,
)
def test_fence_works_with_init_frozen(install, shape):
    """Fences the adopted set, then one that the sidecar has started. Nothing restarts when systemd thaws."""
    lease = install(shape)
    lease.adopt()
    for leader in lease.machines:
        lease.fence(leader)


@pytest.mark.parametrize(
    "shape",
    [
        shapes.target("freed"),
        *(
            pytest.param(make(f"freed-{make.__name__}"), marks=pytest.mark.slice)
            for make in (
                shapes.timer,
                shapes.monit,
                shapes.beanstalkd,
                shapes.cron,
                shapes.with_workers,
                shapes.container,
            )
        ),
    ],
    ids=lambda s: s.name,
)
def test_disable_blocks_first_host_and_frees_units_of_last(install, shape):
    """The leader hands over, and is blocked. The last member keeps the set running, without a restart."""
    lease = install(shape)
    lease.adopt()
    units = [unit for unit in shape.units if not unit.endswith(".slice")]
    assert all(lease.drop_in(m, unit).exists() for m in lease.machines for unit in units)
    enabled = f"systemctl is-enabled {shape.units[0]}"
    output = lease.run(lease.first, "disable").stdout
    start = f"systemctl start {lease.units}; systemctl is-active {' '.join(units)}"
    states = lease.first.run(start, check=False).stdout.split()
    assert states and set(states) <= {"inactive", "failed"}
    lease.wait_work(lease.second)
    lease.wait_role(lease.second, "leader")
    runs = [span.run for span in lease.spans(lease.second)]
    assert "keeps running" in lease.run(lease.second, "disable").stdout
    assert lease.second.run(enabled).stdout == "enabled\n"
    lease.wait_work(lease.second)
    assert [span.run for span in lease.spans(lease.second)] == runs
    assert "galera-lease" not in lease.second.run(f"systemctl cat {lease.units}").stdout

    for log in lease.second.root.glob(f"var/log/work/{lease.name}.*"):
        log.unlink()  # the work exits
    lease.second.run(f"systemctl stop {lease.units}")
    block = [word for word in output.split() if word.endswith(".conf")][-1]  # one file lifts all blocks
    lease.first.run(f"rm {block} && systemctl start {shape.units[0]}")
    lease.wait_work(lease.first)
