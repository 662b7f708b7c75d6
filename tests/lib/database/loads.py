"""Dumps of our database, and their load beside running sidecars."""

import subprocess

LOAD_LIMIT_S = 90


def client(node, program, *arguments):
    return [program, "--no-defaults", f"--socket={node.socket}", "--user=root", *arguments]


def dump(node, *options):
    """The text of a default dump, whose load has LOCK TABLES. test_dump_locks.py has the dump's own locks."""
    node.causal("SELECT 1 FROM galera_lease.lease LIMIT 0")
    command = client(node, "mariadb-dump", "--skip-lock-tables", *options, "--databases", "galera_lease")
    return subprocess.run(command, stdout=subprocess.PIPE, check=True, timeout=LOAD_LIMIT_S).stdout


def load(node, sql):
    try:
        subprocess.run(client(node, "mariadb"), input=sql, check=True, timeout=LOAD_LIMIT_S)
    except subprocess.TimeoutExpired:
        print(node.evidence())
        raise


def split(sql, text):
    """The part of a dump before the line with TEXT, and the rest."""
    at = sql.rindex(b"\n", 0, sql.index(text.encode())) + 1
    return sql[:at], sql[at:]


def marked_leases(node):
    return [name for (name,) in node.causal("SELECT name FROM galera_lease.lease WHERE dump_mark + 0 = 1")]
