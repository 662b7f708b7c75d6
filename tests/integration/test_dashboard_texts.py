"""The sentences of the dashboard. Node.js runs the page's script, without its first request."""
import json
import pathlib
import subprocess

import pytest

SCRIPT = (pathlib.Path(__file__).resolve().parents[2] / "sidecar/http/dashboard.js").read_text()
LEADS = {"state": "leads", "holder": "m1", "members": [], "epoch": 10, "now": "2026-01-02 03:09:05"}


def call(function, argument):
    definitions = SCRIPT.rsplit("refresh();", 1)[0]
    program = f"{definitions}console.log(JSON.stringify({function}({json.dumps(argument)})));"
    return json.loads(subprocess.check_output(["node"], input=program, text=True))


@pytest.mark.parametrize("since, expected", [
    (None, "Epoch 10 is the current one."),
    ("2026-01-02 03:04:05", "Epoch 10 began at 03:04:05 UTC (5 min ago)."),
])
def test_the_epoch_is_in_a_sentence(since, expected):
    assert "".join(filter(None, call("verdict", LEADS | {"since": since})[2])) == expected


@pytest.mark.parametrize("explanation, expected", [
    ("it took the free lease", "leader (it took the free lease)"),
    ("", "leader"),
])
def test_the_reason_of_a_role_is_explained(explanation, expected):
    assert call("roleText", {"status": {"role": "leader"}, "role_explanation": explanation}) == expected


@pytest.mark.parametrize("reason, explanation, who, expected", [
    ("free", "it took the free lease", "", "free (it took the free lease)"),
    ("none", "", "", ""),
    ("new disk", "", "ops@x", "new disk, asked by ops@x"),
])
def test_the_reason_of_an_event_is_explained(reason, explanation, who, expected):
    assert call("reasonText", {"reason": reason, "explanation": explanation, "who": who}) == expected


def test_unknown_alarms_are_not_shown_as_none():
    shown = LEADS | {"alarms": [], "history_read_s": None}
    assert "Open alarms are unknown." in json.dumps(call("notices", shown))
    assert call("notices", shown | {"history_read_s": 0}) == []


def test_the_name_of_an_alarm_is_only_text():
    alarm = {"what": "constructor", "member": "m1", "at": LEADS["now"], "reason": "none"}
    assert "function" not in json.dumps(call("notices", LEADS | {"alarms": [alarm], "history_read_s": 0}))
