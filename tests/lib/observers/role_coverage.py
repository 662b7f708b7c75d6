"""Collects the role changes from the system suite's traces, for tests/runner/check-role-coverage."""

import os

from members.sidecars import BUILD

_edges, _reasons = {}, {}


def add(result):
    """Adds the output of `galera-lease replay --json` for one trace."""
    for edge in result.get("edges", []):
        key = (edge["from"], edge["to"])
        _edges[key] = _edges.get(key, 0) + edge["count"]
    for reason, count in result.get("reasons", {}).items():
        _reasons[reason] = _reasons.get(reason, 0) + count


def write(driver):
    """Writes the counts if this run has any traces. Several runs may write at the same time."""
    if not _edges:
        return
    lines = [f"edge {a} {b} {n}" for (a, b), n in sorted(_edges.items())]
    lines += [f"reason {r} {n}" for r, n in sorted(_reasons.items())]
    (BUILD / "coverage").mkdir(exist_ok=True)
    (BUILD / "coverage" / f"{driver}.{os.getpid()}").write_text("\n".join(lines) + "\n")
