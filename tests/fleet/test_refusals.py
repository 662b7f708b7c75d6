"""enable refuses a shape whose stop it cannot prove. check reports the same after a later edit."""

import dataclasses

import pytest
import shapes
from shapes import WORK, Shape

LXC = {"/usr/lib/systemd/system/service.d/zzz-lxc-service.conf": "[Service]\nLoadCredential=\n"}
IDLE = "[Service]\nExecStart=/bin/sleep infinity\n"


def service(name, settings, files=None):
    return Shape(name, [f"{name}.service"], {f"{name}.service": f"[Service]\n{settings}\n", **(files or {})})


def units(name, options="", **by_type):
    files = {f"{name}.{kind}": text for kind, text in by_type.items()}
    return Shape(name, list(files), files, options=options)


def through_su(name):
    return service(name, f"ExecStart=/bin/su - worker -c 'exec {WORK} {name}.main'")


def like_munin(name):
    """The init script starts nothing, and cron does the work."""
    settings = "Type=forking\nRemainAfterExit=yes\nExecStart=/bin/true\nExecStop=/bin/true"
    return service(name, settings, {f"/etc/cron.d/{name}": f"*/5 * * * * root {WORK} {name}.main\n"})


def like_wg_quick(name):
    """The kernel does the work."""
    commands = f"ExecStart=ip link add {name} type bridge\nExecStop=ip link delete {name}"
    return service(name, f"Type=oneshot\nRemainAfterExit=yes\n{commands}")


def job_without_timer(name):
    return dataclasses.replace(shapes.timer(name), options=f"--unit {name}.service")


def target_with_unbound_worker(name):
    """The target wants worker b, which has no PartOf=."""
    shape = shapes.target(name, grace=0)
    return dataclasses.replace(shape, files={**shape.files, f"{name}-b.service": IDLE}, parts=("a",))


# A shape, then the texts that its refusal must contain: the unit, the reason and the advice.
RISKY = [
    *(
        (service(f"by-{engine}", f"ExecStart=/usr/bin/{engine} run app"), f"by-{engine}.service", "slice")
        for engine in ("docker", "podman", "nerdctl", "docker-compose", "systemd-run")
    ),
    (
        service("stack", "Type=oneshot\nRemainAfterExit=yes\nExecStart=/usr/bin/docker compose up -d"),
        "stack.service",
        "docker",
        "slice",
    ),
    (
        service("wrapped", "ExecStart=/opt/wrapped", {"/opt/wrapped": "#!/bin/sh\nexec docker run app\n"}),
        "wrapped.service",
        "docker",
        "slice",
    ),
    (through_su("login"), "login.service", "User=", "ExecStart=/bin/su - worker"),
    (service("post", f"{IDLE}ExecStartPost=/bin/echo up"), "post.service", " ExecStartPost=/bin/echo up\n"),
    (like_wg_quick("tunnel"), "network interface", " ExecStop=ip link delete tunnel\n"),
    (service("switch", "ExecStart=/sbin/runuser -l worker -c 'sleep 60'"), "switch.service", "User="),
    (service("pam", "User=worker\nPAMName=login\nExecStart=/bin/sleep 60"), "pam.service", "PAMName="),
    (
        service("empty", "Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true"),
        "empty.service",
        "RemainAfterExit=",
    ),
    (
        units("group", "--unit group.service --unit group.slice", service=IDLE, slice="[Slice]\n"),
        "group.slice",
    ),
    (
        Shape(
            "inetd",
            ["inetd.socket"],
            {"inetd.socket": "[Socket]\nListenStream=/run/inetd\nAccept=yes\n", "inetd@.service": IDLE},
        ),
        "inetd.socket",
        "Accept=",
    ),
    (units("spool", path="[Path]\nPathExists=/run/spool\n", service=IDLE), "spool.path"),
    (service("lxc", IDLE, LXC), "lxc.service", "LoadCredential="),
    (shapes.timer("eager", "OnCalendar=daily\n[Unit]\nRequires=eager.service"), "eager.timer", "Requires="),
]
# --accept-risk overrides these, too, but it does not help.
MISTAKEN = [
    (units("webserver", "--unit websrever", service=IDLE), "Did you mean webserver.service?"),
    (units("template", "--unit serial-getty", service=IDLE), "Did you mean serial-getty@INSTANCE.service?"),
    (units("unknown", "--unit like-no-other", service=IDLE), "is not installed here\n"),
    (units("masked", service=""), "do: systemctl unmask masked.service\n"),
    (units("broken", service="[Service]\n"), ": systemd-analyze verify broken.service\n"),
    (service("one-way", "Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true"), "an ExecStop="),
    (like_munin("graphs"), "/etc/cron.d/graphs", "timer", "cron.service"),
]
IMPOSSIBLE = [
    (job_without_timer("report"), "report.service", "report.timer"),
    (target_with_unbound_worker("loose"), "loose-b.service", "--unit", "--exclude-unit"),
    (units("db", "--unit db.service --unit mariadb.service", service=IDLE), "mariadb.service", "database"),
    (
        units("self", "--unit self.service --unit galera-lease@self.service", service=IDLE),
        "galera-lease@self.service",
        "sidecar",
    ),
    (units("srv", mount="[Mount]\nWhat=tmpfs\nWhere=/srv\nType=tmpfs\n"), "srv.mount"),
]


def cases(table):
    return pytest.mark.parametrize("shape, words", [pytest.param(s, words, id=s.name) for s, *words in table])


def snapshot(lease):
    """Everything that enable can change: files, units and rows."""
    return lease.first.run(
        "find /etc/galera-lease /etc/systemd/system /etc/needrestart -printf '%p %T@\\n' | sort; "
        "ls /run/galera-lease /var/lib/galera-lease; "
        f"systemctl show -p ActiveState,InvocationID {lease.shape.units[0]} {lease.sidecar}; "
        "mariadb -Ne 'SELECT name FROM galera_lease.lease'"
    ).stdout


