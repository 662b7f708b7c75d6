"""A real three-node Galera cluster, each node in its own network namespace.

Nodes n1..n3 have the addresses 10.77.X.1..3 on a bridge in a fourth namespace; X comes from the process id.
Their data directories are copies of a template that is made once for each build. Unix sockets work across
namespaces, so queries need no nsenter. The host's own MariaDB is never touched."""

import contextlib
import ctypes
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import time
import zlib

import pymysql
from cluster.certificates import Authority
from faults.freezer import freeze

BUILD = pathlib.Path(
    os.environ.get("GALERA_LEASE_BUILD", pathlib.Path(__file__).resolve().parents[3] / "build")
)
CLONE_NEWNET = 0x40000000
NO_UUID = "00000000-0000-0000-0000-000000000000"
MIN_UPTIME_S = 9  # the ttl of most tests plus a margin: uptime counts as 90 %, and two seconds are subtracted
GRANT_TABLES = "global_priv", "roles_mapping", "db", "tables_priv", "columns_priv", "procs_priv", "proc"
SYNC_WAIT = "SET SESSION wsrep_sync_wait = 1"
MEMORY = pathlib.Path("/dev/shm")
START_NICE = 10  # nice value of a node until it is synced
APPLIERS = 1, 1, 4  # of each node. Some faults of the server need one applier, and others several
TUNED_TIMEOUTS = (
    "evs.suspect_timeout=PT1S;evs.keepalive_period=PT0.25S;evs.inactive_check_period=PT0.25S;"
    "evs.inactive_timeout=PT3S;evs.install_timeout=PT3S;evs.join_retrans_period=PT0.3S"
)
# Without evs.inactive_check_period, which can be set only at start.
DEFAULT_TIMEOUTS = (
    "evs.suspect_timeout=PT5S;evs.keepalive_period=PT1S;evs.inactive_timeout=PT15S;"
    "evs.install_timeout=PT7.5S;evs.join_retrans_period=PT1S"
)

if pymysql.VERSION < (1,):  # on Debian 11, "with connection" gives a cursor and leaves the connection open
    pymysql.connections.Connection.__enter__ = lambda connection: connection
    pymysql.connections.Connection.__exit__ = lambda connection, *_: connection.close()


