"""One port for all leases of a host (R44). tests/fleet/test_eight_leases.py has its service."""

import json
import os
import pathlib
import re
import signal
import subprocess
import time

import pytest
from faults.freezer import freeze, frozen
from members.many_leases import WEB_PORT
from members.member_http import HTTP_PORT, fetch
from members.sidecars import boottime_ns, wait_for

pytestmark = pytest.mark.ci


def child(pid, program):
    found = subprocess.run(["pgrep", "-P", str(pid), "-f", f"^{program}"], capture_output=True, text=True)
    return int(found.stdout or 0)


def wait_code(host, group, route, code):
    wait_for(f"{code} from {route}", lambda: host.code(f"/{group.lease}/{route}") == code, 10)


def samples(host, name):
    """The values of one metric, by lease."""
    found = re.findall(rf'(?m)^galera_lease_{name}{{lease="([^"]*)".*}} (\S+)$', host.get("/metrics").body)
    return {lease: float(value) for lease, value in found}


@pytest.fixture
def two(leases):
    """Two leases, which the first host serves. m1 leads the first, and m2 the second."""
    a, b = leases.add("a", hosts=(1, 2)), leases.add("b", hosts=(2, 1))
    leases.start(a, b)
    leases.hosts[0].serve()
    wait_code(leases.hosts[0], a, "leader", 200)
    wait_code(leases.hosts[0], b, "follower", 200)
    return leases.hosts[0], a, b


def test_each_lease_has_its_routes_and_later_ones_appear(leases, two):
    host, a, b = two
    assert [host.code(f"/{g.lease}/leader") for g in (a, b)] == [200, 503]
    assert json.loads(host.get(f"/{b.lease}/status").body)["lease"] == b.lease
    assert host.get(f"/{a.lease}").headers["Location"] == f"{a.lease}/"
    for path in "/leader", "/health", "/none/leader", f"/{a.lease[:-1]}/leader", f"/{a.lease}/../leader":
        assert host.code(path) == 404, path

    late = leases.add("late", hosts=(1,), http_listen=f"{host.node.address}:{HTTP_PORT}")
    wait_code(host, late, "leader", 503)
    assert samples(host, "up") == {a.lease: 1, b.lease: 1, late.lease: 0}
    leases.start(late)
    wait_code(host, late, "leader", 200)
    assert fetch(late.members[0], "/leader").status == 200
    cron = leases.add("cron", command_user="root")
    host.cli("run", "--lease", cron.lease, "--", "false", code=1)
    wait_code(host, cron, "status.json", 200)
    assert host.code(f"/{cron.lease}/leader") == 404
    assert samples(host, "leader") == {a.lease: 1, b.lease: 0, late.lease: 1}
    assert samples(host, "up") == {group.lease: 1 for group in leases.groups}
    text = host.get("/metrics").body
    assert f'galera_lease_finding{{lease="{cron.lease}",code="job-failed"' in text
    subprocess.run(["promtool", "check", "metrics"], input=text, text=True, check=True)

    (host.etc / f"{late.lease}.conf").unlink()
    wait_code(host, late, "leader", 404)
    assert [one["name"] for one in json.loads(host.get("/status.json").body)["leases"]] == [
        group.lease for group in (a, b, cron)
    ]


@pytest.mark.slice
def test_leader_route_says_no_before_the_fence_of_a_hung_sidecar(two):
    host, a, b = two
    leader = a.members[0]
    leader.ignore_stalls = True
    with frozen(leader.process.pid):
        last_yes_ns = asked_ns = boottime_ns()
        while host.code(f"/{a.lease}/leader") == 200:
            time.sleep(0.01)
            last_yes_ns, asked_ns = asked_ns, boottime_ns()
        assert host.code(f"/{b.lease}/follower") == 200
        a.wait_leader(15, other_than=leader)
        assert host.code(f"/{a.lease}/leader") == 503
    assert last_yes_ns < int(leader.ticks.read_text().splitlines()[-1].split()[0])  # its controller still ran


@pytest.mark.slice
def test_late_answer_of_a_relay_is_not_used(two):
    host, a, b = two
    relay = child(a.members[0].process.pid, "galera-lease-relay")
    freeze(relay)
    assert host.code(f"/{a.lease}/health") == 503
    began = time.monotonic()
    for _ in range(5):  # only the first request has waited for it
        assert samples(host, "up") == {a.lease: 0, b.lease: 1}
    assert time.monotonic() - began < 2.5
    a.members[0].cli("switchover", "--to", "m2")
    os.kill(relay, signal.SIGCONT)  # it now answers /health, with 200
    time.sleep(0.5)
    assert host.code(f"/{a.lease}/leader") == 503
    wait_code(host, a, "follower", 200)


def test_route_never_answers_for_another_lease(two):
    """A copy of a configuration has a new name, and still the old run_dir."""
    host, a, _ = two
    text = a.members[0].config.read_text().replace(f'name = "{a.lease}"', 'name = "copy"')
    host.web.terminate()
    host.web.wait()
    (host.etc / f"{a.lease}.conf").unlink()
    (host.etc / "copy.conf").write_text(text)
    wait_for("the old relay's end", lambda: not child(a.members[0].process.pid, "galera-lease-relay"), 5)
    host.serve()
    wait_for("the refusal", lambda: "another lease" in host.get("/copy/leader").body, 5)
    assert host.code("/copy/leader") == 503
    (host.etc / "copy.conf").unlink()


@pytest.mark.slice
def test_processes_that_read_requests_have_no_privileges_and_come_back(two):
    host, a, _ = two
    sidecar = a.members[0]
    for parent, program in (host.web.pid, "galera-lease-web"), (sidecar.process.pid, "galera-lease-relay"):
        pid = child(parent, program)
        status = dict(
            line.split(":\t") for line in pathlib.Path(f"/proc/{pid}/status").read_text().splitlines()
        )
        assert "0" not in status["Uid"].split() and int(status["CapEff"], 16) == 0, status
        assert (status["NoNewPrivs"], status["Seccomp"]) == ("1", "2")
        os.kill(pid, signal.SIGKILL)
        wait_for(f"a new {program}", lambda: child(parent, program) not in (0, pid), 5)
        wait_code(host, a, "leader", 200)
    assert sidecar.terminate() == 0
    assert host.code(f"/{a.lease}/health") == 503 and samples(host, "up")[a.lease] == 0
    sidecar.start()
    wait_code(host, a, "follower", 200)


@pytest.mark.slice
def test_tls_and_mistakes(leases, tmp_path):
    host, cert, key = leases.hosts[0], tmp_path / "web.pem", tmp_path / "web.key"
    leases.lab.authority.issue(cert, key, "web", address=host.node.address)
    listen = "web", "--foreground", "--listen"
    address = f"{host.node.address}:{WEB_PORT}"
    assert "no address with a port" in host.cli(*listen, "8008x", code=2).stderr
    assert "give both" in host.cli(*listen, address, "--tls-cert", cert, code=2).stderr
    swapped = "--tls-cert", key, "--tls-key", cert
    assert "no certificate and its key" in host.cli(*listen, address, *swapped, code=1).stderr
    host.authority = leases.lab.authority.certificate
    host.serve("--tls-cert", cert, "--tls-key", key)
    assert json.loads(host.get("/status.json").body)["leases"] == []
    assert "is in use" in host.cli(*listen, address, code=1).stderr
    first = leases.add("first", hosts=(1,))
    leases.start(first)
    wait_code(host, first, "leader", 200)
