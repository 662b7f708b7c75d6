"""The result of `galera-lease check --json`, and a group that passes the check."""

import json
import time

import pytest

OK, WARN, FAIL, UNKNOWN = range(4)  # exit codes


class CheckReport:
    """Runs check. Has its exit code, its findings and its raw output."""

    def __init__(self, member, *args, timeout=15, **options):
        done = member.cli("check", "--json", *args, timeout=timeout, **options)
        assert done.stderr == "", done.stderr
        answer = json.loads(done.stdout)
        assert done.returncode == answer["exit"]
        self.code, self.findings, self.text = done.returncode, answer["findings"], done.stdout

    def has_finding(self, level, topic, text, where="", fix=""):
        return any(
            f["level"] == level
            and f["topic"] == topic
            and text in f["text"]
            and where in f["where"]
            and fix in f["fix"]
            for f in self.findings
        )

    def problems(self):
        return [f for f in self.findings if f["level"] in ("WARN", "FAIL")]


def use_sockets(member):
    """Uses the sockets of all three nodes, so that no connection is unencrypted TCP."""
    nodes = [member.node] + [n for n in member.group.lab.nodes if n is not member.node]
    member.endpoints = [f"unix:{n.socket}" for n in nodes]
    member.write_config()


@pytest.fixture
def healthy_group(group):
    """Three running sidecars, configured so that check finds no problem."""
    for index in (1, 2, 3):
        use_sockets(group.add(index))
    group.init().start()
    group.wait_followers()
    return group


def settled_report(member, *args, **options):
    """check shows members as of their last heartbeat. A new lease may have no heartbeat yet."""
    end = time.monotonic() + 10
    report = CheckReport(member, *args, **options)
    while report.problems() and time.monotonic() < end:
        report = CheckReport(member, *args, **options)
    return report
