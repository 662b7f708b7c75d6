"""Problems that stop a sidecar from starting, or its guardian from running. Each is reported once, with the
path and a hint."""

import os
import re
import shutil
import subprocess
import time

import pytest
from program import BINARY, BUILD, VALID_CONFIG, needs_root, run

GUARDIAN, LAUNCHER = "galera-lease-guardian", "galera-lease-launch"


@pytest.fixture
def sidecar_files(tmp_path):
    """(configuration, libexec_dir with both helpers). No database is needed."""
    libexec = tmp_path / "libexec"
    libexec.mkdir()
    for name in (GUARDIAN, LAUNCHER):
        shutil.copy(BUILD / "sidecar/controller/libexec" / name, libexec)
    shutil.copy(BUILD / "sidecar/controller/libexec/galera-lease-process", libexec)
    config = tmp_path / "x.conf"
    config.write_text(
        VALID_CONFIG
        + f'state_dir = "{tmp_path}/state"; run_dir = "{tmp_path}/run"; cgroup = "off"; libexec_dir = '
        f'"{libexec}";\n'
    )
    return config, libexec


@pytest.fixture
def small_run_dir(sidecar_files):
    """Its run_dir, on a file system of 256 KiB."""
    directory = sidecar_files[0].parent / "run"
    directory.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=256k,mode=755", "tmpfs", str(directory)], check=True)
    yield directory
    # lazy: a failed test may leave a process in it
    subprocess.run(["umount", "--lazy", str(directory)], check=True)


def start_errors(config):
    """The log, without times, of a sidecar that refuses to start because of a configuration error."""
    done = subprocess.run(
        [BINARY, "run", "--config", str(config)],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=20,
    )
    assert done.returncode == 2, done.stderr
    return [re.sub(r"^ts=\S+ ", "", line) for line in done.stderr.splitlines() if "level=error" in line]


def missing_program_line(path, error):
    return (
        f'level=error event=libexec lease=a path={path} error="{error}" '
        'msg="The sidecar cannot start without this program" hint="Install it again, or fix libexec_dir"'
    )


@pytest.mark.parametrize("name", [GUARDIAN, LAUNCHER])
def test_missing_helper_prevents_the_start(sidecar_files, name):
    config, libexec = sidecar_files
    (libexec / name).unlink()
    assert start_errors(config) == [missing_program_line(libexec / name, "No such file or directory")]
    assert not (libexec.parent / "state").exists()


def test_wrong_libexec_dir_prevents_the_start(sidecar_files):
    config, libexec = sidecar_files
    libexec.rename(libexec.parent / "elsewhere")
    assert start_errors(config) == [
        missing_program_line(libexec / name, "No such file or directory") for name in (GUARDIAN, LAUNCHER)
    ]


def test_non_executable_helper_prevents_the_start(sidecar_files):
    config, libexec = sidecar_files
    (libexec / GUARDIAN).chmod(0o644)
    assert start_errors(config) == [missing_program_line(libexec / GUARDIAN, "Permission denied")]


@pytest.mark.parametrize(
    "text, expected",
    [
        ("#!/bin/sh\nexit 7\n", 'status="exit 7" msg="The guardian ended'),
        ("#!/bin/sh\nkill -9 $$\n", 'status="signal 9" msg="The guardian ended'),
        ("#!/nonexistent\n", 'error="No such file or directory" msg="Cannot start the guardian'),
    ],
)
def test_crashing_guardian_does_not_flood_the_log(sidecar_files, text, expected):
    """It is started ten times a second, and the log stays readable."""
    config, libexec = sidecar_files
    (libexec / GUARDIAN).write_text(text)
    process = subprocess.Popen(
        [BINARY, "run", "--config", str(config)], stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
    )
    time.sleep(2)
    process.kill()
    lines = [line for line in process.communicate()[1].splitlines() if "event=guardian" in line]
    assert len(lines) == 1 and expected in lines[0], lines


