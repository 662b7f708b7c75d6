"""The texts of the dashboard. Node.js runs the page's script, without its first request."""

import json
import pathlib
import subprocess

import pytest

PAGES = pathlib.Path(__file__).resolve().parents[2] / "sidecar/optional/web/http"
SCRIPT = (PAGES / "page.js").read_text() + (PAGES / "dashboard.js").read_text()
LEADER_STATUS = {
    "state": "leads",
    "holder": "m1",
    "members": [],
    "warnings": [],
    "alarms": [],
    "history_read_s": 0,
    "epoch": 10,
    "now": "2026-01-02 03:09:05",
}


@pytest.fixture(scope="module", autouse=True)
def node_is_current():
    version = subprocess.check_output(["node", "-p", "process.versions.node"], text=True)
    assert int(version.split(".")[0]) >= 26, f"these tests need Node.js 26, and found {version}"


def call(function, argument):
    definitions = SCRIPT.rsplit("poll(show", 1)[0]
    program = f"{definitions}console.log(JSON.stringify({function}({json.dumps(argument)})));"
    return json.loads(subprocess.check_output(["node"], input=program, text=True))


@pytest.mark.parametrize(
    "since, expected",
    [
        (None, "Epoch 10 is the current one."),
        ("2026-01-02 03:04:05", "Epoch 10 began at 03:04:05 UTC (5 min ago)."),
    ],
)
def test_verdict_names_the_epoch(since, expected):
    assert "".join(filter(None, call("explainVerdict", LEADER_STATUS | {"since": since}))) == expected


@pytest.mark.parametrize(
    "explanation, expected", [("it took the free lease", "leader (it took the free lease)"), ("", "leader")]
)
def test_role_text_explains_the_reason(explanation, expected):
    assert call("roleText", {"status": {"role": "leader"}, "role_explanation": explanation}) == expected


@pytest.mark.parametrize(
    "reason, explanation, who, expected",
    [
        ("free", "it took the free lease", "", "free (it took the free lease)"),
        ("none", "", "", ""),
        ("new disk", "", "ops@x", "new disk, asked by ops@x"),
    ],
)
def test_event_text_explains_the_reason(reason, explanation, who, expected):
    event = {"reason": reason, "text": {"reason": reason}, "explanation": explanation, "who": who}
    assert call("reasonText", event) == expected


def test_unknown_alarms_are_not_shown_as_none():
    status = LEADER_STATUS | {"alarms": [], "history_read_s": None}
    assert "Open alarms are unknown." in json.dumps(call("notices", status))
    assert call("notices", status | {"history_read_s": 0}) == []


def test_alarm_name_is_not_looked_up_in_the_prototype():
    alarm = {"what": "constructor", "member": "m1", "at": LEADER_STATUS["now"], "reason": "none"}
    assert "function" not in json.dumps(
        call("notices", LEADER_STATUS | {"alarms": [alarm], "history_read_s": 0})
    )


def test_banner_is_green_only_without_warnings():
    warning = {"code": "new", "level": "WARN", "text": "some text", "action": "some advice"}
    assert call("banner", LEADER_STATUS)[0] == "good"
    kind, headline, _, notices = call("banner", LEADER_STATUS | {"warnings": [warning]})
    assert (kind, headline) == ("warn", "m1 leads")
    assert "some text" in json.dumps(notices) and "some advice" in json.dumps(notices)
    assert call("banner", LEADER_STATUS | {"warnings": [warning | {"level": "FAIL"}]})[0] == "bad"


@pytest.mark.parametrize("state", ["silent", "stopping"])
@pytest.mark.parametrize("can_take_over", [False, True])
def test_takeover_is_announced_only_with_a_standby(state, can_take_over):
    members = [{"name": "m2", "state": "f", "can_take_over": can_take_over}]
    detail = "".join(call("explainVerdict", LEADER_STATUS | {"state": state, "members": members}))
    assert ("another member may" in detail.lower()) == can_take_over


def test_only_the_pages_own_advice_gets_the_lease():
    warning = {"code": "new", "level": "WARN", "text": "", "action": "a user's galera-lease check {list}"}
    alarm = {"what": "no-row", "member": "m1", "at": LEADER_STATUS["now"], "reason": "none"}
    shown = json.dumps(
        call("notices", LEADER_STATUS | {"lease": "a", "warnings": [warning], "alarms": [alarm]})
    )
    assert warning["action"] in shown and "galera-lease init --lease a." in shown
