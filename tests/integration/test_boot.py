"""Tests what a starting sidecar remembers from its previous run. These tests need no database."""

import os
import re
import subprocess
import time

from program import BINARY, BUILD, VALID_CONFIG, needs_root

DELAY_S = 1.5
STORED_S = 6.0  # seconds that were left when the state file was written


def write_state(path):
    """Writes a current state file of this boot. Returns its time."""
    boot = open("/proc/sys/kernel/random/boot_id", encoding="ascii").read().strip()
    now_ns = [
        time.clock_gettime_ns(c)
        for c in (time.CLOCK_BOOTTIME, time.CLOCK_MONOTONIC_RAW, time.CLOCK_MONOTONIC)
    ]
    text = (
        f"galera-lease state 1\nboot {boot}\nepoch_seen 7\nnonce {'ab' * 16}\nepoch 7\nremaining_ns "
        f"{int(STORED_S * 1e9)}\n"
        f"at {now_ns[0]} {now_ns[1]} {now_ns[2]}\n"
    )
    checksum = 0xCBF29CE484222325
    for byte in text.encode():
        checksum = (checksum ^ byte) * 0x100000001B3 % 2**64
    path.write_text(f"{text}sum {checksum:016x}\n")
    return now_ns[0] / 1e9


def test_delay_at_start_does_not_extend_stored_deadline(tmp_path):
    """A delay at the start must not extend the stored deadline (R1, R7). The remaining time runs out during
    the delay."""
    for directory in ("state", "run"):
        (tmp_path / directory).mkdir()
    # The sidecar reads this after the state file, and blocks until the test closes it.
    os.mkfifo(tmp_path / "run/incarnation")
    writer = os.open(tmp_path / "run/incarnation", os.O_RDWR)
    (tmp_path / "conf").write_text(
        VALID_CONFIG + f'state_dir = "{tmp_path}/state"; run_dir = "{tmp_path}/run"; cgroup = "off"; '
        f'ttl = "6s"; libexec_dir = "{BUILD}/sidecar/controller/libexec";\n'
    )
    written = write_state(tmp_path / "state/state")
    log, trace = tmp_path / "log", tmp_path / "trace"
    process = subprocess.Popen(
        [BINARY, "run", "--config", str(tmp_path / "conf"), "--trace", str(trace)],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=log.open("wb"),
    )
    try:
        end = time.monotonic() + 10
        while "event=state " not in log.read_text():
            assert time.monotonic() < end and process.poll() is None, log.read_text()
            time.sleep(0.01)
        assert "resume=maybe" in log.read_text()
        time.sleep(DELAY_S)
        resumed_at = time.clock_gettime(time.CLOCK_BOOTTIME)
        os.close(writer)
        while not (
            start_line := re.search(
                r"^start .*remaining=([\d.]+)s", trace.read_text() if trace.exists() else "", re.M
            )
        ):
            assert time.monotonic() < end + DELAY_S and process.poll() is None, log.read_text()
            time.sleep(0.01)
    finally:
        process.terminate()
        process.wait(30)
    assert 0 < float(start_line[1]) <= STORED_S - (resumed_at - written)


def previous_incarnation(directory, wrapper=()):
    """The previous incarnation, as a starting sidecar sees it."""
    trace = directory / "trace"
    trace.unlink(missing_ok=True)
    process = subprocess.Popen(
        [*wrapper, BINARY, "run", "--config", str(directory / "conf"), "--trace", str(trace)],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )
    end = time.monotonic() + 10
    try:
        while not (start_line := re.search(r"(?m)^start .*\n", trace.read_text() if trace.exists() else "")):
            assert time.monotonic() < end and process.poll() is None
            time.sleep(0.01)
    finally:
        process.terminate()
        process.wait(30)
    # A trace leaves out the zero bytes at the end.
    return [digits.ljust(32, "0") for digits in re.findall(r"incarnation=(\w+)", start_line[0])]


@needs_root
def test_incarnation_of_another_boot_is_ignored(tmp_path):
    """A persistent run_dir is part of the disk image. A clone must not take the name of the running original
    (R10)."""
    (tmp_path / "conf").write_text(
        VALID_CONFIG + f'state_dir = "{tmp_path}/state"; run_dir = "{tmp_path}/run"; cgroup = "off"; '
        f'libexec_dir = "{BUILD}/sidecar/controller/libexec";\n'
    )
    (tmp_path / "boot").write_text("01234567-89ab-cdef-0123-456789abcdef\n")
    assert previous_incarnation(tmp_path) == []
    first = (tmp_path / "run/incarnation").read_bytes()[-16:].hex()
    assert previous_incarnation(tmp_path) == [first]
    record = (tmp_path / "run/incarnation").read_bytes()[:-1] + b"\0"  # as 1 of 256 random ones ends
    (tmp_path / "run/incarnation").write_bytes(record)
    assert previous_incarnation(tmp_path) == [record[-16:].hex()]
    with_other_boot_id = [
        "unshare",
        "--mount",
        "sh",
        "-c",
        f'mount --bind {tmp_path}/boot /proc/sys/kernel/random/boot_id && exec "$@"',
        "sh",
    ]
    assert previous_incarnation(tmp_path, with_other_boot_id) == []
    (tmp_path / "run/incarnation").write_bytes(b"x" * 16)  # an older version's format, without a boot id
    assert previous_incarnation(tmp_path) == []
