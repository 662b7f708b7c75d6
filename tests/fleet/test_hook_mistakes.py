"""Ordinary mistakes in the example of docs/hooks.md. Each is harmless, or one of our verbs names it."""

import shlex

import pytest
from script_lease import CTL
from steps import wait_for

pytestmark = pytest.mark.slice

FLAGS = {
    "promote": "/opt/app/ctl start",
    "demote": "/opt/app/ctl stop",
    "pid-file": "/run/app/app.pid",
    "run-as": "app",
}
START = "/opt/app/appd & echo $! >/run/app/app.pid"
STOP = 'kill "$(cat /run/app/app.pid)"'
CHECK = "pgrep -x appd || exit 3"
ELSEWHERE = {
    "promote": "systemd-run --collect -u app /opt/app/appd",
    "demote": "systemctl stop app",
    "run-as": None,
}

# The changed flags, a replacement in the script, and what is said.
REFUSED = {
    "no pid file or check": ({"pid-file": None}, (), "needs --pid-file or --check"),
    "misspelt script": ({"demote": "/opt/app/clt stop"}, (), "/opt/app/clt, which is missing"),
    "relative path": ({"promote": "./ctl start"}, (), "give the program's whole path"),
    "misspelt user": ({"run-as": "ap"}, (), "no user ap"),
    "other user": ({"run-as": "worker"}, (), "does not fit"),
    "root runs the user's script": ({"run-as": None}, (), "another user can change it"),
    "the same through sh": (
        {"run-as": None, "promote": "cd /opt/app; sh ctl start"},
        (),
        "run promote_command",
    ),
    "syntax error": ({}, ("esac", ""), "Syntax error"),
    "open quote": ({"fence": "pkill -9 'appd"}, (), "fence_command: 1: Syntax error"),
    "Windows line ends": ({}, ("\n", "\r\n"), "Windows line endings"),
    "missing interpreter": ({}, ("/bin/sh", "/usr/bin/env fish"), 'names "fish"'),
    "service": ({"promote": "service atd start"}, (), "--unit atd"),
    "init script": ({}, (START, "/etc/init.d/cron start"), "--unit cron"),
    "the same with a comment": (
        {},
        (START, "# SYSTEMCTL_SKIP_REDIRECT=1 GALERA_LEASE_UNIT\n/etc/init.d/cron start"),
        "--unit cron",
    ),
    "line break": ({"promote": "cd /opt/app\n./ctl start"}, (), "--promote has a line break"),
    "long line": ({"demote": "true; " * 200}, (), "--demote is too long"),
    "adoption without a fence": ({"adopt": ""}, (), "--adopt needs your own check"),
    "adoption by the stop": ({"adopt": "", "check": CHECK, "fence": FLAGS["demote"]}, (), "graceful stop"),
    "service as the fence": ({"fence": "service atd stop"}, (), "--unit atd"),
    "systemd-run": (ELSEWHERE, (), "another daemon do the work"),
    "plain pgrep": ({"check": "pgrep -x appd"}, (), "must exit with 3"),
    "pkill -f": ({"demote": "pkill -f appd"}, (), "would also find this enable"),
    "no user": ({"run-as": None, "promote": "true", "demote": "true"}, (), "add --run-as with that user"),
    "pid file in /run": ({"pid-file": "/run/app.pid"}, (), "after a boot"),
    "check of another name": ({"check": "pgrep -x apd || exit 3"}, (), "says that it is stopped"),
    "broken check": ({"pid-file": None, "check": "exit 4"}, (), "cannot tell whether"),
    "wrong pid file": (
        {"pid-file": "/run/app/pid"},
        ("app/appd", "app/lib/appd"),
        "A second copy would start",
    ),
    "no pid in the file": ({"pid-file": "/etc/hostname"}, (), "does not begin with a pid"),
}
FAILED_STARTS = {
    "wrong-verb": ({"promote": "/opt/app/ctl up"}, (), "left no process"),
    "foreground": ({}, (START, "/opt/app/appd"), "use --command"),
    "escape": (ELSEWHERE | {"accept-risk": ""}, (), "left no process"),
}
FAILED_DRILLS = {
    "slow-fence": ({"fence": "sleep 20"}, (), "fence is too slow"),
    "stale-lock": ({}, (START, f"mkdir /run/app/lock || exit 1; {START}"), "exit status 1"),
    "lsb-status": (
        {"pid-file": None, "check": "start-stop-daemon -T -p /run/app/app.pid"},
        (),
        "check: exit 1",
    ),
}
HARMLESS = {
    "failing-stop": ({}, (STOP, f"{STOP}; rm /run/app/app.pid; exit 1")),
    "pgrep-f": (
        {"check": "pgrep -f ^/opt/app/lib/appd || exit 3", "demote": "pkill -f ^/opt/app/lib/appd"},
        (),
    ),
    "leftover": ({"fence": "true"}, (START, f"setsid sleep 600 & {START}")),
}


