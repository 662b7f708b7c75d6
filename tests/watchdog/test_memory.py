"""The OOM killer. Only a guest lets a test lower a score, and run out of memory."""

from member import TTL_S, Member

HOOK = """#!/bin/sh
cat /proc/self/oom_score_adj >>/data/score.$GALERA_LEASE_HOOK
exec /opt/hooks/process
"""
HOOKS = ("promote", "demote", "check", "fence")


def test_only_fencing_processes_are_oom_protected(group, guest):
    group.add(2, ttl=f"{TTL_S}s")
    group.init()
    member = Member(group, guest, "automatic", group.lease, 8001)
    guest.write("/opt/hook", HOOK, 0o755)
    with open(guest.root / "automatic/conf", "a") as config:
        config.writelines(f'{name} = "/opt/hook";\n' for name in HOOKS)
    guest.boot()
    status = member.start().wait_leader()

    def scores(*pids):
        return guest.run(f"for p in {' '.join(map(str, pids))}; do cat /proc/$p/oom_score_adj; done").split()

    assert scores(member.pid, status["guardian_pid"], "$(pidof galera-lease-launch)") == ["-999"] * 4
    assert scores("$(pidof ticker)", "$(pidof galera-lease-http)") == ["0", "0"]
    # The kernel picks the largest process that is not protected. By size alone that would be the sidecar.
    guest.run("echo f >/proc/sysrq-trigger; sleep 1")
    killed = guest.run("dmesg | grep 'Killed process'")
    assert "galera-lease-ht" in killed and f"process {member.pid} " not in killed
    epoch = member.wait_leader()["epoch"]
    member.cli("step-down")
    member.wait_status("the next start", lambda s: s["role"] == "leader" and s["epoch"] > epoch)
    guest.run(f"kill -KILL {member.pid}; until [ -s /data/score.fence ]; do sleep 0.2; done")
    assert [guest.run(f"sort -u /data/score.{name}") for name in HOOKS] == ["0", "0", "0", "-999"]
