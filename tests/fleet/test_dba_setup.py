"""enable in a database that a DBA runs: without an administrator's login, and beside replicas."""

import contextlib

import drills
import pytest
from cmon_hosts import controller_pid
from database import dba_page
from observers.failover import drill
from steps import switch_over, write

HEADING = "Install without an administrator's login"
ENABLE = "galera-lease enable --unit cmon.service"
ADVICE = "galera-lease init --print-sql --lease cmon\n"


def sql(machine, script):
    """The account mysql is an administrator, too."""
    write(machine, "root/script.sql", script)
    return machine.run("runuser -u mysql -- mariadb -N </root/script.sql").stdout


@contextlib.contextmanager
def without_root_login(machine):
    sql(machine, "RENAME USER root@localhost TO away@localhost")
    try:
        yield
    finally:
        sql(machine, "RENAME USER away@localhost TO root@localhost")


def assert_refused(machine, command, code, *texts):
    for flag in (" --dry-run", ""):
        done = machine.run(f"cd && {command}{flag}", check=False)
        assert done.returncode == code and all(text in done.stderr for text in texts), done.stderr
        assert not list(machine.root.glob("etc/galera-lease/*.conf"))


@drill()
def test_enable_needs_only_the_sidecars_account(unconfigured_hosts, endpoints):
    hosts = unconfigured_hosts
    first, *others = hosts.machines
    print_sql, run_sql, enable = (line.replace(" app", " cmon") for line in dba_page.commands(HEADING))
    first.run("systemctl enable --now cmon; umask 077; echo From-the-DBA-1 >/root/password")
    pid = controller_pid(first)
    assert_refused(first, enable, 4, ADVICE)
    first.run(f"cd && runuser -u worker -- {print_sql}")
    first.run(f"""cd && sed -i "s/<password>/'From-the-DBA-1'/" galera-lease.sql && {run_sql}""")
    with without_root_login(first):
        assert_refused(first, ENABLE, 4, ADVICE, "--user galera_lease")
        assert_refused(first, enable.replace("--lease cmon", "--lease other"), 1, "has no lease other")
        assert_refused(first, enable + " --change-password", 2, "need an administrator")
        sql(first, "UPDATE galera_lease.schema_code SET revision = revision - 20")  # before the last release
        assert_refused(first, enable, 1, "too old for this program", ADVICE)
        sql(first, "UPDATE galera_lease.schema_code SET revision = revision + 20")
        first.run("install -D -m 600 /etc/hostname /etc/galera-lease/password")
        assert_refused(first, enable, 1, "has another password")
        first.run("rm /etc/galera-lease/password")

        assert "galera-lease init" not in first.run(f"cd && {enable}").stdout
        assert hosts.wait_leader() is first and controller_pid(first) == pid
        assert '"changed": false' in first.run(f"cd && {enable} --json").stdout
        assert f"{others[0].address}:3306" in (first.root / drills.CONFIG).read_text()
        hosts.join(others)
        hosts.wait_settled()
        assert " 0 failed" in first.run("galera-lease check", check=False).stdout
        switch_over(first, others[0])
    with drills.using(hosts, endpoints):
        drills.cut_leader_off(hosts, endpoints)


@pytest.mark.slice
def test_enable_checks_privileges_and_replicas_before_its_first_change(unconfigured_hosts):
    first, *others = unconfigured_hosts.machines
    enable, step = ENABLE + " --user installer", dba_page.sql("Replicas").splitlines()[1]

    def on_terminal(command, answer):
        return first.run(f"echo {answer} | script -qec '{command}' /dev/null", check=False)

    sql(first, "CREATE USER installer@localhost; GRANT REPLICATION SLAVE ON *.* TO repl IDENTIFIED BY 'x'")
    try:
        assert_refused(first, enable, 1, "it lacks ALTER ROUTINE, CREATE, ", ADVICE)
        sql(first, dba_page.sql("Privileges"))
        assert_refused(first, enable + " --yes", 1, step, "--replicas-ready")
        first.run(enable + " --dry-run --replicas-ready")
        assert on_terminal(enable + " --dry-run", "n").returncode == 0
        refused = on_terminal(enable, "n")
        assert refused.returncode == 1 and "not confirmed" in refused.stdout, refused.stdout
        assert not (first.root / "etc/galera-lease").exists()
        assert sql(first, "SHOW DATABASES LIKE 'galera_lease'") == ""
        done = on_terminal(enable, "y")
        assert done.returncode == 0 and done.stdout.count("[y/N]") == 1, done.stdout
        unconfigured_hosts.join(others)
        unconfigured_hosts.wait_settled()
    finally:
        sql(first, "DROP USER installer@localhost, repl")
        unconfigured_hosts.reinstall()
