"""A DBA's backup jobs, with Debian's own tools, and the load of each backup into a new server."""

import contextlib
import gzip
import pathlib
import shutil
import signal
import subprocess
import tempfile

from cluster.extra_servers import GALERA_OPTIONS, SingleNodeCluster
from cluster.lab import BUILD, sh
from members.sidecars import wait_for

BACKUP_ACCOUNT = (
    "CREATE OR REPLACE USER backup@localhost IDENTIFIED BY 'secret'",
    "GRANT SELECT, SHOW VIEW, TRIGGER, EVENT, LOCK TABLES, RELOAD, PROCESS ON *.* TO backup@localhost",
)
NO_SYNC = "--debug-no-sync"
LOGINS = {"root": ("--user=root",), "backup": ("--user=backup", "--password=secret")}


def run(*command, **options):
    """The exit code. pytest shows the errors if the test fails."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=180, **options)
    if done.returncode != 0:
        print(*command, done.stdout.decode(errors="replace")[-1500:])
    return done.returncode


@contextlib.contextmanager
def new_server(lab):
    """An empty server that is not started yet. In the test's directory it would count as a leftover."""
    with tempfile.TemporaryDirectory(prefix="gl-server-") as directory:
        pathlib.Path(directory).chmod(0o755)
        server = SingleNodeCluster(lab, pathlib.Path(directory, "server"))
        try:
            yield server
        finally:
            if hasattr(server, "process"):
                server.stop(signal.SIGKILL)


def bootstrap(server):
    server.start(*GALERA_OPTIONS, NO_SYNC)
    wait_for("its quorum", server.ready, 20)


def load_sql(server, sql, *options):
    return run("mariadb", "--no-defaults", f"--socket={server.socket}", "--user=root", *options, input=sql)


class Job:
    """save() writes a backup into a directory. load() starts a new server with it. Both give an exit code."""

    def __init__(self, user, *options):
        self.user, self.options = user, options

    def __repr__(self):
        return " ".join((type(self).__name__, self.user, *self.options))

    def arguments(self, node):
        return f"--socket={node.socket}", *LOGINS[self.user], *self.options


class MariadbDump(Job):
    def save(self, node, directory):
        file = f"--result-file={directory}/all.sql"
        return run("mariadb-dump", "--no-defaults", *self.arguments(node), "--all-databases", file)

    def load(self, directory, server, *options):
        server.start(NO_SYNC)  # with Galera, a server refuses to replace its tables mysql.wsrep_*
        return load_sql(server, (directory / "all.sql").read_bytes(), *options)


class Mydumper(Job):
    NO_DEFAULTS = "--defaults-file=/dev/null"
    SERVER_SCHEMAS = "information_schema", "performance_schema", "mysql", "sys"  # myloader cannot load them

    def save(self, node, directory):
        """One run for each database. With several, a thread of mydumper 0.10 can hang on a busy host."""
        command = "mydumper", self.NO_DEFAULTS, *self.arguments(node), f"--outputdir={directory}"
        names = [name for (name,) in node.query("SHOW DATABASES") if name not in self.SERVER_SCHEMAS]
        return next(filter(None, (run(*command, f"--database={name}") for name in names)), 0)

    def load(self, directory, server):
        bootstrap(server)
        return run("myloader", self.NO_DEFAULTS, "-S", server.socket, "-u", "root", "-d", directory)


class Automysqlbackup(Job):
    """Debian's script and settings. It reads them, and its login, from fixed paths."""

    PACKAGE = BUILD / "automysqlbackup"  # tests/runner/install unpacks it

    def save(self, node, directory):
        etc = directory / "etc"
        shutil.copytree(self.PACKAGE / "etc/default", etc)
        with open(etc / "automysqlbackup", "a") as settings:
            settings.write(f"BACKUPDIR={directory}/backups MAILCONTENT=stdout LATEST=yes DOMONTHLY=never\n")
            settings.write("DBNAMES=${DBNAMES/sys /}\n")  # the server's own views call functions
        (etc / "debian.cnf").write_text("\n".join(["[client]", *(a[2:] for a in self.arguments(node)), ""]))
        script = 'mount --bind "$0" /etc/default && mount --bind "$0" /etc/mysql && exec "$1"'
        return run("unshare", "-m", "sh", "-c", script, etc, self.PACKAGE / "usr/sbin/automysqlbackup")

    def load(self, directory, server):
        bootstrap(server)
        files = sorted(directory.glob("backups/latest/*.gz"))
        return max(load_sql(server, gzip.decompress(file.read_bytes())) for file in files)


class MariadbBackup(Job):
    def save(self, node, directory):
        tool = "mariadb-backup", "--no-defaults", f"--target-dir={directory}"
        return run(*tool, "--backup", *self.arguments(node)) or run(*tool, "--prepare")

    def load(self, directory, server):
        data = server.dir / "data"
        shutil.rmtree(data)
        code = run("mariadb-backup", "--no-defaults", f"--target-dir={directory}", "--copy-back", "-h", data)
        sh("chown", "-R", "mysql:mysql", str(data))
        bootstrap(server)
        return code
