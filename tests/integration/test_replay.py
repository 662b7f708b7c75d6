"""run --trace and replay, from the command line. The core also takes steps without a database."""

import json
import os
import re
import signal
import subprocess
import time

import pytest
from program import BINARY, BUILD, VALID_CONFIG, run


class Sidecar:
    def __init__(self, directory):
        for name in ("state", "run"):
            (directory / name).mkdir()
        (directory / "state/process.conf").write_text('COMMAND="sleep 1000"\n')
        self.config = directory / "config"
        self.config.write_text(
            VALID_CONFIG + f'state_dir = "{directory}/state"; run_dir = "{directory}/run"; libexec_dir = '
            f'"{BUILD}/sidecar/controller/libexec"; '
            'cgroup = "off"; ttl = "6s";\n'
        )
        self.trace = directory / "trace"
        self.log = directory / "log"

    def start(self):
        self.process = subprocess.Popen(
            [str(BINARY), "run", "--config", str(self.config), "--trace", str(self.trace)],
            stdin=subprocess.DEVNULL,
            stderr=open(self.log, "ab"),
        )
        before = self.trace.read_text().count(" role=follower") if self.trace.exists() else 0
        end = time.monotonic() + 10
        while not self.trace.exists() or self.trace.read_text().count(" role=follower") <= before:
            assert time.monotonic() < end and self.process.poll() is None, self.log.read_text()
            time.sleep(0.02)
        return self

    def stop(self, number=signal.SIGTERM):
        self.process.send_signal(number)
        return self.process.wait(10)


@pytest.fixture
def recording(tmp_path):
    """The trace of a sidecar that found its controller stopped, and no database."""
    sidecar = Sidecar(tmp_path).start()
    try:
        assert sidecar.stop() == 0
        yield sidecar
    finally:
        if sidecar.process.poll() is None:
            sidecar.stop(signal.SIGKILL)


def edit_trace(sidecar, old, new):
    """Replaces the first occurrence, and returns its line number."""
    text = sidecar.trace.read_text()
    assert old in text
    sidecar.trace.write_text(text.replace(old, new, 1))
    return text[: text.index(old)].count("\n") + 1


def test_unchanged_trace_replays(recording):
    path = recording.trace
    code, out, err = run("replay", str(path))
    assert (code, err) == (0, "") and re.fullmatch(
        rf"{path}: \d+ steps, 1 segment, 0 gaps: all as recorded\n", out
    )
    result = json.loads(run("replay", "--json", str(path))[1])
    assert result["result"] == "as-recorded" and result["runs"] == 1 and result["runs_cut_short"] == 0
    assert {"from": "boot", "to": "follower", "count": 1} in result["edges"] and result["reasons"] == {
        "start": 1
    }
    assert os.stat(path).st_mode & 0o777 == 0o600


def test_trace_continues_after_a_kill(recording):
    assert recording.start().stop(signal.SIGKILL) == -signal.SIGKILL
    with open(recording.trace, "a") as f:
        f.write("tick at=1.5s ent")  # a write that the kill interrupted
    code, out, err = run("replay", str(recording.trace))
    line = recording.trace.read_text().count("\n") + 1
    assert (code, out) == (2, "")
    assert re.fullmatch(
        rf"{recording.trace}:{line}: the trace is cut off in this line; the \d+ steps before it: all as "
        r"recorded\n",
        err,
    )
    recording.start().stop()
    code, out, err = run("replay", str(recording.trace))
    assert (
        code == 0
        and "3 segments, 0 gaps: all as recorded\n  1 run did not finish: killed, or still running\n" in out
    ), out + err


def test_changed_command_is_reported(recording):
    line = edit_trace(recording, "  READ op=1\n", "  READ op=7 causal\n")
    assert run("replay", str(recording.trace)) == (
        1,
        "",
        f"{recording.trace}:{line}: the core answers differently (step 1)\n  recorded: READ op=7 causal\n  "
        "now:      READ op=1\n",
    )


def test_damaged_trace_is_reported_with_its_line(recording):
    line = edit_trace(recording, " answer=", " answer\x1b=")
    code, out, err = run("replay", str(recording.trace))
    assert (code, out) == (2, "") and err.startswith(f"{recording.trace}:{line}: column "), err
    assert "\x1b" not in err


def test_trace_of_another_build_is_refused(recording):
    edit_trace(recording, " core=", " core=00")
    text = recording.trace.read_text()
    recording.trace.write_text(re.sub(r"( core=00[0-9a-f]{30})[0-9a-f]{2}", r"\1", text))
    code, out, err = run("replay", str(recording.trace))
    assert (code, out) == (2, "")
    assert re.fullmatch(
        rf"{recording.trace}: recorded by galera-lease \S+ with another core; this is \S+ \(core "
        rf"[0-9a-f]{{32}}\): "
        "replay it with the program that recorded it\n",
        err,
    ), err


def test_trace_converts_to_a_scenario(recording):
    code, out, err = run("replay", "--scenario", str(recording.trace))
    assert (code, err) == (0, "")
    path = recording.trace.with_suffix(".txt")
    path.write_text(out)
    played = subprocess.run(
        [str(BUILD / "tests/scenario/scenario"), "--rewrite", str(path)], capture_output=True, text=True
    )
    assert played.returncode == 0, played.stderr
    assert "NOTE note=role from=boot role=follower reason=start" in path.read_text()
    assert "\n  EXIT\n" in path.read_text()


def test_other_file_is_not_overwritten(recording):
    recording.trace.write_text("important\n")
    process = subprocess.run(
        [str(BINARY), "run", "--config", str(recording.config), "--trace", str(recording.trace)],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=10,
    )
    assert (
        process.returncode == 2
        and "this is no trace, or not a file of this user: give another name" in process.stderr
    )
    assert recording.trace.read_text() == "important\n"
