"""enable with a start script and a stop script, while the controller runs."""

import time

import drills
import pytest
from leases import SECOND, now
from machines import ADDRESS
from observers.failover import drill
from script_lease import ENABLE, JOIN, STOP_S
from steps import wait_for


def join(app):
    return app.second.run(app.renamed(JOIN).replace("node1", app.first.address)).stdout


def assert_stopped_gracefully(app, machine, since):
    demote = [line for line in app.journal(machine, since).splitlines() if "hook=demote" in line][0]
    [span] = [span for span in app.spans(machine) if span.epoch == "-"]
    assert span.end / SECOND - float(demote.split()[0]) > STOP_S - 0.2


@drill(in_ci="no-cut")
def test_readme_example_takes_over_running_daemons(hosts, scripts, endpoints):
    app = scripts({"no-cut": "readme"}.get(endpoints, f"readme-{endpoints}"))
    first, second = app.machines
    for machine in app.machines:
        app.start_copy(machine)
    pids, began = app.runs(first), now()
    preview = first.run(f"{app.renamed(ENABLE).strip()} --dry-run")
    assert app.runs(first) == pids and "does not run" not in preview.stderr
    for said in preview.stdout, first.run(app.renamed(ENABLE)).stdout:
        assert "It will be restarted once" in said and "turn its old start off" in said
        assert f"process {pids[0]} " in said and f"the unit old-{app.name}.service" in said
    if endpoints == "local":
        config = first.root / app.config
        config.write_text(drills.ENDPOINTS.sub(drills.LOCAL_ENDPOINT, config.read_text()))
        app.run(first, "enable")
    assert "It will be stopped" in join(app)
    assert app.runs(second) == [] and len(app.spans(first)) == 2
    for machine in app.machines:
        assert_stopped_gracefully(app, machine, began)
    app.checked_until = now()  # both copies ran before
    app.wait_clean(but="Its endpoints lack 2 node(s)" if endpoints == "local" else None)  # R15.16
    if endpoints != "no-cut":
        app.run(first, "drill --force-stop --yes")
        with drills.failing_over(hosts, first, [app.name], lambda: first.set_link(False)):
            app.wait_work(second)


@pytest.mark.slice
def test_files_and_address_move_with_scripts(scripts):
    app, address = scripts("moving"), f"{ADDRESS}141"
    first, second = app.machines
    first.run("mkdir /opt/moving/state; echo kept >/opt/moving/state/note")
    app.start_copy(first)
    first.run(f"{app.renamed(ENABLE).strip()} --sync /opt/moving/state --floating-ip {address}/24")
    time.sleep(10)  # a leader of more than a ttl must accept a member that has just joined
    join(app)
    app.move_to(second)  # it has no directory for the pid file yet
    app.wait_work(second)
    assert second.run("cat /opt/moving/state/note").stdout == "kept\n"
    assert [address in machine.run("ip address").stdout for machine in app.machines] == [False, True]


@pytest.mark.slice
@pytest.mark.parametrize("is_adopted", [True, False], ids=["flag", "comment"])
def test_only_a_flag_allows_an_adoption(scripts, is_adopted):
    fence = "'pkill -KILL -x appd' --adopt" if is_adopted else "'true # never SIGKILL'"
    app = scripts("adopted" if is_adopted else "restarted")
    app.start_copy(app.first)
    pids = app.runs(app.first)
    own = f"--check 'pgrep -x appd || exit 3' --fence {fence} --run-as {app.name}"
    said = app.run(app.first, f"enable --promote '{app.ctl} start' --demote '{app.ctl} stop' {own}").stdout
    assert ("It will keep running" in said) == is_adopted
    app.second.run(f"install -d -o {app.name} /run/{app.name}")
    join(app)
    app.wait_clean()
    assert (app.runs(app.first) == pids) == is_adopted
    app.fence(app.first)


@pytest.mark.slice
def test_cron_start_at_boot_is_named(hosts, scripts):
    app = scripts("cronned")
    app.first.run(app.renamed(ENABLE))
    join(app)
    app.write_files(
        {
            "/etc/cron.d/cronned": f"@reboot cronned {app.ctl} start\n",
            "/etc/tmpfiles.d/cronned.conf": "d /run/cronned 755 cronned\n",
        }
    )
    app.second.run("systemctl enable cron")
    app.second.reboot()
    app.second.wait_up()
    hosts.wait_database()
    try:
        wait_for(
            "the alarm",
            lambda: "started by the unit cron.service" in app.run(app.first, "history").stdout,
            30,
            1,
        )
        app.wait_role(app.second, "follower")
    finally:
        app.second.run("systemctl disable --now cron")
    assert app.runs(app.second) == [] and "alarms" in app.warnings(app.first)
    app.checked_until = now()


@pytest.mark.slice
def test_command_behind_a_wrapper_is_found(scripts):
    app = scripts("wrapped")
    app.start_copy(app.first)
    program = "/opt/wrapped/lib/appd"
    for command in (
        f"setpriv --reuid wrapped --regid wrapped --init-groups env HOME=/ {program} -f",
        "su wrapped -c 'cd /opt/wrapped/lib && exec ./appd'",
        "/opt/wrapped/appd",
    ):
        refused = app.run(app.first, f'enable --dry-run --command "{command}"', check=False)
        assert refused.returncode == 1 and f"{program} runs already" in refused.stderr
    unknown = app.run(app.first, "enable --dry-run --command 'python3 -m app'").stderr
    assert "cannot tell whether the controller runs here" in unknown and "does not run" not in unknown
