"""Runs `galera-lease selftest`, and looks for harm that it may have done."""

import json

from faults.db_faults import DDL_COUNT

SCRATCH_TABLES = ("selftest_row", "selftest_epoch", "selftest_guard")
EXIT_CODES = {"passed": 0, "failed": 1, "inconclusive": 3}
# A run takes half of the default limit on an idle machine, and here many clusters share the CPU.
LIMIT_S = 240


def run_selftest(member, *args, limit_s=LIMIT_S):
    return member.cli("selftest", "--timeout", f"{limit_s}s", *args, inside=True, timeout=limit_s + 30)


def selftest(member, limit_s=LIMIT_S):
    """The report, with the result of each case under "results"."""
    done = run_selftest(member, "--json", limit_s=limit_s)
    print(done.stderr, done.stdout)
    report = json.loads(done.stdout)
    assert done.returncode == EXIT_CODES[report["result"]]
    return report | {"results": {case["name"]: case["result"] for case in report["cases"]}}


def stored_results(node):
    return sorted(result for (result,) in node.causal("SELECT result FROM galera_lease.selftest"))


def scratch_rows(node):
    return sum(node.causal(f"SELECT COUNT(*) FROM galera_lease.{table}")[0][0] for table in SCRATCH_TABLES)


def cluster_state(lab):
    """What a selftest must leave as it is. A node that is voted out changes the view."""
    queries = (
        DDL_COUNT,
        "SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_cluster_conf_id', 'Com_lock_tables')",
        "SELECT name, epoch, nonce, stopped_at FROM galera_lease.lease",
        "SELECT * FROM galera_lease.epoch",
    )
    return [
        (
            [node.causal(sql) for sql in queries],
            scratch_rows(node),
            (node.dir / "error.log").read_text().count("Slave SQL"),
        )
        for node in lab.nodes
    ]
