"""--json of enable and disable, and --all of list and check."""

import json

import drills
import shapes
from steps import track_changes, write


def run(machine, words):
    done = machine.run(f"galera-lease {words} --json", check=False)
    return done.returncode, json.loads(done.stdout)


def test_json_has_the_plan_and_whether_it_changed(hosts):
    machine = hosts.followers()[0]
    for verb, role in (("disable", None), ("enable", "follower")):
        with track_changes(machine) as changed:
            _, planned = run(machine, f"{verb} --dry-run")
        assert planned["changed"] and planned["dry_run"] and not changed
        assert f"systemctl {verb} --now galera-lease@cmon.service" in planned["plan"]
        done = planned | {"dry_run": False, "role": role}
        assert run(machine, verb) == (0, done)
        assert run(machine, verb) == (0, done | {"changed": False, "plan": []})
    code, refused = run(machine, "enable --lease cmon --unit ssh")
    assert (code, refused["exit"], refused["changed"]) == (2, 2, False)
    text = (machine.root / drills.CONFIG).read_text()
    write(machine, drills.CONFIG, text + 'poll = "400ms";\nrenew = "400ms";\n')
    _, edited = run(machine, "enable")
    write(machine, drills.CONFIG, text)
    assert run(machine, "enable")[1]["needs_restart"] == []
    assert sorted(edited["needs_restart"]) == ["poll", "renew"]


def test_all_covers_each_lease_with_the_worst_exit_code(hosts, install):
    lease = install(shapes.daemon("other", "KillMode=mixed"))
    lease.adopt()
    machine = lease.first
    listed = machine.run("galera-lease list --all --long").stdout.split("\n\n")
    assert [(part.split()[1], part.count("Acting as leader")) for part in listed] == [
        ("cmon", 1),
        ("other", 1),
    ]
    lease.run(machine, "stop --reason test")
    lease.write_files({"/etc/galera-lease/broken.conf": "name =\n"})
    code, leases = run(machine, "list --all")
    assert (code, {one["lease"]: one["exit"] for one in leases}) == (3, {"broken": 2, "cmon": 0, "other": 3})
    assert len(leases[1]["members"]) == 3
    done = machine.run("galera-lease check --all", check=False)
    summary = done.stdout.splitlines()[0]
    assert done.returncode == 2 and summary.startswith("LEASE FAIL - broken: FAIL, cmon: ")
    assert summary.endswith("other: WARN") and "      lease: other\n" in done.stdout
    assert machine.run("galera-lease check --all --lease cmon", check=False).returncode == 3
