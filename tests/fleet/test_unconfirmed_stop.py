"""systemd ends a sidecar whose stop is not confirmed (R5.15, R7.8)."""

import time

import pytest
from leases import kill
from script_lease import ENABLE, JOIN
from steps import wait_for

pytestmark = pytest.mark.slice


@pytest.fixture
def stuck(scripts, request):
    """The leader's check says "running" until its next boot."""
    app = scripts(f"stuck-{request.param}")
    check = f"test -e /run/stuck || pgrep -u {app.name} -x appd >/dev/null || exit 3"
    app.write_files({f"{app.sidecar}.service.d/quick.conf": "[Service]\nTimeoutStopSec=5\n"})
    app.first.run(f"{app.renamed(ENABLE).strip()} --check '{check}'")
    app.first.run(f"""echo 'stop_timeout = "3s";' >>/{app.config}; systemctl reload {app.sidecar}""")
    app.second.run(app.renamed(JOIN).replace("node1", app.first.address))
    app.wait_settled()
    app.first.run("touch /run/stuck")
    yield app
    app.first.run("rm -f /run/stuck")


def wait_alarm(app):
    wait_for("the alarm", lambda: "may still run on h1" in app.run(app.second, "history").stdout, 90, 1)


def assert_kept(app):
    time.sleep(15)
    assert app.spans(app.second) == []
    for machine in app.machines:
        assert "has not confirmed the stop" in app.run(machine, "list", check=False).stdout


@pytest.mark.parametrize("stuck", ["restart"], indirect=True)
def test_lease_is_kept_through_a_restart_and_a_crash(stuck):
    stuck.first.run(f"systemctl restart {stuck.sidecar}")
    assert_kept(stuck)
    kill(stuck.first, stuck.status(stuck.first)["pid"])
    assert_kept(stuck)
    stuck.first.run("rm /run/stuck")
    stuck.wait_settled()
    assert "late-fence" not in stuck.run(stuck.second, "history").stdout


@pytest.mark.parametrize("stuck", ["disable"], indirect=True)
def test_stop_of_the_sidecar_raises_the_alarm(stuck):
    said = stuck.run(stuck.first, "disable", check=False)
    assert said.returncode == 1 and "the stop of its controller is not confirmed" in said.stderr
    wait_alarm(stuck)


@pytest.mark.parametrize("stuck", ["shutdown"], indirect=True)
def test_shutdown_raises_the_alarm(hosts, stuck):
    stuck.first.run("systemctl reboot", check=False)
    try:
        wait_alarm(stuck)
    finally:
        stuck.first.power_off()  # systemd would wait 90 s more for the guardian
        stuck.first.boot()
        stuck.first.wait_up()
        hosts.wait_database()