def test_pollers_start_once_there_are_threads(sidecar_files, tmp_path):
    """The one thread that it gets saves the state."""
    config, log, limit, checked = sidecar_files[0], *(tmp_path / name for name in ("log", "limit", "checked"))
    precheck = tmp_path / "precheck"
    precheck.write_text(f"#!/bin/sh\ntouch {checked}\n")
    precheck.chmod(0o755)
    options = f'precheck = "{precheck}"; health_url = "http://127.0.0.1:1/"; files = ("{precheck}");\n'
    config.write_text(config.read_text() + options)
    limit.touch()
    environment = {"LD_PRELOAD": str(BUILD / "tests/lib/libone_thread.so"), "ONE_THREAD": str(limit)}
    pollers = ["files", "health", "package", "precheck", "start"]

    def logged(level):
        return sorted(re.findall(rf"level={level} event=watch .*?what=(\w+)", log.read_text()))

    def wait_until(condition):
        deadline = time.monotonic() + 20
        while not condition():
            assert time.monotonic() < deadline, log.read_text()
            time.sleep(0.02)

    with log.open("w") as stderr:
        process = subprocess.Popen(
            [BINARY, "run", "--config", config],
            stdin=subprocess.DEVNULL,
            stderr=stderr,
            env=os.environ | environment,
        )
    try:
        wait_until(lambda: logged("error") == pollers)
        time.sleep(1.5)  # a retry fails
        assert not checked.exists()
        limit.unlink()
        wait_until(lambda: checked.exists() and "event=files" in log.read_text())
        wait_until(lambda: logged("info") == pollers)
    finally:
        process.terminate()
        process.wait(20)
    assert logged("error") == pollers


@needs_root
def test_state_dir_is_full_only_if_no_state_fits(sidecar_files, small_run_dir):
    """The sidecar tries a write, too. A few free blocks are enough for it."""
    config, directory = sidecar_files[0], small_run_dir / "state"
    config.write_text(config.read_text().replace(str(config.parent / "state"), str(directory)))
    directory.mkdir()
    for free_kb in 16, 0:
        with open(directory / "filler", "ab") as filler:
            filler.write(bytes(shutil.disk_usage(directory).free - free_kb * 1024))
        checked = run("check", "--json", "--config", str(config))[1]
        assert ("state_dir is full" in checked) == (free_kb == 0), checked
    assert os.listdir(directory) == ["filler"]


@needs_root
def test_full_run_dir_is_not_reported_as_a_hang(sidecar_files, small_run_dir):
    """Another program can fill run_dir. Log, status and check report that, and do not advise restarting a
    sidecar that may be the leader."""
    config, directory = sidecar_files[0], small_run_dir
    config.write_text(config.read_text() + 'ttl = "6s";\n')
    process = subprocess.Popen(
        [BINARY, "run", "--config", str(config)], stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
    )
    try:
        while not (directory / "status.json").exists():
            time.sleep(0.01)
        with open(directory / "filler", "wb", buffering=0) as log, pytest.raises(OSError):
            while True:
                log.write(b"x" * 4096)
        time.sleep(5)
        code, _, output = run("status", "--config", str(config))
        assert code == 1 and f"run_dir {directory} is full" in output and "hangs" not in output, output
        checked = run("check", "--json", "--config", str(config))[1]
        assert (
            "run_dir is full" in checked
            and "free some space there" in checked
            and "restart it" not in checked
        ), checked
        (directory / "filler").write_bytes(b"")
        time.sleep(2)
        assert run("status", "--config", str(config))[0] == 0
    finally:
        process.terminate()
        lines = [line for line in process.communicate(timeout=20)[1].splitlines() if "event=status " in line]
    assert len(lines) == 1 and "level=warning" in lines[0] and f"path={directory}/status.json" in lines[0], (
        lines
    )
    assert (
        "No space left" in lines[0]
        and "The lease is not affected" in lines[0]
        and "Free some space in run_dir" in lines[0]
    ), lines


