"""No run of a timer is lost in silence, and none runs twice (R37)."""

import calendar
import json
import re
import time

import pytest
import shapes
from leases import SECOND, Lease, kill, now
from steps import wait_for, write

pytestmark = pytest.mark.slice
PERIOD_S, JOB_S = 20, 3
TIME = r"(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d)"


class TimerLease(Lease):
    period_s = PERIOD_S

    def sql(self, text, machine=None):
        return (machine or self.first.fleet.machines[2]).run(f'mariadb -Ne "{text}"').stdout

    def events(self, part=None):
        """Each is (what, alarm, reason). PART: of with_all_shapes()."""
        rows = self.sql(
            f"SELECT what, alarm, reason FROM galera_lease.event WHERE lease = '{self.name}' "
            "AND what LIKE 'job-%' ORDER BY id"
        )
        return [tuple(row.split("\t")) for row in rows.splitlines() if not part or f"-{part}.timer:" in row]

    def wait_event(self, what):
        return wait_for(what, lambda: [event for event in self.events() if event[0] == what], 30, 0.5)

    def runs(self, part=None):
        return sorted(span for machine in self.machines for span in self.spans(machine, part))

    def period_of(self, seconds):
        return int(seconds // self.period_s)

    def named_periods(self, *kinds, part=None):
        found = set()
        for what, _, reason in self.events(part):
            times = [calendar.timegm(time.strptime(t, "%Y-%m-%d %H:%M:%S")) for t in re.findall(TIME, reason)]
            if what in kinds:
                found.update(range(self.period_of(times[0]), self.period_of(times[-1]) + 1))
        return found

    def sleep_until(self, offset_s):
        """Until OFFSET_S after one of the timer's times."""
        time.sleep((offset_s - time.time()) % self.period_s)

    def wait_roles(self):
        """Returns the leader and the follower."""

        def roles():
            listed = self.run(self.first, "list", check=False).stdout
            found = {self.status(machine).get("role"): machine for machine in self.machines}
            return set(found) == {"leader", "follower"} and "Accepting heartbeats" in listed and found

        found = wait_for("a leader and a follower", roles, 120, 0.5)
        return found["leader"], found["follower"]

    def start_job(self, machine, recorded=True):
        since = now()
        machine.run(f"systemctl start --no-block {self.name}.service")
        wait_for("the job", lambda: self.has_worked(machine, since), 10)
        running = f"SELECT 1 FROM galera_lease.timer WHERE lease = '{self.name}' AND outcome = 'running'"
        wait_for("its record", lambda: not recorded or self.sql(running), 10)


@pytest.fixture
def timer(install):
    def make(name, settings, job_s=JOB_S, stop_timeout=10):
        lease = install(shapes.timer(name, settings, job=f"0 {job_s}"), TimerLease)
        lease.adopt(stop_timeout=stop_timeout, works=False)
        lease.wait_roles()
        return lease

    return make


def cut(lease, leader):
    leader.set_link(False)
    try:
        lease.wait_role(lease.other(leader), "leader")
    finally:
        leader.set_link(True)
    state = "mariadb -Ne \"SHOW STATUS LIKE 'wsrep_local_state_comment'\""
    wait_for("its node", lambda: "Synced" in leader.run(state, check=False).stdout, 120, 1)


def switchover(lease, leader):
    lease.run(leader, f"switchover --to {lease.other(leader).name}")


def kill_sidecar(lease, leader):
    kill(leader, lease.status(leader)["pid"])
    time.sleep(3)


def stop_for_a_while(lease, leader):
    lease.run(leader, "stop --reason test")
    time.sleep(6)
    lease.run(leader, "start")


def stall(lease, leader):
    """The event's schedule sleeps on each node that applies it, so nothing commits there."""
    at = "NOW() + INTERVAL 1 + SLEEP(IF(USER() LIKE 'root@%', 0, 25)) DAY"
    event = f"CREATE OR REPLACE EVENT mysql.stall ON SCHEDULE AT {at} DISABLE DO SELECT 1"
    lease.sql(event)
    time.sleep(26)
    lease.sql("DROP EVENT mysql.stall", leader)


def cut_in_a_hold(lease, leader):
    """The leader goes on without the database, so its records come late."""
    lease.run(leader, "hold --for 2m --reason test")
    leader.set_link(False)
    time.sleep(25)
    leader.set_link(True)
    wait_for("the hold's end", lambda: lease.run(leader, "unhold", check=False).returncode == 0, 90, 2)


# The fault, and when it begins, in seconds after one of the timer's times.
FAULTS = [
    *[(cut, s) for s in (-13, -11, -10, -9, -8, -7, -5, -1, 0, 1, 2.5, 4)],
    *[(switchover, s) for s in (-0.4, -0.25, -0.15, -0.05, 0, 1, 2.8, 5)],
    *[(kill_sidecar, s) for s in (-0.5, 0, 1)],
    *[(stop_for_a_while, s) for s in (-4, -3)],
    *[(stall, s) for s in (-3, 1)],
    *[(cut_in_a_hold, s) for s in (-3, 1)],
    (cut, -10.5),
]


# Beside the plain timer, the shapes of man-db.timer, of systemd-tmpfiles-clean.timer, and of both together.
SLOW_S, DELAY_S, INTERVAL_S = 60, 35, 25
SHAPES = {
    "plain": f"OnCalendar=*:*:0/{PERIOD_S}\nPersistent=true",
    "delay": f"OnCalendar=minutely\nRandomizedDelaySec={DELAY_S}\nPersistent=true",
    "interval": f"OnBootSec=1\nOnUnitActiveSec={INTERVAL_S}",
    "both": f"OnBootSec=1\nOnUnitInactiveSec={INTERVAL_S}\nRandomizedDelaySec={DELAY_S}",
}


def with_all_shapes(name):
    all_ = [shapes.timer(f"{name}-{kind}", text, job=f"0 {JOB_S}") for kind, text in SHAPES.items()]
    log = rf"{name}-(\w+)\.main", rf"{name}.\1"
    files = {path: re.sub(*log, text) for one in all_ for path, text in one.files.items()}
    options = " ".join(f"--unit {one.units[0]}" for one in all_)
    return shapes.Shape(name, list(files), files, parts=tuple(SHAPES), options=options, on_demand=True)


def check_calendar(lease, kind, began_s, ended_s):
    """Returns the periods that are named as missed."""
    runs, periods = lease.runs(kind), set(range(lease.period_of(began_s) + 1, lease.period_of(ended_s)))
    ran = [lease.period_of(run.begin / SECOND) for run in runs]
    cut_short = {p for p, run in zip(ran, runs) if run.end - run.begin < (JOB_S - 0.5) * SECOND}
    print(f"{kind}: {len(periods)} times, {len(ran)} runs, {len(cut_short)} cut short")
    assert len(ran) == len(set(ran)), ran
    assert periods - set(ran) <= lease.named_periods("job-unknown", part=kind)
    assert cut_short & periods <= lease.named_periods("job-killed", "job-unknown", part=kind)
    assert len(lease.named_periods("job-unknown", part=kind)) < len(periods) * 0.6  # all would say nothing
    assert {alarm for _, alarm, _ in lease.events(kind)} <= {"1"}
    assert lease.named_periods("job-missed", part=kind) <= set(ran)
    return lease.named_periods("job-missed", part=kind)


def check_interval(lease, kind, longest_s, ended_s):
    """A gap may also hold the time without a leader. Each run that may have begun starts another interval."""
    begins = [run.begin / SECOND for run in lease.runs(kind)]
    gaps = [later - earlier for earlier, later in zip(begins, [*begins[1:], ended_s])]
    print(f"{kind}: gaps of {[round(gap) for gap in gaps]} s")
    assert len(gaps) > 3 and min(gaps[:-1]) > INTERVAL_S - 0.5
    assert sum(gap > longest_s + 20 for gap in gaps) <= sum(e[0] == "job-unknown" for e in lease.events(kind))
    assert not lease.named_periods("job-missed", part=kind)


@pytest.mark.parametrize("half", [0, 1])
def test_each_time_runs_once_or_is_named(install, half):
    lease = install(with_all_shapes(f"faults{half}"), TimerLease)
    lease.enable()
    lease.join(10)
    began_s = time.time()
    for fault, offset_s in FAULTS[half::2]:
        leader, _ = lease.wait_roles()
        leader.run("systemctl daemon-reload")
        lease.sleep_until(offset_s)
        print(time.strftime("%T", time.gmtime()), fault.__name__, offset_s, leader.name)
        fault(lease, leader)
    lease.wait_roles()
    lease.sleep_until(JOB_S + 5)
    ended_s = time.time()
    print(*lease.events(), sep="\n")
    assert check_calendar(lease, "plain", began_s, ended_s)
    check_interval(lease, "interval", INTERVAL_S, ended_s)
    check_interval(lease, "both", INTERVAL_S + JOB_S + DELAY_S, ended_s)
    lease.period_s = SLOW_S
    check_calendar(lease, "delay", began_s, ended_s)


def next_trigger(machine, name):
    return int(machine.run(f'date +%s -d "$(systemctl show -P NextElapseUSecRealtime {name}.timer)"').stdout)


def test_run_that_is_put_off_survives_reloads_and_moves(timer):
    due = int(time.time()) + 15
    at = time.strftime("%T", time.gmtime(due))
    lease = timer("putoff", f"OnCalendar={at} UTC\nRandomizedDelaySec=23h", job_s=1)
    time.sleep(max(0, due + 2 - time.time()))
    lease.start_job(lease.first, recorded=False)  # a run by hand does not replace it
    for fault in switchover, cut:
        leader, follower = lease.wait_roles()
        for _ in range(3):
            leader.run("systemctl daemon-reload")
        time.sleep(2)
        fault(lease, leader)
        lease.wait_roles()
        assert next_trigger(follower, lease.name) < due + 86400 - 1800
    assert len(lease.runs()) == 1 and not lease.events()


def test_reload_starts_no_run_before_the_promise(timer):
    """Most reloads would draw a time that has passed."""
    lease = timer("reloads", "OnCalendar=*:*:0/30\nRandomizedDelaySec=20", job_s=0)
    lease.period_s, promised = 30, {}
    lease.sleep_until(25)
    read = f"SELECT UNIX_TIMESTAMP(next_at) FROM galera_lease.timer WHERE lease = '{lease.name}'"
    for _ in range(2):
        for _ in range(15):
            promise = float(lease.sql(read))
            promised[lease.period_of(promise)] = promise
            lease.first.run("systemctl daemon-reload; sleep 1")
        lease.sleep_until(25)
    begins = [run.begin / SECOND for run in lease.runs()]
    for period, promise in list(promised.items())[:2]:
        (begin,) = [begin for begin in begins if lease.period_of(begin) == period]
        assert promise - 0.2 < begin


def test_reload_beside_a_hung_sidecar_starts_no_run(timer):
    """Each of these reloads draws a time that has passed with a chance of a third or more."""
    lease = timer("hung", "OnCalendar=*:*:0/30\nRandomizedDelaySec=24", job_s=0)
    lease.period_s = 30
    read = f"SELECT UNIX_TIMESTAMP(next_at) FROM galera_lease.timer WHERE lease = '{lease.name}'"
    pid = lease.status(lease.first)["pid"]

    def is_put_off():
        lease.first.run("systemctl daemon-reload")  # a later draw raises the promise
        promise = float(lease.sql(read))
        return promise > time.time() and promise % 30 > 16

    lease.sleep_until(26)
    wait_for("a late promise", is_put_off, 12, 0.05)
    lease.sleep_until(9)
    runs = len(lease.runs())
    lease.first.run(f"kill -STOP {pid}; timeout 3 sh -c 'while systemctl daemon-reload; do :; done'; sleep 1")
    try:
        assert len(lease.runs()) == runs
    finally:
        lease.first.run(f"kill -CONT {pid}")
    wait_for("the promised run", lambda: len(lease.runs()) == runs + 1, 40, 0.5)


def test_guardian_without_inotify_ends_the_promise(timer):
    """Without a random delay the sidecar opens no such watch, so only the guardian's failure counts."""
    lease = timer("blind", "OnCalendar=yearly")
    read = f"SELECT next_at IS NOT NULL FROM galera_lease.timer WHERE lease = '{lease.name}'"
    wait_for("a promise", lambda: lease.sql(read).strip() == "1", 10, 0.2)
    drop_in = "[Service]\nSystemCallFilter=~inotify_init1\nSystemCallErrorNumber=EMFILE\n"
    write(lease.second, f"etc/systemd/system/galera-lease@{lease.name}.service.d/zz.conf", drop_in)
    lease.second.run(f"systemctl daemon-reload; systemctl restart {lease.sidecar}")
    switchover(lease, lease.wait_roles()[0])
    lease.wait_role(lease.second, "leader")
    time.sleep(3)
    assert lease.sql(read).strip() == "0"
    assert "cannot watch for a daemon-reload" in lease.second.run(f"journalctl -u {lease.sidecar}").stdout


def test_interval_goes_on_and_a_timer_without_a_next_run_warns(timer):
    lease = timer("interval", "OnUnitActiveSec=8", job_s=0)
    assert "interval.timer should repeat" in lease.wait_warning(lease.second, "condition")["text"]
    lease.first.run("systemctl start interval.service")
    wait_for("its end", lambda: not lease.warnings(lease.second), 20, 0.5)
    switchover(lease, lease.first)
    wait_for("two more runs", lambda: len(lease.spans(lease.second)) > 1, 30, 0.5)
    begins = [run.begin / SECOND for run in lease.runs()]
    assert (
        all(7.5 < later - earlier < 12 for earlier, later in zip(begins, begins[1:])) and not lease.events()
    )


def test_results_of_a_job_that_outlasts_its_period(install):
    """Each run follows the last at once, so no poll sees a result, and no gap comes by itself."""
    shape = shapes.timer("results", "OnCalendar=*:*:*")
    job = "/bin/sh -c 'sleep 4; test -e /run/results.good || exit 3'"
    shape.files["results.service"] = f"[Service]\nType=oneshot\nExecStart={job}\n"
    lease = install(shape, TimerLease)
    lease.adopt(stop_timeout=1, works=False)
    leader, follower = lease.wait_roles()
    assert "failed with exit status 3" in lease.wait_warning(follower, "job-failed")["text"]
    text = (leader.root / lease.config).read_text() + 'http_listen = "127.0.0.1:8377";\n'
    write(follower, lease.config, text)
    follower.run(f"systemctl restart {lease.sidecar}; touch /run/results.good")

    def get(path):
        return follower.run(f"curl -s 127.0.0.1:8377/{path}", check=False).stdout

    status = 'galera_lease_job_last_exit_status{lease="results",name="results.service"} '
    wait_for("the metric", lambda: status + "3" in get("metrics"), 20, 0.5)
    (job,) = json.loads(get("status.json"))["jobs"]
    assert job["member"] == leader.name and 3900 < job["duration_ms"] < 6000
    lease.wait_roles()
    lease.run(follower, f"switchover --to {follower.name} --after-job --timeout 60s")
    wait_for("a good run", lambda: status + "0" in get("metrics"), 20, 0.5)
    assert "job-failed" not in lease.warnings(follower)
    assert {what for what, _, _ in lease.events()} <= {"job-missed"}  # a second may begin during the move
    assert "results.service succeeded after 4s" in lease.run(follower, "history").stdout
    follower.run("rm /run/results.good")
    alarms = 'galera_lease_alarms_total{lease="results",alarm="job-failed"} 1'
    wait_for("the alarm's count", lambda: alarms in get("metrics"), 20, 0.5)


def test_row_that_comes_late_is_still_used(timer):
    lease = timer("late", "OnUnitActiveSec=1h\nOnBootSec=1", job_s=600)
    running = "SELECT 1 FROM galera_lease.timer WHERE lease = 'late' AND outcome = 'running'"
    wait_for("its record", lambda: lease.sql(running), 20)
    lock = "LOCK TABLES galera_lease.timer WRITE; DO SLEEP(25)"
    for machine in lease.first.fleet.machines[1:]:
        machine.run(f"systemd-run -q --collect mariadb -e '{lock}'")
    lease.first.power_off()
    try:
        lease.wait_role(lease.second, "leader")
        assert "may not have finished" in lease.wait_event("job-unknown")[0][2]
        time.sleep(2)
        assert not lease.spans(lease.second)
    finally:
        lease.first.boot()
        lease.first.wait_up()


@pytest.mark.parametrize("persistent, catches_up", [(True, True), (True, False), (False, True)])
def test_missed_runs_are_made_up_once_unless_that_is_turned_off(timer, persistent, catches_up):
    lease = timer(f"missed{persistent:d}{catches_up:d}", f"OnCalendar=*:*:0/6\nPersistent={persistent}", 0)
    lease.period_s = 6
    for machine in [] if catches_up else lease.machines:
        write(machine, lease.config, (machine.root / lease.config).read_text() + "timer_catch_up = false;\n")
        machine.run(f"systemctl reload {lease.sidecar}")
    lease.sleep_until(1)
    lease.run(lease.first, "stop --reason test")
    time.sleep(8)
    lease.sleep_until(1)
    started = now()
    lease.run(lease.first, "start")
    ((_, alarm, reason),) = lease.wait_event("job-missed")
    lease.sleep_until(5.5)
    assert "each run due from" in reason and alarm == f"{persistent:d}" and len(lease.events()) == 1
    between = [run for run in lease.runs() if run.begin > started and run.begin / SECOND % 6 > 0.9]
    assert len(between) == (persistent and catches_up)


def test_planned_moves_respect_a_running_job(timer):
    lease = timer("moves", "OnCalendar=2099-01-01", job_s=8, stop_timeout=3)
    first, second = lease.machines
    lease.start_job(first)
    asked = first.run("echo n | script -qec 'galera-lease step-down --lease moves' /dev/null", check=False)
    assert asked.returncode == 1 and "moves.service" in asked.stdout and "not confirmed" in asked.stdout
    moved = lease.run(second, f"switchover --to {second.name} --after-job")
    assert "waiting for the job moves.service" in moved.stderr

    lease.wait_roles()
    lease.start_job(second)
    drilled = lease.run(first, "drill --yes")
    assert "waiting for the job" in drilled.stdout + drilled.stderr
    assert [round((run.end - run.begin) / SECOND) for run in lease.runs()] == [8, 8] and not lease.events()

    lease.wait_roles()
    lease.start_job(second)
    moved = lease.run(first, f"switchover --to {first.name}")
    assert "--after-job" in moved.stderr and "a job was killed" in moved.stdout + moved.stderr
    assert "moves.service" in lease.wait_event("job-killed")[0][2]
    time.sleep(2)
    assert len(lease.runs()) == 3 and len(lease.events()) == 1


def test_failback_waits_for_a_running_job(timer):
    lease = timer("failback", "OnCalendar=2099-01-01", job_s=25, stop_timeout=3)
    lease.start_job(lease.first)
    text = (lease.first.root / lease.config).read_text() + 'prefer = ["h2"];\nfailback_after = "10s";\n'
    for machine in lease.machines:
        write(machine, lease.config, text)
        machine.run(f"systemctl reload {lease.sidecar}")
    lease.wait_role(lease.second, "leader")
    assert [round((run.end - run.begin) / SECOND) for run in lease.runs()] == [25] and not lease.events()


def test_schema_without_the_table_makes_up_nothing(timer):
    lease = timer("old", "OnCalendar=*:*:0/6\nPersistent=true", 0)
    lease.period_s = 6
    lease.sql("DROP TABLE galera_lease.timer")
    try:
        lease.run(lease.first, "stop --reason test")
        lease.first.run(f"systemctl restart {lease.sidecar}")  # it would remember its own last run
        time.sleep(6)
        lease.sleep_until(1)
        started = now()
        lease.run(lease.first, "start")
        lease.sleep_until(5.5)
        assert not [run for run in lease.runs() if run.begin > started]
        lease.wait_work(lease.wait_roles()[0])
    finally:
        lease.run(lease.first, "init")
