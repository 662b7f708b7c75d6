"""A planned stop waits for a controller whose demote hook returns early, and names any force (R5.11-13)."""

import pytest

from member_steps import write_script
from sidecars import wait_for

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


def deep(name, *values):
    return pytest.param(*values, id=name, marks=pytest.mark.deep)


@pytest.mark.parametrize(
    "hooks",
    [
        pytest.param({}, id="signals"),
        deep("fails", {"demote": SIGNAL + "; exit 1"}),
        deep("unhealthy", {"check": "flock -n -s lock true && exit 3; test $GALERA_LEASE_ROLE = leader"}),
        deep("workers", {"demote": SIGNAL + "; rm pid", "check": "test -e pid || exit 3"}),
    ],
)
def test_daemon_gets_its_time(group, hooks):
    member = add_daemon(group, **hooks)
    group.init().start().wait_leader(10)
    assert "force" not in run(member, "restart")
    assert (member.dir / "clean").exists() and "event=fence " not in member.log_text()
