"""Helpers for the bad-input tests: a valid configuration to modify, and a call of --check-config."""

import os

import pytest
from program import HOOK_DIR, run

HOOK = str(HOOK_DIR / "process")
NAME_RULE = "is not a valid name: 1 to 63 letters, digits, '.', '_' or '-', not beginning with '.' or '-'"
DURATION_RULE = 'is not a duration: write whole numbers with ms, s, m, h or d, like "20s" or "1m30s"'
PRIVATE_RULE = (
    "is not private: it must be a regular file owned by root or this user, and no other user may read or "
    "change it (chmod 600)"
)
OWNER_RULE = "must belong to root or the running user and be writable only by its owner"
NO_TEXT = "is not plain text, but UTF-16 or a binary file: save it as UTF-8"
SYNTAX = "syntax error in or before this line; check quotes and brackets"
NOBODY = 65534


def config_text(**changes):
    """Like VALID_CONFIG, with changed values. None omits an option."""
    settings = {
        "name": '"a"',
        "endpoints": '("unix:/s")',
        "user": '"u"',
        "promote": f'"{HOOK}"',
        "demote": f'"{HOOK}"',
        "fence": f'"{HOOK}"',
        "check": f'"{HOOK}"',
        "member": '"m"',
    } | changes
    return "; ".join(f"{k} = {v}" for k, v in settings.items() if v is not None) + ";\n"


def check(directory, text):
    """(exit code, stderr by line, with CONF and DIR for the paths)"""
    path = directory / "x.conf"
    path.write_text(text.replace("DIR", str(directory)))
    code, out, err = run("run", "--check-config", "--config", str(path))
    assert code == 0 or out == ""
    return code, err.replace(str(path), "CONF").replace(str(directory), "DIR").splitlines()


def set_owner(path, owner):
    """Skips the test if it cannot give a file to another user."""
    if owner is None:
        return
    if os.geteuid() != 0:
        pytest.skip("needs root")
    os.chown(path, owner, owner, follow_symlinks=False)


def write(path, mode, owner=None, text="#!/bin/sh\n"):
    path.write_text(text)
    path.chmod(mode)
    set_owner(path, owner)
    return path


def mkdir(path, mode, owner=None):
    path.mkdir()
    path.chmod(mode)
    set_owner(path, owner)
    return path
