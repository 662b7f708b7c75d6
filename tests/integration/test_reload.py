"""SIGHUP: which changed options a running sidecar applies, which it refuses, and what it reports."""

import json
import os
import re
import signal
import subprocess
import time

import pytest
from program import BINARY, BUILD, VALID_CONFIG, run

RELOADABLE = {
    "address": '"there"',
    "check_failures": "4",
    "restarts": "1",
    "restart_window": '"90s"',
    "start_timeout": '"8m"',
    "stop_timeout": '"90s"',
    "priority": "7",
    "stall_timeout": '"20m"',
    "notify_budget": '"3s"',
    "controller_version": '"2.0"',
    "controller_port": "9501",
    "history_days": "30",
    "log_level": '"debug"',
}


class Sidecar:
    """A running sidecar. It needs no database."""

    def __init__(self, directory):
        self.directory = directory
        self.path = directory / "x.conf"
        self.base_config = VALID_CONFIG + (
            f'state_dir = "{directory}/state"; run_dir = "{directory}/run"; cgroup = "off"; '
            f'libexec_dir = "{BUILD}/sidecar/controller/libexec";\n'
        )
        self.write("")
        self.log = directory / "log"
        self.process = subprocess.Popen(
            [BINARY, "run", "--config", str(self.path)],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=self.log.open("wb"),
        )

    def write(self, text):
        self.path.write_text(self.base_config + text)

    def status(self):
        try:
            return json.loads((self.directory / "run/status.json").read_text())
        except OSError:
            return {}

    def wait(self, condition):
        end = time.monotonic() + 10
        while not condition():
            assert time.monotonic() < end and self.process.poll() is None, self.log.read_text()
            time.sleep(0.01)

    def reload(self, text):
        """Reloads with this text. Returns the log lines, without times and constant texts."""
        self.write(text)
        offset = self.log.stat().st_size
        self.process.send_signal(signal.SIGHUP)
        self.wait(lambda: re.search(r"event=reload .*(taken|mistakes)=", self.log.read_text()[offset:]))
        return [
            re.sub("^ts=\\S+ | lease=a| msg=.*", "", line).replace(str(self.path), "FILE")
            for line in self.log.read_text()[offset:].splitlines()
            if "event=reload" in line
        ]


@pytest.fixture
def sidecar(tmp_path):
    sidecar = Sidecar(tmp_path)
    sidecar.wait(lambda: sidecar.status().get("role") == "follower")
    yield sidecar
    sidecar.process.terminate()
    assert sidecar.process.wait(10) == 0


def status_lines(sidecar):
    return run("status", "--config", str(sidecar.path))[1].splitlines()


def test_reloadable_options_are_applied(sidecar):
    assert "reloaded:" not in "\n".join(status_lines(sidecar))
    lines = sidecar.reload("".join(f"{name} = {value};\n" for name, value in RELOADABLE.items()))
    assert sorted(lines[:-1]) == sorted(
        f"level=info event=reload option={name} from={before} "
        f"to={RELOADABLE[name].strip(chr(34)) if name in times else RELOADABLE[name]}"
        for times in [("restart_window", "start_timeout", "stop_timeout", "stall_timeout", "notify_budget")]
        for name, before in {
            "address": '""',
            "check_failures": 3,
            "restarts": 3,
            "restart_window": "10m",
            "start_timeout": "5m",
            "stop_timeout": "1m",
            "priority": 100,
            "notify_budget": "10s",
            "stall_timeout": "1h",
            "controller_version": '""',
            "controller_port": 0,
            "history_days": 90,
            "log_level": '"info"',
        }.items()
    )
    assert lines[-1] == "level=info event=reload file=FILE taken=13 waiting=0"
    sidecar.wait(lambda: sidecar.status()["reload"]["at"] > 0)
    assert any(line.startswith("reloaded:   20") for line in status_lines(sidecar))
    # The same values change nothing. The debug line shows that the new log level applies.
    assert sidecar.reload("".join(f"{name} = {value};\n" for name, value in RELOADABLE.items())) == [
        "level=info event=reload file=FILE taken=0 waiting=0"
    ]
    # A removed option returns to its default.
    assert sidecar.reload("")[-1] == "level=info event=reload file=FILE taken=13 waiting=0"


def test_priority_reaches_the_core(sidecar):
    sidecar.reload("priority = 0;\n")
    sidecar.wait(lambda: sidecar.status()["why_not_leader"] == "Its priority is 0: it never leads.")
    sidecar.reload("")
    sidecar.wait(lambda: "priority" not in sidecar.status()["why_not_leader"])


