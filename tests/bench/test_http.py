"""HTTP under load: the delay of the event loop, and the memory use. Printed, not asserted."""

import re
import subprocess
import time

import pytest
from cluster.certificates import Authority
from measure import memory_mb
from members.sidecars import Raw, wait_for
from members.webclient import http_request, connect_from
from observers.bench_table import IDLE_S, row, row_with_aim
from observers.webhook_sink import WebhookSink

PORT = 8008
RATE = 5000
SECONDS = min(10, IDLE_S)
CONNECTIONS = 10


def lateness(member):
    """The buckets of the loop's timers: [(bound in s, count of timers at most that late)]."""
    body = http_request(member.node, (member.node.address, PORT), "/metrics").body
    found = re.findall(r'^galera_lease_loop_lateness_seconds_bucket\{.*le="([^"]+)"\} (\d+)$', body, re.M)
    return [(float(bound), int(count)) for bound, count in found]


def lateness_during(member, work):
    """The lateness buckets of only those timers that fired during work()."""
    before = lateness(member)
    work()
    return [(bound, after - count) for (bound, after), (_, count) in zip(lateness(member), before)]


def percentile(buckets, part):
    """The upper bound of the bucket that holds the percentile, in ms."""
    total = buckets[-1][1]
    return next(bound for bound, count in buckets if count >= total * part) * 1000


# wrk has no rate limit, so each connection pauses between two requests.
PACE = """
local pause = %d
function delay() return pause end
"""


def generate_load(member, pause_ms, script):
    script.write_text(PACE % pause_ms)
    done = subprocess.run(
        [
            *member.node.inside(),
            "wrk",
            "-t",
            "1",
            "-c",
            str(CONNECTIONS),
            "-d",
            f"{SECONDS}s",
            "-s",
            str(script),
            f"http://{member.node.address}:{PORT}/leader",
        ],
        stdout=subprocess.PIPE,
        text=True,
        check=True,
    ).stdout
    assert "Non-2xx" not in done, done
    return float(re.search(r"Requests/sec:\s+([\d.]+)", done)[1])


@pytest.mark.alone
def test_loop_latency_under_http_load(group):
    m = group.add(1)
    m.options["http_listen"] = f"{m.node.address}:{PORT}"
    group.init().start()
    group.wait_leader(20)
    time.sleep(2)
    quiet = lateness_during(m, lambda: time.sleep(SECONDS))
    rates = []
    busy = lateness_during(
        m, lambda: rates.append(generate_load(m, CONNECTIONS * 1000 // RATE - 1, group.dir / "pace.lua"))
    )
    row("/leader, steady request rate", rates, "/s", f">= {RATE}")
    for name, buckets in (("quiet", quiet), ("under that load", busy)):
        row(f"timers late, 50th percentile, {name}", [percentile(buckets, 0.5)], "ms", "")
        row_with_aim(f"timers late, 99th percentile, {name}", [percentile(buckets, 0.99)], "ms", 5)
        row(f"timers late, maximum, {name}", [percentile(buckets, 1)], "ms", "")
    assert group.leader() is m


def report_memory(when, member):
    child = int(subprocess.check_output(["pgrep", "-P", str(member.process.pid), "-xf", "galera-lease-http"]))
    for name, pid in ("sidecar", member.process.pid), ("HTTP process", child):
        rss, anonymous = memory_mb(pid)
        row_with_aim(f"{when}: RSS of the {name}", [rss], "MB", 18)
        row_with_aim(f"{when}: anonymous memory of the {name}", [anonymous], "MB", 5)


def test_memory_with_full_http_server(group):
    """With TLS, requests for every path, webhooks over TLS, and idle clients in every connection slot."""
    m = group.add(1, ttl="20s")
    cert, key = m.dir / "http.pem", m.dir / "http.key"
    group.lab.authority.issue(cert, key, "http", address=m.node.address)
    m.options |= {
        "http_listen": f"{m.node.address}:{PORT}",
        "http_tls_cert": str(cert),
        "http_tls_key": str(key),
    }
    m.endpoints = [f"{n.address}:3306" for n in group.lab.nodes]  # TLS to the database too
    m.options |= {"tls": True, "tls_ca": str(group.lab.authority.certificate)}
    authority = Authority(group.dir / "receiver")  # for loopback, where the receiver is
    authority.issue(group.dir / "sink.pem", group.dir / "sink.key", "sink", address="127.0.0.1")
    sink = WebhookSink(group.dir, m.node, group.dir / "sink.pem", group.dir / "sink.key")
    m.options["webhooks"] = Raw(f'( {{ url = "{sink.url("/ok")}"; ca_file = "{authority.certificate}"; }} )')
    group.init().start()
    group.wait_leader(20)
    wait_for("a webhook", lambda: sink.requests("/ok"), 10)
    for _ in range(20):
        for path in ("/leader", "/follower", "/health", "/status", "/metrics", "/redirect"):
            http_request(m.node, (m.node.address, PORT), path, tls=group.lab.authority.certificate)
    time.sleep(1)
    report_memory("with HTTP, TLS and webhooks", m)
    stalled = [connect_from(m.node, (m.node.address, PORT)) for _ in range(500)]
    time.sleep(1)
    report_memory("... and 500 stalled connections", m)
    for connection in stalled:
        connection.close()
    sink.end()