def assert_refused(lease, words, options=""):
    before = snapshot(lease)
    refused = lease.enable(options, check=False)
    assert refused.returncode == 1, refused.stdout + refused.stderr
    assert [w for w in (*words, "Nothing was changed") if w not in refused.stderr] == [], refused.stderr
    assert snapshot(lease) == before
    return refused.stderr


def assert_hands_over(lease):
    lease.move_to(lease.second)
    lease.wait_work(lease.second)
    assert lease.findings(lease.second, "FAIL") == ""


@cases(RISKY)
def test_risky_shape_needs_accept_risk(install, shape, words):
    lease = install(shape)
    assert_refused(lease, [*words, "--accept-risk"])
    assert "controller_accept_risk = true" in lease.enable("--accept-risk --dry-run").stdout


@cases(MISTAKEN)
def test_accept_risk_is_not_offered_for_a_mistake(install, shape, words):
    lease = install(shape)
    if shape.name in ("one-way", "graphs"):
        lease.start_by_hand()  # only a started unit shows that it leaves no process
    assert "--accept-risk" not in assert_refused(lease, words)
    lease.enable("--accept-risk --dry-run")


@pytest.mark.slice
def test_accepted_unit_moves_its_interface(install):
    lease = install(like_wg_quick("vpn"))
    lease.start_by_hand()
    assert_refused(lease, ["make sure that ExecStop= undoes it, and accept the risk"])
    lease.enable("--accept-risk")
    lease.join()
    lease.move_to(lease.second)
    lease.first.run("! ip link show vpn")
    lease.second.run("ip link show vpn")


@cases(IMPOSSIBLE)
def test_impossible_shape_is_always_refused(install, shape, words):
    lease = install(shape)
    assert_refused(lease, words)
    assert_refused(lease, words, "--accept-risk")


@pytest.mark.slice
def test_user_setting_works_instead_of_su(install):
    lease = install(through_su("user"))
    assert_refused(lease, ["User="])
    lease.write_files({"user.service": f"[Service]\nUser=worker\nExecStart={WORK} user.main\n"})
    lease.adopt()
    assert_hands_over(lease)


@pytest.mark.slice
def test_timer_works_instead_of_its_job(install):
    lease = install(job_without_timer("nightly"))
    lease.start_by_hand()
    assert_refused(lease, ["--unit nightly.timer"])
    lease.shape.options = "--unit nightly.timer"
    lease.adopt()
    assert_hands_over(lease)


@pytest.mark.slice
def test_replaced_lxc_drop_in_is_accepted(install):
    lease = install(service("guest", f"ExecStart={WORK} guest.main", LXC))
    replacement = "/etc/systemd/system/guest.service.d/zzz-lxc-service.conf"
    assert_refused(lease, [replacement])
    lease.write_files({replacement: "[Service]\n"})
    lease.adopt()
    assert_hands_over(lease)


def test_excluded_service_outlives_handover(install):
    """The excluded service has no gate, and outlives a handover."""
    lease = install(target_with_unbound_worker("suite"))
    lease.start_by_hand()
    assert_refused(lease, ["--exclude-unit"])
    lease.shape.options = "--unit suite.target --exclude-unit suite-b.service"
    lease.adopt()
    assert_hands_over(lease)
    lease.first.run("systemctl is-active suite-b.service")
    assert not lease.drop_in(lease.first, "suite-b.service").exists()


@pytest.mark.slice
def test_accepted_su_warns_and_is_fenced(install):
    lease = install(dataclasses.replace(through_su("risk"), options="--unit risk.service --accept-risk"))
    lease.adopt()
    assert "User=" in lease.findings(lease.first, "WARN")
    assert_hands_over(lease)
    lease.fence(lease.second)


@pytest.mark.slice
def test_accepted_detached_unit_is_stopped_by_exec_stop(install):
    lease = install(
        service(
            "detached",
            f"Type=oneshot\nRemainAfterExit=yes\n"
            f"ExecStart=systemd-run -r -u away {WORK} detached.main\n"
            "ExecStop=sh -c 'sleep 0.6; systemctl stop away'",
        )
    )
    lease.shape.options = "--unit detached.service --accept-risk"
    lease.adopt(stop_timeout=10)
    assert_hands_over(lease)


@pytest.mark.slice
def test_check_finds_later_edits(install):
    lease = install(shapes.target("edited", grace=0))
    lease.adopt()
    edit = "edited-a.service.d/zzz-edit.conf"
    for word, files in {
        "PAMName=": {edit: "[Service]\nPAMName=login\n"},
        "docker": {edit: "[Service]\nExecStart=\nExecStart=/usr/bin/docker run app\n"},
        "LoadCredential=": {edit: "[Service]\nLoadCredential=\n"},
        "extra.service": {
            "edited.target.d/extra.conf": "[Unit]\nWants=extra.service\n",
            "extra.service": "[Unit]\nPartOf=edited.target\n" + IDLE,
        },
    }.items():
        lease.write_files(files)
        for machine in lease.machines:
            assert word in lease.findings(machine, "FAIL")
        lease.write_files(dict.fromkeys(files, "# undone\n"))
        assert lease.findings(lease.first, "FAIL") == ""


def test_container_name_without_replace_gives_a_warning(install):
    run = "ExecStart=/usr/bin/podman run --cgroups=split --name=app"
    lease = install(service("named-box", f"{run} app"))
    assert "add --replace" in lease.enable("--dry-run").stderr
    lease.write_files(service("named-box", f"{run} --replace app").files)
    assert "--replace" not in lease.enable("--dry-run").stderr