def enable(app, flags, replacement):
    assert not replacement or replacement[0] in CTL
    (app.first.root / app.ctl[1:]).write_text(app.renamed(CTL.replace(*replacement or ("", ""))))
    words = [
        f"--{name} {value and shlex.quote(value)}"
        for name, value in (FLAGS | flags).items()
        if value is not None
    ]
    app.first.run(f"install -d -o {app.name} /run/{app.name}")
    done = app.run(app.first, app.renamed(f"enable {' '.join(words)}"), check=False)
    print(done.stdout, done.stderr)
    return done


def test_enable_refuses_before_it_touches_the_daemon(scripts):
    app = scripts("refused")
    app.start_copy(app.first)
    pids = app.runs(app.first)
    for name, (flags, replacement, text) in REFUSED.items():
        done = enable(app, flags, replacement)
        assert done.returncode != 0 and app.renamed(text) in done.stderr, name
        assert app.runs(app.first) == pids and not (app.first.root / app.config).exists(), name


@pytest.mark.parametrize("name", FAILED_STARTS)
def test_enable_names_a_failed_start(scripts, name):
    app, (flags, replacement, text) = scripts(name), FAILED_STARTS[name]
    done = enable(app, flags, replacement)
    assert done.returncode == 1 and text in done.stderr
    wait_for("no daemon", lambda: not app.runs(app.first), 10)


def test_daemon_outlives_a_stop_script_without_effect(scripts):
    """The script names the daemon's program, but that proves nothing."""
    app = scripts("no-stop")
    app.start_copy(app.first)
    pids = app.runs(app.first)
    done = enable(app, {}, (STOP, "echo no such instance"))
    assert done.returncode == 1 and app.runs(app.first) == pids
    assert "| no such instance" in done.stderr and "stop the controller by hand" in done.stderr
    (app.first.root / app.ctl[1:]).write_text(app.renamed(CTL))
    app.first.run(f"{app.ctl} stop")
    app.wait_role(app.first, "leader")


def test_check_names_an_escape_beside_an_own_fence(scripts):
    app = scripts("own-fence")
    own = {"pid-file": None, "check": CHECK, "fence": "pkill -KILL -x appd", "accept-risk": ""}
    assert enable(app, ELSEWHERE | own, ()).returncode == 0
    checked = app.run(app.first, "check", check=False)
    assert checked.returncode == 1 and "has left no process" in checked.stdout


@pytest.mark.parametrize("name", FAILED_DRILLS)
def test_drill_names_what_only_a_crash_shows(scripts, name):
    app, (flags, replacement, text) = scripts(name), FAILED_DRILLS[name]
    assert enable(app, flags, replacement).returncode == 0
    done = app.run(app.first, "drill --force-stop --yes", check=False)
    print(done.stdout, done.stderr)
    assert done.returncode == 1 and text in done.stdout + done.stderr


@pytest.mark.parametrize("name", HARMLESS)
def test_mistake_is_harmless(scripts, name):
    app = scripts(name)
    assert enable(app, *HARMLESS[name]).returncode == 0
    restarted = app.run(app.first, "restart")
    assert "force" not in restarted.stdout + restarted.stderr
    app.run(app.first, "drill --force-stop --yes")
    assert len(app.runs(app.first)) == 1 and len(app.spans(app.first)) == 3
