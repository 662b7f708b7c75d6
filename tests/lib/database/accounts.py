"""The kinds of account of galera-lease-sql(7), as an administrator makes them."""

GRANTS = {
    "reader": "SELECT ON galera_lease.*",
    "operator": "SELECT, EXECUTE ON galera_lease.*",
    "sidecar": "SELECT, EXECUTE, REFERENCES ON galera_lease.*",
    "controller": "EXECUTE ON PROCEDURE galera_lease.guard",
}
# Inside a procedure, the process list shows a thread under the procedure's definer.
SIDECAR_THREADS = "user IN ('sidecar', 'galera_lease_owner')"


def access_sql(user, lease):
    return f"INSERT IGNORE INTO galera_lease.lease_access (account, lease) VALUES ('{user}', '{lease}')"


def let_root_serve(node, lease):
    """Tests call the sidecars' procedures as root."""
    node.query_retry(access_sql("root", lease))


def account_sql(kind, user, host="localhost", lease=None):
    """The statements for an account with the password `secret`. A sidecars' account serves LEASE."""
    account = f"{user}@'{host}'"
    rows = (
        f"INSERT IGNORE INTO galera_lease.sidecar_account (name) VALUES ('{user}')",
        access_sql(user, lease),
    )
    return (
        f"CREATE USER IF NOT EXISTS {account} IDENTIFIED BY 'secret'",
        *(rows if kind == "sidecar" else ()),
        f"GRANT {GRANTS[kind]} TO {account}",
    )


def add_account(node, kind, user, **options):
    for sql in account_sql(kind, user, **options):
        node.query_retry(sql)
