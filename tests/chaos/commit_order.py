"""The database's commit order: the binary logs of all nodes, merged by Galera's sequence number.

Neither auto_increment nor a clock gives an order across nodes. A row that every transaction updates would,
but its conflicts would stop stale transactions even without the guard. In the binary log, a transaction's Xid
is its position in the cluster's total order. The Xid is the same on every node, so an absent node leaves no
gap. The binary log does not affect certification."""

import re
import subprocess

EVENT = re.compile(r"^#\d{6} .*\t(?:Xid = (\d+)|GTID )")
TABLE = re.compile(r"^### (INSERT INTO|UPDATE|DELETE FROM) `(\w+)`\.`(\w+)`")
VALUE = re.compile(r"^###   @(\d+)=('(?:[^']*)'|-?\d+)")


class CommitOrder:
    """For one lease: the position at which each epoch began, and each row of chaos.job was committed."""

    def __init__(self, lease):
        self.lease = lease
        self.commits = {}  # position -> (("epoch", n) | ("job", key), …)
        self.jobs = {}  # key -> position
        self.diverged = []
        self.read_files = set()

    def collect(self, node, running):
        """Reads this node's new binary logs. On a running node it reads only the closed logs."""
        if running:
            node.query_retry("FLUSH LOCAL BINARY LOGS")
        files = sorted(node.binlog.glob("b.[0-9]*"))
        for file in files[:-1] if running else files:
            stat = file.stat()
            file_id = (file, stat.st_ino, stat.st_size, stat.st_mtime_ns)
            if file_id not in self.read_files:
                self.read_files.add(file_id)
                self._read(file)

    def _read(self, file):
        program = subprocess.Popen(
            ["mariadb-binlog", "--no-defaults", "--base64-output=decode-rows", "-v", str(file)],
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
            errors="replace",
        )
        self.read_lines(program.stdout, file)
        program.wait()

    def read_lines(self, lines, origin):
        found, table, row, verb = [], None, {}, None

        def end_of_row():
            change = self._parse_row(verb, table, row)
            if change:
                found.append(change)
            row.clear()

        for line in lines:
            if line.startswith("### "):
                if header := TABLE.match(line):
                    end_of_row()
                    verb, table = header.group(1), f"{header.group(2)}.{header.group(3)}"
                elif value := VALUE.match(line):
                    row[int(value.group(1))] = value.group(2).strip("'")  # an update's last image wins
            elif event := EVENT.match(line):
                end_of_row()
                if event.group(1):
                    self._commit(int(event.group(1)), tuple(found), origin)
                found, table = [], None

    def _parse_row(self, verb, table, row):
        if table == "galera_lease.epoch" and verb != "DELETE FROM" and row.get(1) == self.lease:
            return ("epoch", int(row[2]))
        if table == "chaos.job" and verb == "INSERT INTO" and row.get(1) == self.lease:
            return ("job", tuple(int(row[i]) for i in (2, 3, 4, 5)))
        return None

    def _commit(self, position, changes, origin):
        known = self.commits.setdefault(position, changes)
        if known != changes:
            self.diverged.append(f"{origin}: position {position} holds {changes}, in another log {known}")
        for what, key in changes:
            if what == "job":
                self.jobs[key] = position

    def stale_rows(self):
        """Rows committed after a later epoch began (S3): (key, position, that epoch, its position)."""
        highest, epoch_position, found = 0, 0, []
        for position in sorted(self.commits):
            for what, value in self.commits[position]:
                if what == "epoch" and value > highest:
                    highest, epoch_position = value, position
                elif what == "job" and value[0] < highest:
                    found.append((value, position, highest, epoch_position))
        return found
