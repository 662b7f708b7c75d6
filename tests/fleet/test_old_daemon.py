"""enable looks at a running daemon before it stops it, and has a way back (R32)."""

import re
import shlex

import pytest
from leases import now
from script_lease import CTL, ENABLE
from steps import write

pytestmark = pytest.mark.slice

SECRET = "it's 4711"
PROFILE = f'export APP_TOKEN="{SECRET}"; cd /opt/app; umask 027; ulimit -Sn 2000'


def on_terminal(machine, command, answer):
    return machine.run(f"echo {answer} | script -qec {shlex.quote(command)} /dev/null", check=False)


def write_ctl(app, program):
    assert "/opt/app/appd" in CTL
    write(app.first, app.ctl[1:], app.renamed(CTL.replace("/opt/app/appd", program)), 0o755)


def start_from_login(app):
    line = shlex.quote(app.renamed(f"{PROFILE}; /opt/app/ctl start"))
    app.first.run(f"install -d -o {app.name} /run/{app.name}; su {app.name} -c {line} >/dev/null 2>&1")
    app.wait_work(app.first)


def inherited(app):
    [pid] = app.runs(app.first)
    files = "grep -hE '^(Umask|Uid|Gid|Max open)' status limits; grep -z ^APP_ environ"
    return app.first.run(f"cd /proc/{pid}; readlink cwd; {files}").stdout


def test_enable_warns_asks_and_has_a_way_back(scripts):
    app = scripts("login")
    first, enable = app.first, app.renamed(ENABLE).strip()
    write_ctl(app, "./appd")
    start_from_login(app)
    pids, before = app.runs(first), inherited(app)
    preview, declined = first.run(f"{enable} --dry-run"), on_terminal(first, enable, "n")
    assert declined.returncode == 1 and app.runs(first) == pids and not (first.root / app.config).exists()

    failed = first.run(enable, check=False)
    print(declined.stdout, failed.stdout, failed.stderr)
    for done in preview, failed:
        for text in "APP_TOKEN", "cd /opt/login &&", "umask 0027;", "LimitNOFILE=2000:":
            assert text in done.stderr
        assert SECRET not in done.stdout + done.stderr
    assert failed.returncode == 1 and "./appd: not found" in failed.stderr and not app.runs(first)

    way_back = re.search("without the lease: (.*)", failed.stderr)[1]
    for _ in range(2):
        print(first.run(way_back).stdout)
        assert inherited(app) == before
    write(app.second, app.config, (first.root / app.config).read_text())
    assert "is retired" in app.run(app.second, "enable", check=False).stderr

    write_ctl(app, "export APP_TOKEN=x; cd /opt/app; umask 0027; ./appd")
    limit = re.search(r"add (LimitNOFILE=\S+)", failed.stderr)[1]
    app.write_files({f"{app.sidecar}.service.d/override.conf": f"[Service]\n{limit}\n"})
    again = on_terminal(first, enable, "y")
    assert again.returncode == 0 and "LimitNOFILE" not in again.stdout, again.stdout
    assert inherited(app) == before.replace(SECRET, "x") and app.status(first)["role"] == "leader"


def test_daemon_that_ends_after_a_good_check_is_a_failed_start(scripts):
    app = scripts("short")
    write_ctl(app, '(test "$APP_TOKEN" && exec /opt/app/appd; sleep 1.5; echo "no \\"token\\""; exit 2)')
    start_from_login(app)
    failed = app.first.run(app.renamed(ENABLE), check=False)
    assert failed.returncode == 1 and '| no "token"' in failed.stderr, failed.stderr
    app.run(app.first, "disable --start-as-before")
    assert len(app.runs(app.first)) == 1
    assert "restarted once" in app.run(app.first, "enable --dry-run").stdout

    # A failed start can leave the identity of its shell.
    app.first.run("echo short ctl dash >/run/galera-lease/short/identity; sleep 1")
    assert "may be the controller" in app.run(app.first, "enable --dry-run", check=False).stderr


def test_worker_that_outlives_the_stop_is_named(scripts):
    app = scripts("kept")
    app.write_files({"/opt/kept/keeper": "#!/bin/sh\nwhile :; do /opt/kept/appd; sleep 1; done\n"})
    app.first.run("runuser -u kept -- setsid -f /opt/kept/keeper >/dev/null 2>&1")
    app.wait_work(app.first)
    [worker] = app.runs(app.first)
    flags = "--promote 'setsid -f /opt/kept/keeper' --demote 'pkill -x keeper'"
    said = app.run(app.first, f"enable {flags} --check 'pgrep -x keeper || exit 3' --run-as kept").stderr
    app.first.run(f"kill -KILL {worker}")  # it still runs: a guess allows no signal
    app.checked_until = now()
    assert f"outlived its stop: {worker} (appd)." in said


def test_only_the_last_disable_asks_and_may_start_the_daemon(scripts):
    app = scripts("last")
    first, disable = app.first, "galera-lease disable --lease last"
    first.run(app.renamed(ENABLE))
    app.join()
    app.wait_clean()
    pids = app.runs(first)
    assert "SKIP  unit" not in app.run(first, "check").stdout
    assert "warning" not in first.run(f"{disable} --dry-run").stderr
    for machine in app.machines:
        assert "has other members" in machine.run(f"{disable} --start-as-before", check=False).stderr
    assert on_terminal(app.second, disable, "n").returncode == 0
    assert on_terminal(first, disable, "n").returncode == 1 and app.runs(first) == pids
    done = first.run(disable)
    assert "so no host runs the controller" in done.stderr and "No member leads now" in done.stdout
    assert not app.runs(first)
    assert "that of a login" in first.run(f"{disable} --start-as-before").stdout
    assert len(app.runs(first)) == 1
