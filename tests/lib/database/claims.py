"""A sidecar's claim and release, as SQL."""

import functools
import os

from database.sql_session import execute


def call_sql(lease, version, epoch, holder, nonce=None, syncs=False):
    """The call that follows VERSION, which is epoch, counter and nonce. Without NONCE it draws one."""
    return (
        f"CALL galera_lease.write_lease('{lease}', {version[0]}, {version[1]}, x'{version[2].hex()}', "
        f"{epoch}, x'{(nonce or os.urandom(16)).hex()}', '{holder}', 6000, 'held', '', NULL, 0, 0, NULL, "
        f"{syncs})"
    )


def rehearsal_sql(lease):
    return call_sql("~", (1, 0, bytes(16)), 2, "m2").replace("'held', ''", f"'held', '{lease}'")


def version_sql(lease):
    return f"SELECT epoch, counter, nonce FROM galera_lease.lease WHERE name = '{lease}'"


def claim(session, lease, epoch, holder, **options):
    """Writes as a sidecar does. SESSION may be a connection. Returns (), or an error."""
    run = session if callable(session) else functools.partial(execute, session)
    result = run(version_sql(lease))
    if not isinstance(result, int):
        result = run(call_sql(lease, result[0], epoch, holder, **options))
    return () if result == ((1,),) else result


def release(connection, lease):
    """Returns (), or an error."""
    ((epoch, counter, nonce),) = execute(connection, version_sql(lease))
    result = execute(
        connection,
        f"CALL galera_lease.renew_lease('{lease}', {epoch}, {counter}, x'{nonce.hex()}', 'm1', 6000, 'free', "
        "'', FALSE, 0, 0, NULL, FALSE, NULL)",
    )
    return execute(connection, "COMMIT") if result == ((1,),) else result