def test_invalid_file_changes_nothing(sidecar):
    lines = sidecar.reload('priority = 7;\nttl = "20";\nnonsense = 1;\nhistory_days = 0;\n')
    assert lines == [
        'level=error event=reload mistake="FILE:4: ttl: \\"20\\" is not a duration: write \\"20s\\" or '
        '\\"20m\\""',
        'level=error event=reload mistake="FILE:5: nonsense: there is no such option"',
        'level=error event=reload mistake="FILE:6: history_days: 0 is not between 1 and 36500"',
        "level=error event=reload file=FILE mistakes=3",
    ]
    sidecar.wait(lambda: sidecar.status()["reload"]["mistake"].startswith(f"{sidecar.path}:4: ttl: "))
    sidecar.write("")
    assert any("REFUSED, nothing changed: " in line for line in status_lines(sidecar))
    sidecar.base_config, config_text = "name = ", sidecar.base_config
    assert sidecar.reload("")[0].startswith('level=error event=reload mistake="FILE:1: syntax error ')
    sidecar.base_config = config_text
    # If the priority had been applied, this reload would change it back.
    assert sidecar.reload("") == ["level=info event=reload file=FILE taken=0 waiting=0"]
    sidecar.wait(lambda: sidecar.status()["reload"]["mistake"] == "")


def test_new_backup_beside_a_hook_is_reported(sidecar):
    """The directory was valid when the sidecar started, and a hook was edited later."""
    hooks = sidecar.directory / "hooks"
    hooks.mkdir()
    for name in ("10-hook", "10-hook~"):
        (hooks / name).write_text("#!/bin/sh\n")
        (hooks / name).chmod(0o755)
    assert sidecar.reload(f'priority = 7;\nnotify = "{hooks}";\n') == [
        f'level=warning event=reload mistake="FILE:4: notify: {hooks}/10-hook~ is named like a backup of '
        "10-hook, "
        'so it does not run: delete it or move it out of the directory"',
        "level=warning event=reload option=notify file=FILE line=4",
        "level=info event=reload option=priority from=100 to=7",
        "level=info event=reload file=FILE taken=1 waiting=1",
    ]


def test_other_options_wait_for_a_restart(sidecar):
    lines = sidecar.reload('priority = 7;\nttl = "30s";\nprecheck = "";\nstandalone = true;\n')
    assert lines == [
        "level=warning event=reload option=standalone file=FILE line=6",
        "level=warning event=reload option=ttl file=FILE line=4",
        "level=info event=reload option=priority from=100 to=7",
        "level=info event=reload file=FILE taken=1 waiting=2",
    ]
    assert 'hint="Restart the sidecar to apply it"' in sidecar.log.read_text()
    sidecar.wait(lambda: sidecar.status()["reload"]["waits_for_restart"] == ["standalone", "ttl"])
    assert "waits for:  a restart, to change standalone, ttl" in status_lines(sidecar)
    sidecar.reload("")
    sidecar.wait(lambda: sidecar.status()["reload"]["waits_for_restart"] == [])


def test_sighup_during_slow_reload_reloads_again(sidecar):
    """Only one reload runs at a time. A SIGHUP during a reload causes another one, because the file may have
    changed meanwhile."""
    slow = sidecar.directory / "slow"
    os.mkfifo(slow)
    writer = os.open(slow, os.O_RDWR)
    sidecar.write(f'priority = 7;\n@include "{slow}"\n')
    sidecar.process.send_signal(signal.SIGHUP)
    time.sleep(0.3)  # the reader waits for the writer
    sidecar.write("priority = 8;\n")
    sidecar.process.send_signal(signal.SIGHUP)
    time.sleep(0.1)
    os.close(writer)
    sidecar.wait(lambda: "from=100 to=7 " in sidecar.log.read_text())
    sidecar.wait(lambda: "from=7 to=8 " in sidecar.log.read_text())


def test_sighup_before_the_lock_is_kept(tmp_path):
    """While it waits for another sidecar's lock, SIGHUP is kept."""
    first = Sidecar(tmp_path)
    first.wait(lambda: first.status().get("role") == "follower")
    second = Sidecar(tmp_path)
    second.wait(lambda: "event=lock" in second.log.read_text())
    second.process.send_signal(signal.SIGHUP)
    time.sleep(0.2)
    first.process.terminate()
    first.process.wait(10)
    second.wait(lambda: "event=reload" in second.log.read_text())
    second.process.terminate()
    assert second.process.wait(10) == 0
