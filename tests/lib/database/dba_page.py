"""The commands of docs/dba.md, and the client that a DBA runs them with."""

import pathlib
import re
import subprocess

PAGE = pathlib.Path(__file__).resolve().parents[3] / "docs/dba.md"


def section(heading, page=PAGE.name):
    return PAGE.with_name(page).read_text().split(f"## {heading}\n")[1].split("\n## ")[0]


def sql(heading, page=PAGE.name):
    return re.search(r"(?s)```sql\n(.*?)```", section(heading, page))[1]


def commands(heading):
    return re.findall(r"(?m)^    (.*)", section(heading))


def run_script(server, script, user="root", check=True):
    client = ["mariadb", "--no-defaults", "--skip-ssl", "-N", f"--socket={server.socket}", f"--user={user}"]
    done = subprocess.run(client, input=script, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0 or not check, done.stderr
    return done


def leftovers(server):
    """The names of our databases, accounts, roles and triggers, and who has a grant on one of our objects."""
    return run_script(
        server,
        """SHOW DATABASES LIKE 'galera_lease';
        SELECT User FROM mysql.global_priv WHERE User LIKE 'galera_lease%';
        SELECT User FROM mysql.procs_priv WHERE Db = 'galera_lease';
        SELECT User FROM mysql.tables_priv WHERE Db = 'galera_lease';
        SELECT trigger_name FROM information_schema.triggers WHERE trigger_name LIKE 'galera_lease%'""",
    ).stdout.split()


def logged_statements(server):
    """Those in the current file of the binary log. Rows and their annotations are left out."""
    file = server.query("SHOW MASTER STATUS")[0][0]
    events = server.query(f"SHOW BINLOG EVENTS IN '{file}'", use_unicode=False)
    texts = [text.decode(errors="replace") for _, _, kind, *_, text in events if kind == b"Query"]
    return [text for text in texts if text != "COMMIT"]
