"""R15 with systemd: a unit that changes its schema while it starts."""

import pytest
import shapes
from faults import write_stall
from steps import switch_over, wait_for, write

BUDGET_S = 10
MIGRATION_S = 20


@pytest.mark.slice
def test_unit_migrates_beyond_promote_budget(install, fleet):
    first, second, third = fleet.machines
    migration = write_stall.migration("mariadb", f"ssh {third.address} mariadb", MIGRATION_S)
    program = (
        "#!/bin/sh\n[ -e /var/log/migrations ] || exit 0\necho begin >>/var/log/migrations\n"
        f"{migration}echo end >>/var/log/migrations\n"
    )
    first.run("mariadb -e 'CREATE DATABASE IF NOT EXISTS stall'")
    lease = install(
        shapes.daemon(
            "migrating", "ExecStartPre=/usr/local/sbin/migrate", files={"/usr/local/sbin/migrate": program}
        )
    )
    lease.adopt()
    config = (second.root / lease.config).read_text()
    write(second, lease.config, config + f'promote_budget = "{BUDGET_S}s";\n')
    second.run(f"systemctl restart {lease.sidecar}")
    lease.wait_role(second, "follower")
    write(second, "var/log/migrations", "")
    lease.paths.add("var/log/migrations")
    epoch = lease.status(first)["epoch"]
    cmon_pids = [machine.run("systemctl show -p MainPID cmon").stdout for machine in fleet.machines]

    switch_over(first, second, lease.name)

    wait_for("the end of the start", lambda: lease.status(second)["role"] != "promoting", 3 * MIGRATION_S)
    assert (second.root / "var/log/migrations").read_text().split() == ["begin", "end"]
    assert lease.wait_settled() == (second, first)
    assert lease.status(second)["epoch"] == epoch + 1
    assert "ALARM" not in lease.run(second, "list").stdout
    assert [machine.run("systemctl show -p MainPID cmon").stdout for machine in fleet.machines] == cmon_pids
