"""A server without Galera is refused, unless standalone is set. An old server causes a warning."""

import signal

import pytest

from members.sidecars import wait_for

NOT_GALERA = (
    "this server is not a member of a Galera cluster (or wsrep_on is off); a single server needs "
    "standalone = true"
)


def add_member(group, server, **options):
    member = group.add(1, **options)
    member.endpoints = [f"unix:{server.socket}"]
    member.write_config()
    return member


def test_single_server_is_refused_by_default(group, plain_server):
    member = add_member(group, plain_server)
    refused = member.cli("init")
    assert refused.returncode == 1
    assert refused.stderr == (
        f"galera-lease: unix:{plain_server.socket} is not a member of a Galera cluster "
        "(or wsrep_on is off): nothing was changed; "
        "a single server needs standalone = true\n"
    )
    # Set standalone, create the schema, then unset it.
    member.options["standalone"] = True
    member.write_config()
    done = member.cli("init")
    assert done.returncode == 0, done.stderr
    del member.options["standalone"]
    member.start()
    refused = member.cli("list")
    assert refused.returncode == 4
    assert (
        refused.stderr == f"galera-lease: cannot use the database: unix:{plain_server.socket}: {NOT_GALERA}\n"
    )
    wait_for("the refusal", lambda: f'error=65003 text="{NOT_GALERA}"' in member.log_text(), 10)
    wait_for("a role", member.role, 5)
    assert member.role() in ("boot", "follower") and not member.starts()
    assert member.terminate(5) == 0


@pytest.mark.slice
def test_member_leads_on_standalone_server(group, plain_server):
    member = add_member(group, plain_server, standalone=True)
    checked = member.cli("run", "--check-config")
    assert checked.returncode == 0
    assert checked.stderr == (
        f"{member.config}: warning: standalone = true: "
        "one server without a quorum decides; when it is down, nobody leads\n"
    )
    assert member.cli("init").returncode == 0
    member.start()
    group.wait_leader(15)
    assert member.log_text().count("event=standalone ") == 1
    assert "event=server " not in member.log_text()
    # the member row is written after the lease
    wait_for("its member row", lambda: member.cli("list").returncode == 0, 5)
    # The server dies and returns as an old version. The member leads again, with a warning.
    plain_server.stop(signal.SIGKILL)
    wait_for("the stop", lambda: member.role() not in ("leader", "promoting"), 15)
    plain_server.start("--version=10.11.8-MariaDB-0ubuntu0.24.04.1")
    wait_for(
        "the next controller", lambda: len(group.observer.spans()) == 2 and member.role() == "leader", 40
    )
    lines = [line for line in member.log_text().splitlines() if "event=server " in line]
    assert (
        len(lines) == 1
        and 'version="10.11.8-MariaDB-0ubuntu0.24.04.1"' in lines[0]
        and "older than 10.11.11" in lines[0]
    )
    assert "warning: unix:" in member.cli("init").stderr


def test_standalone_refuses_several_endpoints(group, plain_server):
    member = add_member(group, plain_server, standalone=True)
    member.endpoints.append("127.0.0.1:3306")
    member.write_config()
    refused = member.cli("run", "--check-config")
    line = member.config.read_text().splitlines().index("standalone = true;") + 1
    assert refused.returncode == 2
    assert refused.stderr == (
        f"{member.config}:{line}: standalone: true is for a single endpoint, but there "
        "are 2: servers that are not in one cluster would each have a leader\n"
    )
