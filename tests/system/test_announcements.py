"""The notices about a lease as a whole (R43)."""

import json
import re
import time

import pytest
from members.member_http import add_http_member, metrics
from members.member_steps import hook_script, start_follower, start_leader
from members.sidecars import wait_for
from observers.webhook_sink import WebhookSink, webhook, webhooks

pytestmark = pytest.mark.ci


class Chat:
    """What a webhook on each host has received."""

    def __init__(self, group):
        self.sinks = []
        for index in 1, 2, 3:
            member = add_http_member(group, index)
            self.sinks.append(WebhookSink(group.dir, member.node))
            hook = webhook(self.sinks[-1].url("/ok/chat"), events=("leader-changed", "alarm"))
            member.options["webhooks"] = webhooks(hook)
        group.init()

    def notices(self, event):
        found = [json.loads(r["body"]) for sink in self.sinks for r in sink.requests("/ok/chat")]
        return sorted((body for body in found if body["event"] == event), key=lambda body: body["at"])

    def wait(self, event, count=1):
        wait_for(event, lambda: len(self.notices(event)) >= count, 20)
        return self.notices(event)[-1]


@pytest.fixture
def chat(group):
    chat = Chat(group)
    yield chat
    group.end()
    for sink in chat.sinks:
        sink.end()


def failover_ages(member):
    return {name: age for name, age in metrics(member).items() if "failover_age" in name}


def test_each_change_of_leader_is_one_sentence(group, chat):
    first, second, third = group.members
    told = group.dir / "told"
    script = f'test "$GALERA_LEASE_EVENT" != leader-changed || echo "$GALERA_LEASE_TEXT" >>{told}'
    second.options["notify"] = hook_script(second, "notify", script)
    start_leader(first)
    start_follower(second)
    assert chat.wait("leader-changed")["text"] == f"{group.lease}: m1 leads now. Why: the lease was free"
    assert first.cli("restart").returncode == 0
    assert first.cli("switchover", "--to", "m2", "--reason", "new kernel").returncode == 0
    planned = chat.wait("leader-changed", 2)
    sentence = (
        r"\S+: m2 leads in place of m1, after a downtime of .*[0-9] s\. Why: switchover: new kernel; asked"
    )
    assert re.match(sentence, planned["text"]), planned
    assert (planned["from_member"], planned["to_member"], planned["epoch"]) == ("m1", "m2", 3)
    assert wait_for("the hook", lambda: told.exists() and told.read_text(), 5) == planned["text"] + "\n"

    start_follower(third)
    first.terminate()
    assert failover_ages(second) == {}
    second.kill()
    lost = chat.wait("leader-changed", 3)
    assert "m3 leads in place of m2" in lost["text"] and lost["downtime_ms"] > 1000 and not lost["alarm"]
    assert list(wait_for("the metric", lambda: failover_ages(third), 5)) == [
        'galera_lease_failover_age_seconds{from="m2"}'
    ]
    time.sleep(2)
    assert len(chat.notices("leader-changed")) == 3 and chat.notices("outage") == []


@pytest.mark.slice
def test_outage_is_told_once_when_it_begins_and_ends(group, chat):
    first, *others = group.members
    start_leader(first)
    for member in others:
        member.options["priority"] = 0
        start_follower(member)
    first.terminate()
    begun = chat.wait("outage")
    assert begun["alarm"] and begun["member"] == "m2" and "no working controller" in begun["text"]
    time.sleep(3)
    first.start()  # it is the first by name, but has not seen the beginning
    ended = chat.wait("outage-ended")
    assert not ended["alarm"] and ended["text"].endswith("m1 leads")
    time.sleep(2)
    assert (len(chat.notices("outage")), len(chat.notices("outage-ended"))) == (1, 1)


@pytest.mark.slice
def test_lost_quorum_is_told_and_named_in_the_history(group, chat):
    group.start().wait_followers()
    chat.wait("leader-changed")
    for node in group.lab.nodes[1:]:
        node.cut()
    began = time.monotonic()
    assert "no database node with a quorum" in chat.wait("quorum-lost", 3)["text"]
    time.sleep(3)
    group.lab.repair()
    lasted_s = time.monotonic() - began
    assert not chat.wait("quorum-back", 3)["alarm"]
    assert "of the downtime" in chat.wait("leader-changed", 2)["text"]
    member = group.wait_leader()
    row = json.loads(member.cli("history", "--handovers", "--json").stdout)[-1]
    assert 5000 < row["no_quorum_ms"] <= min(row["downtime_ms"] + 50, (lasted_s + 10) * 1000)
    assert "reached no database quorum" in row["text"]["why"]
    assert [(n["alarm"]) for n in chat.notices("quorum-lost")] == [True] * 3
