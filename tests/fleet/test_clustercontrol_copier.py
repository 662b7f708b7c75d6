"""Hosts that have installed the released example cmon-files keep it, or replace it."""

import itertools

import cmon_site
import cmon_stand_in as stand_in
import drills
from cmon_hosts import controller_pid
from cmon_site import add_cluster, clusters, code_blocks, run_block, run_lines
from members import released
from observers.failover import drill
from steps import switch_over, wait_for, write

EXAMPLE = "/usr/share/doc/galera-lease/examples/clustercontrol"
RELEASED_EXAMPLE = (
    "cmon.conf",
    "cmon-files",
    "systemd/cmon-files.service",
    "systemd/cmon.service.d/cmon-files.conf",
)


def set_up_with_copier(site, package):
    """Follows the released page, with the released example and this package."""
    first = site.machines[0]
    site.install_cmon(package, certificate_name="localhost")
    for machine, name in itertools.product(site.machines, RELEASED_EXAMPLE):
        write(machine, f"root/example/{name}", released.THIRD.source(f"packaging/clustercontrol/{name}"))
    page = released.THIRD.source("docs/clustercontrol.md").replace(EXAMPLE, "/root/example")
    first_host, other_host = code_blocks(page)[2:4]
    run_lines(first, first_host.replace("--unit cmon-cloud", "--unit cmon-cloud --unit cmon-mcp"))
    site.wait_leader()
    site.on_all(lambda m: m is first or run_lines(m, other_host, FIRST_HOST=first.address))


@drill("upgrade.md: Replace cmon-files")
def test_installed_copier_works_until_it_is_replaced(fleet, tmp_path, endpoints):
    with cmon_site.without_readme_lease(fleet) as site:
        set_up_with_copier(site, stand_in.build(tmp_path, 1))
        first, second, third = site.machines
        added = add_cluster(first)
        wait_for("the copies", lambda: all(added in clusters(m) for m in site.machines), 60)
        assert site.wait_ready()[0] is first
        pid = controller_pid(first)

        site.on_all(lambda m: run_block(m, "remove_copier"))
        run_block(first, "sync_on_leader")
        for machine in second, third:
            run_block(machine, "sync_on_other_host", LEADER=first.address)
        site.stop_ssh()

        assert site.wait_ready()[0] is first and controller_pid(first) == pid
        for leader, successor in (first, second), (second, third), (third, first):
            add_cluster(leader)
            switch_over(leader, successor)
            cmon_site.assert_has_files_of(successor, leader)
            cmon_site.wait_healthy(successor)
            if leader is first:
                run_block(first, "restart_old_leader")
        with drills.using(site, endpoints):
            drills.cut_leader_off(site, endpoints)
            site.assert_exclusive()
