"""No run of a timer is lost in silence, and none runs twice (R37)."""

import calendar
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
        return (machine or self.first).run(f'mariadb -Ne "{text}"').stdout

    def events(self):
        """Each is (what, alarm, reason)."""
        rows = self.sql(
            f"SELECT what, alarm, reason FROM galera_lease.event WHERE lease = '{self.name}' "
            "AND what LIKE 'job-%' ORDER BY id"
        )
        return [tuple(row.split("\t")) for row in rows.splitlines()]

    def wait_event(self, what):
        return wait_for(what, lambda: [event for event in self.events() if event[0] == what], 30, 0.5)

    def runs(self):
        return sorted(span for machine in self.machines for span in self.spans(machine))

    def period_of(self, seconds):
        return int(seconds // self.period_s)

    def named_periods(self, *kinds):
        found = set()
        for what, _, reason in self.events():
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

    def start_job(self, machine):
        since = now()
        machine.run(f"systemctl start --no-block {self.name}.service")
        wait_for("the job", lambda: self.has_worked(machine, since), 10)
        running = f"SELECT 1 FROM galera_lease.timer WHERE lease = '{self.name}' AND outcome = 'running'"
        wait_for("its record", lambda: self.sql(running), 10)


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
    lease.sql(event, leader.fleet.machines[2])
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


@pytest.mark.parametrize("half", [0, 1])
def test_each_time_runs_once_or_is_named(timer, half):
    lease = timer(f"faults{half}", f"OnCalendar=*:*:0/{PERIOD_S}\nPersistent=true")
    first = lease.period_of(time.time()) + 1
    for fault, offset_s in FAULTS[half::2]:
        leader, _ = lease.wait_roles()
        lease.sleep_until(offset_s)
        print(time.strftime("%T", time.gmtime()), fault.__name__, offset_s, leader.name)
        fault(lease, leader)
    lease.wait_roles()
    lease.sleep_until(JOB_S + 5)
    runs, periods = lease.runs(), set(range(first, lease.period_of(time.time()) + 1))
    ran = [lease.period_of(run.begin / SECOND) for run in runs]
    cut_short = {p for p, run in zip(ran, runs) if run.end - run.begin < (JOB_S - 0.5) * SECOND}
    print(*lease.events(), f"{len(periods)} times, {len(ran)} runs, {len(cut_short)} cut short", sep="\n")
    assert len(ran) == len(set(ran)), ran
    assert periods - set(ran) <= lease.named_periods("job-unknown")
    assert cut_short <= lease.named_periods("job-killed", "job-unknown")
    assert set() != lease.named_periods("job-missed") <= set(ran)
    assert len(lease.named_periods("job-unknown")) < len(periods) / 2  # a report of all would say nothing
    assert {alarm for _, alarm, _ in lease.events()} == {"1"}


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