@needs_root
def test_full_run_dir_does_not_prevent_the_start(sidecar_files, small_run_dir):
    """The sidecar warns, and still starts."""
    with open(small_run_dir / "filler", "wb", buffering=0) as log, pytest.raises(OSError):
        while True:
            log.write(b"x" * 4096)
    process = subprocess.Popen(
        [BINARY, "run", "--config", str(sidecar_files[0])],
        stdin=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        text=True,
    )
    time.sleep(2)
    assert process.poll() is None, process.communicate()[1]
    process.terminate()
    output = process.communicate(timeout=20)[1]
    assert (
        f'path={small_run_dir}/owner error="No space left on device"' in output and "event=end" in output
    ), output


def test_unwritten_history_is_counted_at_exit(sidecar_files):
    """The sidecar exits without waiting for the unreachable database."""
    process = subprocess.Popen(
        [BINARY, "run", "--config", str(sidecar_files[0])],
        stdin=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        text=True,
    )
    for line in process.stderr:
        if "event=stopped " in line:
            break
    time.sleep(0.5)
    started = time.monotonic()
    process.terminate()
    lines = [line for line in process.communicate(timeout=20)[1].splitlines() if "event=history " in line]
    assert time.monotonic() - started < 1.5
    assert len(lines) == 1 and re.search(
        'level=warning event=history lease=a dropped=[1-9][0-9]* msg="The sidecar ends before ', lines[0]
    ), lines


def test_trace_overwrites_no_other_file(sidecar_files):
    """A trace also uses FILE.1, so that file is checked too before anything is written."""
    config, directory = sidecar_files[0], sidecar_files[0].parent
    (directory / "trace.1").write_text("unrelated\n")
    done = run("run", "--config", str(config), "--trace", str(directory / "trace"))
    assert done[0] == 2 and "with .1 after this name there is no trace" in done[2], done
    assert (directory / "trace.1").read_text() == "unrelated\n" and not (directory / "trace").exists()


@needs_root
def test_full_trace_disk_does_not_prevent_the_start(sidecar_files):
    """A wrong path is an error, and the sidecar does not start. A full disk does not prevent the start."""
    config, directory = sidecar_files[0], sidecar_files[0].parent / "full"
    assert run("run", "--config", str(config), "--trace", str(directory / "trace"))[0] == 2
    directory.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "nr_inodes=1", "tmpfs", str(directory)], check=True)
    try:
        process = subprocess.Popen(
            [BINARY, "run", "--config", str(config), "--trace", str(directory / "trace")],
            stdin=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            text=True,
        )
        output = []
        for line in process.stderr:
            output.append(line)
            if "to=follower" in line:
                process.terminate()
        assert process.wait(20) == 0, output
    finally:
        subprocess.run(["umount", str(directory)], check=True)
    (trace,) = [line for line in output if "event=trace " in line]
    assert (
        'error="No space left on device" msg="Cannot write the trace. The lease is not affected"' in trace
    ), trace


def test_exit_runs_no_exit_handlers(sidecar_files):
    """A hanging thread is left running, so exit handlers must not free what it uses."""
    environment = os.environ | {"LD_PRELOAD": str(BUILD / "tests/lib/libexit_probe.so")}
    done = subprocess.run([BINARY, "version"], capture_output=True, text=True, env=environment, timeout=20)
    assert "exit handlers run" in done.stderr  # the control: a verb does run exit handlers
    process = subprocess.Popen(
        [BINARY, "run", "--config", str(sidecar_files[0])],
        stdin=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        text=True,
        env=environment,
    )
    output = ""
    for line in process.stderr:
        output += line
        if "to=follower" in line:
            process.terminate()
    assert process.wait(20) == 0 and "event=end " in output and "exit handlers run" not in output, output
