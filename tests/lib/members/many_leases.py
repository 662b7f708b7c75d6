"""Several leases on three hosts. Each host has their configurations in an /etc/galera-lease of its own."""

import concurrent.futures
import json
import os
import subprocess
import zlib

import pytest
from members import own_etc
from members.sidecars import BINARY, RAW_ADVICE, Group, open_to_all_users, wait_for
from members.webclient import http_request
from observers.observer import Observer

WEB_PORT = 8010


class Host:
    def __init__(self, node, directory):
        self.node, self.name, self.etc = node, f"m{node.index}", directory / f"etc{node.index}"
        self.keeper = subprocess.Popen(
            [*node.inside(), "unshare", "-m", "sh", "-c", own_etc.SCRIPT, "sh", self.etc]
            + ["sh", "-c", "echo; exec cat"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        assert self.keeper.stdout.readline()
        self.inside = ["nsenter", f"--target={self.keeper.pid}", "--mount", "--net"]
        self.web, self.authority = None, None

    def cli(self, *words, code=0):
        """Runs a verb. `code` None: any exit code will do."""
        done = subprocess.run(
            [*self.inside, BINARY, *map(str, words)],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=180,
        )
        assert code in (None, done.returncode), f"exit {done.returncode}: {done.stdout}{done.stderr}"
        assert not RAW_ADVICE.search(done.stdout + done.stderr), f"no advise(): {done}"
        return done

    def json(self, *words, code=0):
        return json.loads(self.cli(*words, "--json", code=code).stdout)

    def serve(self, *flags):
        """Starts the verb web, as its service does."""
        listen = f"--listen={self.node.address}:{WEB_PORT}"
        self.web = subprocess.Popen([*self.inside, BINARY, "web", "--foreground", listen, *flags])
        wait_for("the port", lambda: self.code("/") == 200, 10)

    def get(self, path):
        return http_request(self.node, (self.node.address, WEB_PORT), path, tls=self.authority)

    def code(self, path):
        try:
            return self.get(path).status
        except OSError:
            return 0

    def end(self):
        if self.web:
            self.web.terminate()
            assert self.web.wait(10) == 0
        self.keeper.communicate()


class Leases:
    def __init__(self, lab, directory):
        self.lab, self.dir, self.groups, self.observers = lab, directory, [], []
        self.suffix = f".{zlib.crc32(bytes(directory)) % 4096:03x}.{lab.tag}"  # unique on this machine
        self.hosts = [Host(node, directory) for node in lab.nodes]

    def add(self, name, hosts=(1, 2, 3), **options):
        """A lease that is not started yet. With command_user or controller_command, it is as `enable` would
        write it, and has no observer."""
        (self.dir / name).mkdir()
        group = Group(self.lab, self.dir / name, name + self.suffix)
        self.groups.append(group)
        is_plain = "command_user" in options or "controller_command" in options
        for index in hosts:
            member = group.add(index, **{"password_file": str(self.groups[0].dir / "password")} | options)
            member.trace = None
            if is_plain:
                member.hook, member.derived_times = {}, True
            member.write_config()
            if is_plain:
                (member.state / "process.conf").unlink()
                member.write_config = lambda: None
            (self.hosts[index - 1].etc / f"{group.lease}.conf").symlink_to(member.config)
        if not is_plain:
            self.observers.append(Observer(group))
        group.init()
        for table in ("member", "drain", "run") if len(self.groups) == 1 else ():  # those of earlier tests
            self.lab.nodes[0].query_retry(f"DELETE FROM galera_lease.{table}")
        return group

    def start(self, *groups):
        """The first member of each leads. Returns when all have seen ready standbys."""
        for group in groups:
            group.members[0].start()
        for group in groups:
            assert group.wait_leader(30) is group.members[0]
            for member in group.members[1:]:
                member.start()
        for group in groups:
            group.wait_followers()
        self.wait_standbys({group.lease: len(group.members) - 1 for group in groups})

    def rows(self, host=None):
        """The table of `list`: the cells by the name of the lease."""
        host = host or self.hosts[0]
        etc, lines = host.etc, host.cli("list", "--all", code=None).stdout.splitlines()
        return {cells[1]: cells for cells in map(str.split, lines[1 : 1 + len(os.listdir(etc))])}

    def wait_standbys(self, counts):
        def are_ready():
            rows = self.rows()
            return all(rows[lease][3] == str(count) for lease, count in counts.items() if lease in rows)

        wait_for("the standbys", are_ready, 30)

    def end(self):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(Group.end, self.groups))
        for host in self.hosts:
            host.end()
        for observer in self.observers:
            observer.stop()
        problems = [problem for observer in self.observers for problem in observer.violations()]
        for group in self.groups:
            group.kill_leftovers()
        assert problems == []


@pytest.fixture
def leases(lab, clean_lab, tmp_path):
    open_to_all_users(tmp_path)
    site = Leases(lab, tmp_path)
    yield site
    site.end()
