"""What a server has of our schema, and its removal."""

from members.sidecars import ROOT

REVISION = int((ROOT / "sql/revisions").read_text().split()[-2])
OLD_ROLES = tuple(f"galera_lease_{role}" for role in ("reader", "operator", "sidecar", "controller"))
SHARED_ACCOUNTS = "root@localhost", "mysql@localhost", "PUBLIC@", "sidecar@%", "galera_lease_owner@localhost"
LAYOUT_FACTS = """SELECT
    (SELECT COUNT(*) FROM information_schema.columns WHERE table_schema = 'galera_lease'
     AND table_name = 'lease' AND column_name IN ('nonce', 'claimed_nonce')),
    (SELECT COUNT(*) FROM information_schema.triggers WHERE event_object_schema = 'galera_lease'
     AND event_object_table = 'lease')
    + (SELECT COUNT(*) FROM information_schema.key_column_usage WHERE table_schema = 'galera_lease'
       AND table_name IN ('epoch', 'request', 'writer') AND referenced_table_name = 'lease')"""


def form_of(node):
    """Whether the lease table is plain, or still has what a release has put on it (R31). None: no table."""
    ((columns, old_parts),) = node.causal(LAYOUT_FACTS)
    return (None, "triggers", "mixed" if old_parts else "plain")[columns]


def revision_of(node):
    """None if the schema has none."""
    if not node.causal(
        "SELECT 1 FROM information_schema.tables "
        "WHERE table_schema = 'galera_lease' AND table_name = 'schema_code'"
    ):
        return None
    return node.causal("SELECT MAX(revision) FROM galera_lease.schema_code WHERE object = 'SCHEMA'")[0][0]


def drop_unless_current(node):
    """Tests share the cluster. None may meet the schema of a release that an earlier test has left, or its
    roles. These stay in a migration."""
    if node.causal(f"SELECT 1 FROM mysql.user WHERE user IN {OLD_ROLES}"):
        drop_schema(node)
    form = form_of(node)
    if form and (form, revision_of(node)) != ("plain", REVISION):
        node.query_retry("DROP DATABASE IF EXISTS galera_lease")


def drop_accounts_of_tests(node):
    """Keeps only the server's own accounts, and the two that belong to the shared schema."""
    for user, host in node.causal("SELECT user, host FROM mysql.user"):
        if f"{user}@{host}" in SHARED_ACCOUNTS or user.startswith(("mariadb.", "mysql.")):
            continue
        if host:
            node.query_retry("DROP USER IF EXISTS %s@%s", (user, host))
        else:
            node.query_retry("DROP ROLE IF EXISTS %s", (user,))


def drop_schema(node):
    """Also the owner, the roles of a release, and what init has granted to the account of all tests."""
    node.query_retry("DROP DATABASE IF EXISTS galera_lease")
    node.query_retry("DROP USER IF EXISTS galera_lease_owner@localhost")
    node.query_retry(f"DROP ROLE IF EXISTS {', '.join(OLD_ROLES)}")
    for host, database in node.causal("SELECT host, db FROM mysql.db WHERE user = 'sidecar'"):
        node.query_retry(f"REVOKE ALL ON `{database}`.* FROM sidecar@'{host}'")
