"""Debian's slurmctld and icinga2 keep their state in files. Neither is changed."""

import json
import time

import pytest
from shapes import Shape
from steps import wait_for

SWITCHOVERS = 20
# Each host's commands ask its own slurmctld. Jobs are held, because no node could run them.
SLURM_CONF = """ClusterName=fleet
SlurmctldHost=localhost
SlurmUser=slurm
StateSaveLocation=/var/lib/slurm/slurmctld
SlurmctldPidFile=/run/slurmctld.pid
ProctrackType=proctrack/linuxproc
MailProg=/bin/true
MessageTimeout=2
NodeName=node NodeAddr=127.0.0.1 State=FUTURE
PartitionName=all Nodes=node Default=YES
"""
SUBMIT = """#!/bin/sh
# Submits jobs while /run/submit exists, and prints those that were accepted.
n=0
while [ -e /run/submit ]; do
    n=$((n + 1)) && name=$(uname -n)-$n
    id=$(sbatch --parsable --hold --job-name "$name" --wrap "echo $name") && echo "$id $name"
    sleep 0.05
done
"""
# The daemon's own name would be the host's. With one name, one certificate fits on all hosts.
ICINGA_CONF = """const NodeName = "icinga"
object CheckCommand "nothing" { command = ["/bin/true"] }
object ApiListener "api" { bind_host = "127.0.0.1" }
object ApiUser "test" { password = "test"; permissions = ["*"] }
object Endpoint NodeName {}
object Zone NodeName { endpoints = [NodeName] }
"""
ICINGA_API = (
    "curl --silent --fail --max-time 5 --cacert /var/lib/icinga2/certs/ca.crt --user test:test "
    "--resolve icinga:5665:127.0.0.1 -H 'Accept: application/json' https://icinga:5665/v1/objects/hosts"
)


@pytest.mark.slice
def test_slurm_keeps_every_accepted_job(install):
    state = "/var/lib/slurm/slurmctld"
    lease = install(
        Shape(
            "slurm20",
            ["slurmctld.service"],
            {"/etc/slurm/slurm.conf": SLURM_CONF, "/usr/local/sbin/submit": SUBMIT},
            parts=(),
            synced=(state,),
            prepare=f"install -d -o slurm -g slurm {state} && systemctl start munge",
        )
    ).set_up()

    def accepted(machine):
        return (machine.root / "root/accepted").read_text().splitlines()

    def wait_jobs(machine):
        before = len(accepted(machine))
        wait_for(f"jobs on {machine.name}", lambda: len(accepted(machine)) >= before + 5, 30)

    for machine in lease.machines:
        machine.run("touch /run/submit; flock /run/submit.lock submit >/root/accepted 2>/dev/null &")
    try:
        for number in range(1, SWITCHOVERS + 1):
            wait_jobs(lease.leader())
            lease.move_to(lease.machines[number % 3])
        wait_jobs(lease.leader())
    finally:
        lease.hosts.on_all(lambda machine: machine.run("rm /run/submit; flock /run/submit.lock true"))

    leader, jobs = lease.leader(), [job for machine in lease.machines for job in accepted(machine)]
    print(f"{len(jobs)} jobs were accepted")
    names = dict(job.split() for job in jobs)
    assert len(names) == len(jobs), "a job id was used twice"
    assert set(jobs) <= set(leader.run("squeue --noheader --format '%i %j'").stdout.splitlines())
    scripts = leader.run(f"for id in {' '.join(names)}; do scontrol write batch_script $id -; done").stdout
    assert [line[5:] for line in scripts.splitlines() if line.startswith("echo ")] == list(names.values())


@pytest.mark.slice
def test_icinga_keeps_new_object_after_power_cut(install):
    lease = install(
        Shape(
            "icinga",
            ["icinga2.service"],
            {"/etc/icinga2/icinga2.conf": ICINGA_CONF},
            parts=(),
            synced=("/var/lib/icinga2",),
        )
    )
    first = lease.first
    first.run("icinga2 api setup --cn icinga")
    lease.set_up(f"{lease.sync_options} --sync-exclude '/var/lib/icinga2/api/log/*'")
    host = json.dumps({"attrs": {"check_command": "nothing", "vars.rack": 7}})
    wait_for("the API", lambda: first.run(ICINGA_API, check=False).returncode == 0, 30)
    first.run(f"{ICINGA_API}/db1 -X PUT -d '{host}'")
    time.sleep(3)  # the stored files are about a second old
    first.power_off()
    try:
        successor = lease.wait_leader(other_than=first)
        wait_for("the API", lambda: successor.run(ICINGA_API, check=False).returncode == 0, 30)
        [found] = json.loads(successor.run(ICINGA_API).stdout)["results"]
        assert (found["name"], found["attrs"]["vars"]) == ("db1", {"rack": 7})
    finally:
        lease.power_on(first)