def sh(*args, check=True):
    done = subprocess.run(args, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if check and done.returncode != 0:
        raise RuntimeError(f"{' '.join(map(str, args))}: exit {done.returncode}: {done.stdout[-2000:]}")
    return done.stdout


def leave_host_network():
    """A verb that runs outside a node's namespace also tries the nodes' addresses. On the host's network,
    that login would go to its default route."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "cannot create a network namespace")
    sh("ip", "link", "set", "lo", "up")


class Node:
    def __init__(self, lab, index):
        self.lab = lab
        self.index = index
        self.name = f"n{index}"
        self.ns = f"gl{lab.tag}n{index}"
        self.address = f"10.77.{lab.net}.{index}"
        self.dir = lab.dir / self.name
        self.socket = self.dir / "mysqld.sock"
        self.binlog = self.dir / "binlog"
        self.process = None

    def _server(self, binlog=True):
        """The server arguments that all kinds of start share."""
        # A starting server removes the temporary tables in its tmpdir. In /tmp it would remove those of other
        # running servers.
        args = [
            *self.inside(),
            "mariadbd",
            "--no-defaults",
            "--user=mysql",
            f"--datadir={self.dir}/data",
            f"--tmpdir={self.dir}",
            "--binlog-format=ROW",
            "--default-storage-engine=InnoDB",
            "--innodb-autoinc-lock-mode=2",
            "--innodb-buffer-pool-size=64M",
            "--innodb-log-file-size=16M",
            "--innodb-flush-log-at-trx-commit=1",
            "--wsrep-on=ON",
            "--wsrep-provider=/usr/lib/galera/libgalera_smm.so",
        ]
        if self.lab.binlog and binlog:
            args += [f"--log-bin={self.binlog}/b", "--log-slave-updates", f"--server-id={self.index}"]
        return args

    def start(self, bootstrap=False, tls=True, position=None, binlog=True, segment=0, environment=None):
        options = (
            f"gmcast.listen_addr=tcp://{self.address}:4567;ist.recv_addr={self.address}:4568;"
            f"gmcast.segment={segment};{TUNED_TIMEOUTS}"
        )
        args = [
            *self._server(binlog),
            f"--wsrep-slave-threads={APPLIERS[(self.index - 1) % len(APPLIERS)]}",
            *self.lab.server_options,
            f"--socket={self.socket}",
            f"--pid-file={self.dir}/pid",
            f"--log-error={self.dir}/error.log",
            f"--bind-address={self.address}",
            "--port=3306",
            "--skip-name-resolve",
            "--performance-schema=off",
            "--wsrep-sst-method=rsync",
            f"--wsrep-node-name={self.name}",
            f"--wsrep-node-address={self.address}",
            f"--wsrep-sst-receive-address={self.address}:4444",
            f"--wsrep-provider-options={options}",
            "--wsrep-cluster-name=lab",
            "--wsrep-cluster-address=gcomm://"
            + ("" if bootstrap else ",".join(n.address for n in self.lab.nodes)),
        ]
        if tls is True:  # offered, not required
            args += [
                f"--ssl-ca={self.lab.authority.certificate}",
                f"--ssl-cert={self.dir}/tls.pem",
                f"--ssl-key={self.dir}/tls.key",
            ]
        elif tls != "own":  # from 11.4 on, a server makes its own certificate
            args.append("--skip-ssl")
        if bootstrap:
            args.append("--wsrep-new-cluster")
        if position:
            args.append(f"--wsrep-start-position={position}")
        self.process = subprocess.Popen(
            args,
            env=os.environ | (environment or {}),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
            preexec_fn=lambda: os.nice(START_NICE),
        )

    def restore_priority(self):
        """Gives the node normal priority. It starts with a low priority, because a state transfer would
        disturb the timing of other tests."""
        for task in pathlib.Path(f"/proc/{self.pid()}/task").iterdir():
            with contextlib.suppress(ProcessLookupError):
                os.setpriority(os.PRIO_PROCESS, int(task.name), 0)

    def issue_certificate(self, authority=None, **options):
        """Issues a new certificate. A running server loads it at once."""
        (authority or self.lab.authority).issue(
            self.dir / "tls.pem", self.dir / "tls.key", self.name, **{"address": self.address} | options
        )
        sh("chown", "mysql:mysql", f"{self.dir}/tls.pem", f"{self.dir}/tls.key")
        if self.process:
            self.query("FLUSH LOCAL SSL")

    def inside(self):
        """The prefix for a command that runs on this host. Unlike `ip netns exec`, it needs no mount
        namespace."""
        return ["nsenter", f"--net=/run/netns/{self.ns}"]

    def pid(self):
        return int((self.dir / "pid").read_text())

    def connect(self, user="root", **options):
        return pymysql.connect(
            unix_socket=str(self.socket),
            user=user,
            autocommit=True,
            connect_timeout=5,
            read_timeout=20,
            **options,
        )

    def query(self, sql, args=None):
        with self.connect() as connection, connection.cursor() as cursor:
            cursor.execute(sql, args)
            return tuple(cursor.fetchall())  # newer PyMySQL returns a list for no rows

    def query_retry(self, sql, args=None, timeout_s=60, **options):
        """Retries the query while the node changes its view, or has no quorum because of that."""
        end = time.monotonic() + timeout_s
        while True:
            try:
                with self.connect(**options) as connection, connection.cursor() as cursor:
                    cursor.execute(sql, args)
                    return tuple(cursor.fetchall())  # newer PyMySQL returns a list for no rows
            except pymysql.err.OperationalError:
                if time.monotonic() > end:
                    raise
            time.sleep(0.2)

    def provider_statements(self, options):
        """The statements that set Galera options such as "a.b=1;c.d=PT1S". If the provider is a plugin
        (MariaDB 11.8), each option is a typed variable, and times are in seconds."""
        if not self.query_retry("SHOW GLOBAL VARIABLES LIKE 'wsrep_provider_pc_weight'"):
            return [f"SET GLOBAL wsrep_provider_options = '{options}'"]
        booleans = {"true": "1", "yes": "1", "false": "0", "no": "0"}
        pairs = [option.replace(" ", "").split("=") for option in options.split(";")]
        return [
            f"SET GLOBAL wsrep_provider_{name.replace('.', '_')} "
            f"= {booleans.get(value.lower(), value.removeprefix('PT').removesuffix('S'))}"
            for name, value in pairs
        ]

    def set_provider(self, options):
        for statement in self.provider_statements(options):
            self.query_retry(statement)

    def causal(self, sql, args=None):
        """Runs the query after this node has applied all commits of the cluster."""
        return self.query_retry(sql, args, init_command=SYNC_WAIT)

    def counter(self, name):
        """A number of SHOW GLOBAL STATUS."""
        return int(self.query("SHOW GLOBAL STATUS LIKE %s", (name,))[0][1])

    def synced(self):
        try:
            rows = dict(
                self.query(
                    "SHOW STATUS WHERE Variable_name IN "
                    "('wsrep_cluster_status','wsrep_local_state_comment','wsrep_cluster_size')"
                )
            )
        except pymysql.MySQLError:
            return False
        return (
            rows.get("wsrep_cluster_status") == "Primary"
            and rows.get("wsrep_local_state_comment") == "Synced"
        )

    def cluster_size(self):
        try:
            return int(dict(self.query("SHOW STATUS LIKE 'wsrep_cluster_size'"))["wsrep_cluster_size"])
        except pymysql.MySQLError:
            return 0

    def wait_synced(self, timeout=60):
        end = time.monotonic() + timeout
        while not self.synced():
            if time.monotonic() > end:
                raise TimeoutError(f"{self.name} not synced: " + (self.dir / "error.log").read_text()[-2000:])
            time.sleep(0.1)
        self.restore_priority()

    def evidence(self):
        """Its threads, and the end of its log."""
        lines = (self.dir / "error.log").read_text(errors="replace").splitlines()[-15:]
        with contextlib.suppress(pymysql.MySQLError):
            # A statement's text can be binary.
            lines += map(str, self.query_retry("SHOW PROCESSLIST", timeout_s=0, use_unicode=False))
        return "\n".join([f"---- {self.name}", *lines])

    def age_s(self):
        """The server's age as the sidecars measure it: by InnoDB's master thread loops."""
        return sum(int(v) for _, v in self.query("SHOW GLOBAL STATUS LIKE 'Innodb_master_thread_%_loops'"))

    def position(self):
        """A stopped node's position: (seqno, "uuid:seqno"). After a crash, this runs --wsrep-recover."""
        state = (self.dir / "data" / "grastate.dat").read_text()
        uuid, seqno = (re.search(rf"^{key}:\s*(\S+)", state, re.M).group(1) for key in ("uuid", "seqno"))
        if int(seqno) < 0:
            output = sh(
                *self._server(),
                "--wsrep-recover",
                "--wsrep-cluster-address=gcomm://",
                "--skip-networking",
                f"--socket={self.dir}/recover.sock",
                check=False,
            )
            uuid, seqno = re.search(r"Recovered position:?\s*(\S+):(-?\d+)", output).groups()
        return int(seqno), f"{uuid}:{seqno}"

    def last_view(self):
        """The Primary component that a stopped node has saved for its next start; "" after a clean leave."""
        state = self.dir / "data/gvwstate.dat"
        return state.read_text().partition("#vwbeg")[2] if state.exists() else ""

    def signal(self, number):
        if number == signal.SIGSTOP:
            freeze(self.pid())
        else:
            os.kill(self.pid(), number)

    def kill(self):
        self.signal(signal.SIGKILL)
        self.process.wait(20)
        self.process = None

    def stop(self):
        self.signal(signal.SIGTERM)
        self.process.wait(60)
        self.process = None

    def restart(self, *options):
        """The options stay for each node that starts, until the next restart."""
        self.stop()
        self.lab.server_options = options
        self.lab.repair()

    def cut(self):
        sh(*self.inside(), "ip", "link", "set", "eth0", "down")

    def heal(self):
        sh(*self.inside(), "ip", "link", "set", "eth0", "up")


class Lab:
    server_options = ()  # they override those that a node starts with
    standalone = False
    dialect, client, dump = "mariadb", "mariadb", "mariadb-dump"

    def __init__(self, binlog=False):
        """With BINLOG, every node writes a binary log, which records the cluster's commit order."""
        clean_stale()
        self.binlog = binlog
        self.tag = f"{os.getpid()}"
        self.net = os.getpid() % 250 + 1
        self.dir = pathlib.Path(tempfile.mkdtemp(prefix=f"gl-lab-{self.tag}-"))
        self.dir.chmod(0o755)
        self.memory = MEMORY / self.dir.name  # for what a host has in /run
        self.switch = f"gl{self.tag}n0"  # the namespace of the bridge
        self.nodes = [Node(self, i) for i in (1, 2, 3)]

    def _switch_ip(self, words):
        sh("nsenter", f"--net=/run/netns/{self.switch}", "ip", *words.split())

    def _make_network(self):
        leave_host_network()
        sh("ip", "netns", "add", self.switch)
        self._switch_ip("link add br0 up type bridge")
        for node in self.nodes:
            self.connect_to_bridge(node)

    def up(self):
        self._make_network()
        self.authority = Authority(self.dir / "tls")
        for node in self.nodes:
            node.dir.mkdir()
            node.binlog.mkdir()
            node.issue_certificate()
        version = re.search(r"Ver (\S+)", sh("mariadbd", "--no-defaults", "--version")).group(1)
        # specific to this version of lab.py
        self.template = BUILD / f"lab-{version}-{zlib.crc32(pathlib.Path(__file__).read_bytes()):08x}"
        if not self.template.exists():
            self._make_template(self.template)
        self._start_from_template()
        return self

    def _start_from_template(self):
        for node in self.nodes:
            shutil.copytree(self.template / node.name, node.dir / "data")
            sh("chown", "-R", "mysql:mysql", str(node.dir))
            node.start()
        self.wait_complete()
        self.wait_min_uptime()

    def _make_template(self, template):
        """Creates the template data in the build directory: three nodes that lost power at once, and one
        server that was never in a cluster. Copies of the three recover their Primary component when they
        start together (pc.recovery). That needs no state transfer, and takes a quarter of the time."""
        first = self.nodes[0]
        for node in self.nodes[1:]:
            (node.dir / "data").mkdir()
        sh("chown", "-R", "mysql:mysql", *(str(node.dir) for node in self.nodes))
        sh(
            "env",
            f"TMPDIR={first.dir}",
            "mariadb-install-db",
            "--no-defaults",
            "--user=mysql",
            f"--datadir={first.dir}/data",
            "--skip-test-db",
            "--force",
            "--auth-root-authentication-method=socket",
        )
        staging = BUILD / f"{template.name}.{self.tag}"
        shutil.copytree(first.dir / "data", staging / "alone")
        first.start(bootstrap=True, binlog=False)
        first.wait_synced()
        for node in self.nodes[1:]:
            node.start(binlog=False)
            node.wait_synced()
        self.wait_complete()
        for node in self.nodes:
            node.signal(signal.SIGSTOP)
        for node in self.nodes:
            node.kill()
            seqno, _ = node.position()
            grastate = node.dir / "data/grastate.dat"
            grastate.write_text(re.sub(r"seqno:.*", f"seqno: {seqno}", grastate.read_text()))
            (node.dir / "data/galera.cache").unlink()
            shutil.move(node.dir / "data", staging / node.name)
        with contextlib.suppress(OSError):  # another run was quicker
            staging.rename(template)
        shutil.rmtree(staging, ignore_errors=True)

    def connect_to_bridge(self, node):
        sh("ip", "netns", "add", node.ns)
        self._switch_ip(f"link add p{node.index} up master br0 type veth peer name eth0 netns {node.ns}")
        sh(*node.inside(), "ip", "addr", "add", f"{node.address}/24", "dev", "eth0")
        sh(*node.inside(), "ip", "link", "set", "eth0", "up")
        sh(*node.inside(), "ip", "link", "set", "lo", "up")

    def repair(self):
        """Brings every node back into the Primary component; used between tests."""
        for node in self.nodes:
            node.heal()
            if node.process and node.process.poll() is None:
                node.signal(signal.SIGCONT)
        alive = [n for n in self.nodes if n.process and n.process.poll() is None]
        if not alive:
            self.start_cluster()
            self.wait_min_uptime()
            return
        for node in self.nodes:
            if node not in alive:
                node.start()
        self.wait_complete()
        self.wait_min_uptime()

    def flush_grant_tables(self):
        """Writes the grant tables to their files. After a kill, MariaDB's recovery of their unwritten changes
        can leave a corrupt index, which fails every later test on this cluster."""
        for node in self.nodes:
            with contextlib.suppress(pymysql.MySQLError), node.connect() as connection:  # only a precaution
                connection.query("SET wsrep_on = OFF, lock_wait_timeout = 1")
                connection.query(f"FLUSH LOCAL TABLES {', '.join(f'mysql.{t}' for t in GRANT_TABLES)}")

    def replace_if_hung(self):
        """Starts a new cluster if a node no longer applies commits. Returns what the old nodes showed."""
        try:
            self.repair()
            for node in self.nodes:
                node.query_retry("SELECT 1 FROM mysql.procs_priv", timeout_s=15, init_command=SYNC_WAIT)
            return ""
        except (pymysql.MySQLError, TimeoutError, FileNotFoundError):  # a joining node has no pid file yet
            evidence = "\n".join(node.evidence() for node in self.nodes)
        for node in self.nodes:
            if node.process:
                node.process.kill()
                node.process.wait(20)
            shutil.rmtree(node.dir / "data")
        self._start_from_template()
        return evidence

    @contextlib.contextmanager
    def galera_timeouts(self, values):
        """Sets these Galera timeouts on all nodes. A node that restarts meanwhile returns to the lab's
        timeouts."""

        def apply(times):
            for node in self.nodes:
                node.set_provider(times)

        apply(values)
        try:
            yield
        finally:
            self.repair()
            apply(";".join(part for part in TUNED_TIMEOUTS.split(";") if "inactive_check" not in part))

    def is_complete(self):
        """All nodes are synced and see each other. A thawed node reports "synced" for a moment, although the
        others have evicted it."""
        return all(node.synced() and node.cluster_size() == len(self.nodes) for node in self.nodes)

    def wait_complete(self, timeout=90):
        end = time.monotonic() + timeout
        while not self.is_complete():
            if time.monotonic() > end:
                raise TimeoutError(
                    f"the cluster is not complete within {timeout} s: "
                    f"{[node.cluster_size() for node in self.nodes]}"
                )
            time.sleep(0.1)
        for node in self.nodes:
            node.restore_priority()

    def wait_min_uptime(self):
        """Waits until the servers are old enough. On a freshly started server, even a free lease is watched
        for one ttl (R4)."""
        for node in self.nodes:
            while node.age_s() < MIN_UPTIME_S:
                time.sleep(0.1)

    def start_cluster(self):
        """Starts the cluster after all nodes were down. Nodes that failed together recover together, unless a
        crash during DDL has erased their uuid. Otherwise the most advanced node is bootstrapped, and its uuid
        and sequence numbers continue."""
        positions = {node: node.position() for node in self.nodes}
        views = {node.last_view() for node in self.nodes}
        erased = all(NO_UUID in (node.dir / "data/grastate.dat").read_text() for node in self.nodes)
        if len(views) == 1 and views != {""} and not erased:
            for node in self.nodes:
                node.start(position=positions[node][1])
            self.wait_complete()
            return
        best = max(self.nodes, key=positions.get)
        grastate = best.dir / "data" / "grastate.dat"
        state = grastate.read_text().replace(NO_UUID, positions[best][1].partition(":")[0])
        grastate.write_text(state.replace("safe_to_bootstrap: 0", "safe_to_bootstrap: 1"))
        best.start(bootstrap=True, position=positions[best][1])
        best.wait_synced()
        for node in self.nodes:
            if node is not best:
                node.start()
                node.wait_synced()

    def down(self):
        for node in self.nodes:
            if node.process:
                try:
                    node.signal(signal.SIGKILL)
                    node.process.wait(10)
                except (OSError, ValueError, subprocess.TimeoutExpired):
                    pass
            sh("ip", "netns", "del", node.ns, check=False)
        sh("ip", "netns", "del", self.switch, check=False)
        remove_files(self.dir)


def remove_files(lab_dir):
    for directory in (MEMORY / lab_dir.name, lab_dir):
        shutil.rmtree(directory, ignore_errors=True)


def clean_stale():
    """Removes labs whose process is gone. A killed tests/run leaves only their data. A killed pytest that ran
    by itself also leaves servers and namespaces."""
    for line in sh("ip", "netns", "list", check=False).splitlines():
        name = line.split()[0] if line.split() else ""
        if name.startswith("gl") and "n" in name and name[2:].split("n")[0].isdigit():
            if not os.path.exists(f"/proc/{name[2:].split('n')[0]}"):
                # If another run cleans up at the same time, this prints an error and no pids.
                for pid in filter(str.isdigit, sh("ip", "netns", "pids", name, check=False).split()):
                    os.kill(int(pid), signal.SIGKILL)
                sh("ip", "netns", "del", name, check=False)
    for directory in pathlib.Path(tempfile.gettempdir()).glob("gl-lab-[0-9]*-*"):
        if not os.path.exists(f"/proc/{directory.name.split('-')[2]}"):
            remove_files(directory)
