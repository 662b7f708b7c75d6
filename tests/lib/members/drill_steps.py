"""Runs the verb drill on real members."""

import json
import subprocess

import pytest

from members.member_steps import hook_script, published_priority
from members.sidecars import BINARY, wait_for
from members.stall_steps import start_members
from observers.observer import spans

QUICK = {"check_failures": 1}  # shortens the time for which each host is watched


class Drill:
    """The running verb."""

    def __init__(self, member, args, stdin):
        command = [*member.node.inside(), BINARY, "drill", "--config", member.config, *args]
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        self.process = subprocess.Popen(command, stdin=stdin, text=True, **pipes)

    def wait_line(self, words):
        for line in self.process.stderr:
            print(line, end="")
            if words in line:
                return self
        raise AssertionError(f"it ended without '{words}': {self.process.stdout.read()}")

    def output(self, code):
        self.process.wait(120)
        out = self.process.stdout.read()
        self.errors = "" if self.process.stderr.closed else self.process.stderr.read()
        print(self.errors, out)
        assert self.process.returncode == code
        return out

    def report(self, results, leader="m1"):
        """RESULTS: of m1, m2 and so on."""
        report = json.loads(self.output(0 if set(results.split()) <= {"passed", "skipped"} else 1))
        hosts = {host["member"]: host for host in report["hosts"]}
        assert [hosts[name]["result"] for name in sorted(hosts)] == results.split()
        assert (report["leader"], report["returned"]) == (leader, leader == "m1")
        return report | hosts


@pytest.fixture
def begin_drill(group):
    started = []

    def start(args="--yes --json", stdin=subprocess.DEVNULL):
        started.append(Drill(group.members[0], args.split(), stdin))
        return started[-1]

    yield start
    for one in started:
        one.process.kill()
        one.process.wait()


def add(group, count, **options):
    return [group.add(index + 1, **QUICK | options) for index in range(count)]


def start(group):
    start_members(group)
    for member in group.members:
        if member.options.get("priority") != 0:
            wait_for(f"{member.name} as a candidate", lambda: published_priority(member)[0], 10)
    ranked = [member for member in group.members[1:] if member.options.get("priority") != 0]
    wait_for("their ranks", lambda: len({member.status()["rank"] for member in ranked}) == len(ranked), 10)


def run(member, *args):
    done = member.cli(*args)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def breakable(member, hook="promote", fault="exit 7"):
    """The hook has that fault while the returned file exists."""
    flag = member.dir / "broken"
    member.hook[hook] = hook_script(member, hook, f"[ -e {flag} ] && {fault}\nexec {member.hook[hook]}\n")
    return flag


def route(group):
    return " ".join(span[0] for span in spans(group))


def requests(group, origin):
    sql = "SELECT target FROM galera_lease.request WHERE lease = %s AND origin = %s ORDER BY asked_at"
    return [row[0] for row in group.lab.nodes[0].causal(sql, (group.lease, origin))]


def assert_refused(member, code, words, *flags):
    done = member.cli("drill --yes", *flags)
    assert (done.returncode, done.stdout) == (code, "") and words in done.stderr, done
    assert "Nothing was moved" in done.stderr
