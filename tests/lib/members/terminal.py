"""Runs a command on a terminal."""

import contextlib
import fcntl
import os
import pty
import struct
import subprocess
import termios


def run_on_terminal(*command, columns=80, typed="", **environment):
    """Returns the exit code, and all output to the terminal. There are no colours unless NO_COLOR is ""."""
    reader, terminal = pty.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("4H", 24, columns, 0, 0))
    env = {**os.environ, "TERM": "xterm", "NO_COLOR": "1", **environment}
    process = subprocess.Popen(
        list(map(str, command)), stdin=terminal, stdout=terminal, stderr=terminal, env=env
    )
    os.close(terminal)
    os.write(reader, typed.encode())
    output = b""
    with contextlib.suppress(OSError):  # the last process that had the terminal open has ended
        while chunk := os.read(reader, 4096):
            output += chunk
    os.close(reader)
    return process.wait(), output.decode().replace("\r\n", "\n")


def too_wide(text, columns=80):
    """The lines that could have been broken. A long path stays whole, with its flag."""
    lines = [line.rstrip("\\") for line in text.splitlines() if len(line) > columns]
    return [line for line in lines if len(line.split()) > 2 or "/" not in line]


def unwrapped(text):
    return " ".join(text.replace("\\\n", " ").split())
