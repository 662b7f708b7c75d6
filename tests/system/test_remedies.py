"""Each test breaks a login or a grant, and types the remedy of check as it is printed."""

import contextlib
import re
import shlex
import subprocess

import pymysql
import pytest

from faults import takeover_faults as faults
from faults.takeover_faults import altered, setting, statement
from members.check_report import CheckReport
from members.sidecars import BINARY, wait_for

pytestmark = [pytest.mark.ci, pytest.mark.slice]

STATEMENT = re.compile(r"(?:ALTER USER IF EXISTS|GRANT|REVOKE) .*?;|SET GLOBAL \w+ = \w+|FLUSH PRIVILEGES")
VERB = re.compile(r"galera-lease (init(?: --change-password)? --config \S*\w(?: --socket \S*\w)?)")
NO_LIMITS = "WITH MAX_USER_CONNECTIONS 0 MAX_QUERIES_PER_HOUR 0"


@contextlib.contextmanager
def blocked_account(standby):
    with setting("max_password_errors", 2)(standby):
        for node in faults.nodes_of(standby) * 2:
            with pytest.raises(pymysql.OperationalError):
                node.connect(user=standby.options["user"], password="wrong")
        yield


# The fault, and words of its finding.
FAULTS = {
    "locked": (faults.locked_account, "locked"),
    "expired": (altered("PASSWORD EXPIRE", "IDENTIFIED BY 'secret'"), "PASSWORD"),
    "other-password": (faults.old_password, "Access denied"),
    "hourly-limit": (altered("WITH MAX_QUERIES_PER_HOUR 1000000", NO_LIMITS), "has a limit"),
    "no-connections": (altered("WITH MAX_USER_CONNECTIONS -1", NO_LIMITS), "max_user_connections"),
    "no-grant": (statement("REVOKE ALL ON galera_lease.* FROM {account}"), "no schema"),
    "no-execute": (statement("REVOKE EXECUTE ON galera_lease.* FROM {account}"), "EXECUTE"),
    "no-lease": (statement("DELETE FROM galera_lease.lease_access WHERE account LIKE 'standby%'"), "no row"),
    "no-claim": (faults.lost_claim, "write_lease"),
    "blocked": (blocked_account, "is blocked"),
    "all-databases": (statement("GRANT SELECT, INSERT ON *.* TO {account}"), "rights on all databases"),
    "whole-schema": (statement("GRANT ALL ON galera_lease.* TO {account}"), "rights on the whole schema"),
    "rejects-queries": (setting("wsrep_reject_queries", "ALL"), "(error 1047)"),
    "read-only": (setting("read_only", 1), "read_only is on"),
}


def remedy_for(member, words):
    return next((f["fix"] for f in CheckReport(member, inside=True).problems() if words in f["text"]), None)


def type_remedy(member, remedy):
    """As the administrator on the standby's host, who logs in through the socket."""
    statements, verb = STATEMENT.findall(remedy), VERB.search(remedy)
    assert statements or verb, remedy
    if verb:
        words = shlex.split(verb[1]) + ([] if "--socket" in verb[1] else ["--socket", member.node.socket])
        words += ["--change-password"] if "add --change-password" in remedy else []
        command = [*member.prefix, *member.node.inside(), BINARY, *words]
        done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=60)
        assert done.returncode == 0, (remedy, done)
    for sql in statements:
        for node in faults.nodes_of(member) if "GLOBAL" in sql else [member.node]:
            node.query(sql)


@pytest.mark.parametrize("name", FAULTS)
def test_printed_remedy_ends_the_fault(standby, name):
    fault, words = FAULTS[name]
    with fault(standby):
        remedy = wait_for("the finding", lambda: remedy_for(standby, words), 10)
        if "a new password" in remedy and name == "expired":
            (standby.dir / "password").write_text("Another-password-1\n")
        type_remedy(standby, remedy)
        wait_for("its end", lambda: remedy_for(standby, words) is None, 5)
        assert standby.cli("list", inside=True).returncode == 0


def test_connections_over_half_of_the_limit_are_reported(running_group):
    leader = running_group.leader()
    with contextlib.ExitStack() as stack:
        cursor = stack.enter_context(leader.node.connect()).cursor()
        assert remedy_for(leader, "max_connections") is None
        cursor.execute("SET @old = @@max_connections, GLOBAL max_connections = 30")
        stack.callback(cursor.execute, "SET GLOBAL max_connections = @old")
        for _ in range(12):  # as the sidecars of other leases
            stack.enter_context(leader.node.connect(user="sidecar", password="secret"))
        cursor.execute(STATEMENT.search(remedy_for(leader, "over half of its max_connections (30)"))[0])
        assert remedy_for(leader, "max_connections") is None
