"""Non-ASCII text keeps its bytes from the command line to the database and to all readers."""

import json

import pytest

from members.sidecars import wait_for

pytestmark = pytest.mark.any_server

REASON = "Wartung für José – 保守 🔧"


def test_utf8_reason_is_preserved(group):
    leader = group.add(1)
    group.init()
    leader.start()
    group.wait_leader(15)
    done = leader.cli("hold", "--for", "1m", "--reason", REASON)
    assert done.returncode == 0, done.stderr
    stored = "SELECT HEX(why) FROM galera_lease.request WHERE lease = %s", (group.lease,)
    assert bytes.fromhex(leader.node.query(*stored)[0][0]).decode() == REASON
    assert REASON in leader.cli("list").stdout
    assert json.loads(leader.cli("list", "--json").stdout)["hold"]["reason"].endswith(REASON)
    # The leader's own event has the requester and the reason.
    events = wait_for(
        "the history",
        lambda: [e for e in json.loads(leader.cli("history", "--json").stdout) if REASON in e["reason"]],
        10,
    )
    assert events
    assert REASON in leader.cli("history").stdout
