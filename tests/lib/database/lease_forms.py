"""The two layouts of the lease table (R31), and a sidecar's writes on each."""

import functools
import os

import pytest
from pymysql.constants import ER

from database.sql_session import execute

FORMS = "plain", "triggers"
FACTS = """SELECT
    (SELECT COUNT(*) FROM information_schema.columns WHERE table_schema = 'galera_lease'
     AND table_name = 'lease' AND column_name IN ('nonce', 'claimed_nonce')),
    (SELECT COUNT(*) FROM information_schema.triggers WHERE event_object_schema = 'galera_lease'
     AND event_object_table = 'lease')
    + (SELECT COUNT(*) FROM information_schema.key_column_usage WHERE table_schema = 'galera_lease'
       AND table_name IN ('epoch', 'request', 'writer') AND referenced_table_name = 'lease')"""

may_have_released_schema: set = set()  # nodes; the form does not tell a release's plain schema from ours


def form_of(node):
    """None if there is no lease table."""
    ((columns, old_parts),) = node.causal(FACTS)
    return (None, "triggers", "mixed" if old_parts else "plain")[columns]


def drop_unless_plain(node):
    """Tests share the cluster. Each begins as on a new installation."""
    if node in may_have_released_schema or form_of(node) in ("triggers", "mixed"):
        node.query_retry("DROP DATABASE IF EXISTS galera_lease")
        may_have_released_schema.discard(node)


def use_form(group, form):
    """The group's init makes FORM. The leases of earlier tests would prevent that."""
    group.lab.nodes[0].query_retry("DROP DATABASE IF EXISTS galera_lease")
    group.init_flags = () if form == "plain" else ("--lease-table", form)


def use_triggers(group):
    use_form(group, "triggers")


def use_form_of(group, release):
    use_form(group, release.form)
    may_have_released_schema.add(group.lab.nodes[0])


@pytest.fixture
def trigger_form(group):
    use_triggers(group)


@pytest.fixture(params=["plain", pytest.param("triggers", marks=pytest.mark.slice)])
def each_form(request, group):
    if request.param == "triggers":
        use_triggers(group)
    return request.param


def call_sql(lease, version, epoch, holder, nonce=None, syncs=False):
    """The call that follows VERSION, which is epoch, counter and nonce. Without NONCE it draws one."""
    return (
        f"CALL galera_lease.write_lease('{lease}', {version[0]}, {version[1]}, x'{version[2].hex()}', "
        f"{epoch}, x'{(nonce or os.urandom(16)).hex()}', '{holder}', 6000, 'held', '', NULL, 0, 0, NULL, "
        f"{syncs})"
    )


def rehearsal_sql(lease):
    return call_sql("~", (1, 0, bytes(16)), 2, "m2").replace("'held', ''", f"'held', '{lease}'")


def update_sql(lease, epoch, holder, nonce=None, syncs=False):
    """The same write by a released sidecar."""
    return (
        f"UPDATE galera_lease.lease SET epoch = {'@galera_lease_syncs := ' * syncs}{epoch}, "
        f"counter = counter + 1, nonce = x'{(nonce or os.urandom(16)).hex()}', holder = '{holder}', "
        f"state = 'held', acquired_at = UTC_TIMESTAMP(3), renewed_at = UTC_TIMESTAMP(3) "
        f"WHERE name = '{lease}'"
    )


def version_sql(lease):
    return f"SELECT epoch, counter, nonce FROM galera_lease.lease WHERE name = '{lease}'"


def claim(session, lease, epoch, holder, **options):
    """Writes as a sidecar does, on either form. SESSION may be a connection. Returns (), or an error."""
    run = session if callable(session) else functools.partial(execute, session)
    result = run(version_sql(lease))
    if not isinstance(result, int):
        result = run(call_sql(lease, result[0], epoch, holder, **options))
    if result in (ER.SP_DOES_NOT_EXIST, ER.PROCACCESS_DENIED_ERROR):
        return run(update_sql(lease, epoch, holder, **options))
    return () if result == ((1,),) else result
