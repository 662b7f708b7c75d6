"""The result of `galera-lease check --json`."""

import json


class CheckReport:
    """Runs check. Has its exit code, its findings and its raw output."""

    def __init__(self, member, *args, timeout=15):
        done = member.cli("check", "--json", *args, timeout=timeout)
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
