"""Webhooks from a real sidecar to a real HTTP server: content, retries, and no effect on the lease."""

import hashlib
import hmac
import json
import os
import subprocess
import time

import pytest

from cluster.certificates import Authority
from members.sidecars import wait_for
from observers.webhook_sink import WebhookSink, webhook, webhooks


@pytest.fixture
def sinks():
    started = []
    yield started
    for sink in started:
        sink.end()


def delivery_counts(member, number):
    return next((r for r in member.status().get("receivers", []) if r["name"] == f"webhook{number}"), {})


def bodies(sink, path):
    return [json.loads(r["body"]) for r in sink.requests(path)]


def test_notices_arrive_signed_and_in_order(group, sinks):
    """Notices arrive in order, complete and signed. Each receiver gets the events that it selected, including
    those of the shutdown."""
    m = group.add(1)
    sink = WebhookSink(group.dir, m.node)
    sinks.append(sink)
    secret = group.dir / "secret"
    secret.write_text("geheim and long\n")
    secret.chmod(0o600)
    m.options["webhooks"] = webhooks(
        webhook(sink.url("/ok/all"), secret_file=str(secret)),
        webhook(sink.url("/ok/alarms"), events=("alarm",)),
        webhook(sink.url("/ok/named"), events=("acquired", "released")),
    )
    group.init().start()
    group.wait_leader(15)
    wait_for("the notice", lambda: any(b["role"] == "leader" for b in bodies(sink, "/ok/all")), 5)
    first = sink.requests("/ok/all")[0]
    assert first["method"] == "POST" and first["headers"]["content-type"] == "application/json"
    for request in sink.requests("/ok/all"):
        code = hmac.new(b"geheim and long", request["body"].encode(), hashlib.sha256).hexdigest()
        assert hmac.compare_digest(request["headers"]["x-galera-lease-signature"], f"sha256={code}")
    received = bodies(sink, "/ok/all")
    assert [b["number"] for b in received] == list(range(1, len(received) + 1))
    assert [b["from"] for b in received] == ["boot"] + [b["role"] for b in received[:-1]]
    leading = next(b for b in received if b["role"] == "leader")
    now = time.time()
    at = time.mktime(time.strptime(leading.pop("at")[:19], "%Y-%m-%dT%H:%M:%S")) - time.timezone
    assert abs(now - at) < 60
    leading.pop("number")
    assert leading == {
        "version": 1,
        "lease": group.lease,
        "member": "m1",
        "event": "role",
        "from": "promoting",
        "role": "leader",
        "reason": "free",
        "epoch": 1,
        "alarm": False,
        "text": f"{group.lease}: m1 has the role leader: free",
    }
    wait_for("the named one", lambda: [b["event"] for b in bodies(sink, "/ok/named")] == ["acquired"], 5)
    # The secret may change while the sidecar runs. Without a usable one, nothing is sent unsigned.
    secret.write_text("another\n")
    assert m.terminate() == 0
    last = sink.requests("/ok/all")[-1]
    assert json.loads(last["body"])["reason"] == "shutdown"
    code = hmac.new(b"another", last["body"].encode(), hashlib.sha256).hexdigest()
    assert last["headers"]["x-galera-lease-signature"] == f"sha256={code}"
    assert [b["event"] for b in bodies(sink, "/ok/named")] == ["acquired", "released"]
    assert "x-galera-lease-signature" not in sink.requests("/ok/named")[0]["headers"]
    assert bodies(sink, "/ok/alarms") == []


def test_alarms_reach_the_webhook(group, sinks):
    m, other = group.add(1), group.add(2)
    sink = WebhookSink(group.dir, other.node)
    sinks.append(sink)
    other.options |= {"priority": 0, "webhooks": webhooks(webhook(sink.url("/ok"), events=("alarm",)))}
    group.init().start()
    assert group.wait_leader(15) is m
    # a booting member would stop the rogue silently
    wait_for("a follower", lambda: other.role() == "follower", 10)
    rogue = subprocess.Popen(
        ["sleep", "60"],
        env=os.environ
        | {
            "GALERA_LEASE_CONTROLLER": "1",
            "GALERA_LEASE_NAME": group.lease,
            "GALERA_LEASE_MEMBER": other.name,
        },
    )
    wait_for(
        "the alarm",
        lambda: [(b["event"], b["alarm"], b["number"]) for b in bodies(sink, "/ok")] == [("rogue", True, 1)],
        10,
    )
    rogue.wait(10)


@pytest.mark.slice
def test_only_temporary_failures_are_retried(group, sinks):
    """Several receivers fail in different ways. Temporary failures are retried, permanent failures are not,
    and the lease is unaffected."""
    m = group.add(1)
    authority = Authority(group.dir / "ca")
    other_ca = Authority(group.dir / "stranger", "stranger")
    tls_files = group.dir / "certificate", group.dir / "key"
    authority.issue(*tls_files, "receiver", address="127.0.0.1")
    sink, tls_sink = WebhookSink(group.dir, m.node), WebhookSink(group.dir, m.node, *tls_files)
    sinks.extend((sink, tls_sink))
    one_event = {"events": ("acquired",)}  # one notice each
    m.options["webhooks"] = webhooks(
        webhook(sink.url("/flaky/503/2"), **one_event),
        webhook(sink.url("/flaky/429/1"), **one_event),
        webhook(sink.url("/status/410"), **one_event),
        webhook("http://127.0.0.1:1/", tries=2, **one_event),
        webhook(sink.url("/redirect"), **one_event),
        webhook(tls_sink.url("/ok"), ca_file=str(authority.certificate), **one_event),
        webhook(tls_sink.url("/ok/stranger"), ca_file=str(other_ca.certificate), tries=1, **one_event),
        webhook(sink.url("/hang"), timeout="60s"),
    )
    group.init().start()
    group.wait_leader(15)
    wait_for("all outcomes", lambda: all(delivery_counts(m, n).get("waiting") == 0 for n in range(1, 8)), 20)
    outcome = {
        n: (
            delivery_counts(m, n)["delivered"],
            delivery_counts(m, n)["failed"],
            delivery_counts(m, n)["retries"],
        )
        for n in range(1, 8)
    }
    assert outcome == {
        1: (1, 0, 2),
        2: (1, 0, 1),
        3: (0, 1, 0),
        4: (0, 1, 1),
        5: (0, 1, 0),
        6: (1, 0, 0),
        7: (0, 1, 0),
    }
    assert len({r["body"] for r in sink.requests("/flaky/503/2")}) == 1  # the same notice, each time
    at = [r["at"] for r in sink.requests("/flaky/503/2")]
    assert at[1] - at[0] > 0.9 and at[2] - at[1] > 1.9  # pauses that double
    assert delivery_counts(m, 3)["error"] == "it answered 410"
    assert "redirects are not followed" in delivery_counts(m, 5)["error"]
    assert not sink.requests("/ok")
    assert "certificate" in delivery_counts(m, 7)["error"] and not tls_sink.requests("/ok/stranger")
    stuck = delivery_counts(m, 8)
    assert (
        stuck["delivered"] == 0 and stuck["waiting"] == stuck["put"] >= 3 and len(sink.requests("/hang")) == 1
    )
    assert group.leader() is m and m.status()["loop_stall_own_max_us"] < 300_000
    assert (
        "webhook3:   0 delivered, 1 failed, 0 dropped, 0 waiting: it answered 410" in m.cli("status").stdout
    )
    assert m.log_text().count("event=notice-lost") == 4
    start = time.monotonic()
    assert m.terminate() == 0  # the sidecar does not wait for the hanging receiver
    assert time.monotonic() - start < 5
