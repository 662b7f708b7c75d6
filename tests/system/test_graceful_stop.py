"""A planned stop waits for a controller whose demote hook returns early, and names any force (R5.11-13)."""

import json

import pytest

from members.member_steps import write_script
from members.sidecars import wait_for

SIGNAL = "kill $(cat pid)"
RUNS = "flock -n -s lock true && exit 3; exit 0"


def add_daemon(group, index=1, demote=SIGNAL, check=RUNS, helper=":", **options):
    """After SIGTERM the daemon needs half a second, and then writes the file `clean`."""
    m = group.add(index, **({"stop_timeout": "20s"} | options))
    daemon = write_script(
        m.dir / "daemon",
        "trap 'sleep 0.5; touch clean; exit' TERM\necho $$ >pid\nwhile :; do sleep 0.05; done\n",
    )
    hook = write_script(
        m.dir / "hook",
        f"""cd {m.dir}
case $GALERA_LEASE_HOOK in
promote) rm -f pid; {helper} & flock -F lock {daemon} & until test -s pid; do sleep 0.01; done ;;
demote) {demote} ;;
check) {check} ;;
esac
""",
    )
    m.hook = dict.fromkeys(m.hook, str(hook))
    return m


def run(member, *words):
    done = member.cli(*words)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


@pytest.mark.parametrize(
    "hooks",
    [
        pytest.param({}, id="signals"),
        pytest.param({"demote": SIGNAL + "; exit 1"}, id="fails", marks=pytest.mark.ci),
        pytest.param(
            {"check": "flock -n -s lock true && exit 3; test $GALERA_LEASE_ROLE = leader"},
            id="unhealthy",
            marks=pytest.mark.ci,
        ),
        pytest.param(
            {"demote": SIGNAL + "; rm pid", "check": "test -e pid || exit 3"},
            id="workers",
            marks=pytest.mark.ci,
        ),
    ],
)
def test_daemon_gets_its_time(group, hooks):
    member = add_daemon(group, **hooks)
    group.init().start().wait_leader(10)
    assert "force" not in run(member, "restart")
    assert (member.dir / "clean").exists() and "event=fence " not in member.log_text()


@pytest.mark.ci
@pytest.mark.parametrize(
    "hooks, cause",
    [
        pytest.param({"demote": ":", "stop_timeout": "1s"}, "it had not stopped after", id="ignored"),
        pytest.param({"demote": "/no/such/ctl", "stop_timeout": "10m"}, "exit status 127", id="not-run"),
        pytest.param(
            {"helper": "sleep 600", "stop_timeout": "10m"},
            "processes were left",
            id="leftover",
            marks=pytest.mark.slice,
        ),
    ],
)
def test_stop_names_the_force(group, hooks, cause):
    member = add_daemon(group, **hooks)
    group.init().start().wait_leader(10)
    assert cause in run(member, "stop", "--reason", "test").partition("stopped by force: ")[2]


@pytest.mark.slice
@pytest.mark.any_server
def test_verbs_and_history_name_a_killed_command(group):
    first, second = group.add(1, stop_timeout="1s"), group.add(2, stop_timeout="1s")
    first.command += " --ends-after 60000"
    group.init()
    first.start()
    group.wait_leader(10)
    second.start().wait_joined()
    cause = "it had not ended 0.7 s after SIGTERM"
    words = f"by force: {cause}"

    def stop_with(member, *verb):
        wait_for("a tick", lambda: member.status()["epoch"] in [s[1] for s in member.starts()], 10)
        return run(member, *verb)

    assert words in stop_with(first, "restart")
    assert json.loads(stop_with(first, "switchover", "--to", "m2", "--json"))["forced_stop"] == cause
    assert "force" not in stop_with(second, "step-down")
    wait_for("three rows", lambda: run(first, "history", "--handovers").count("why:") == 3, 10)
    _, forced, clean = json.loads(run(first, "history", "--handovers", "--json"))
    assert forced["forced_stop"] == cause and clean["forced_stop"] is None
    assert run(first, "history", "--handovers").count(words) == 1
    wait_for("a healthy lease", lambda: "Accepting heartbeats" in run(first, "list"), 10)
    wait_for("a good start", lambda: "starting" not in run(first, "list", "--long"), 10)
    drill = first.cli("drill", "--yes", timeout=120)
    assert f"on m1 the controller was stopped {words}" in drill.stderr and drill.stderr.count("force") == 1
