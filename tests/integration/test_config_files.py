"""Tests the files that a configuration names (hooks, passwords, certificates): each possible state, and its
message."""

import os

import pytest
from inputs import OWNER_RULE, NOBODY, PRIVATE_RULE, check, config_text, set_owner, mkdir, write
from program import BUILD, VALID_CONFIG, needs_root, run


def hook_group_writable(d):
    write(d / "hook", 0o775)


def hook_world_writable(d):
    write(d / "hook", 0o757)


def hook_of_another_user(d):
    write(d / "hook", 0o755, NOBODY)


def hook_not_executable(d):
    write(d / "hook", 0o644)


def hook_in_writable_directory(d):
    write(mkdir(d / "open", 0o777) / "hook", 0o755)


def hook_in_directory_of_another_user(d):
    write(mkdir(d / "open", 0o755, NOBODY) / "hook", 0o755)


def hook_below_writable_directory(d):
    write(mkdir(mkdir(d / "open", 0o775) / "safe", 0o755) / "hook", 0o755)


def hook_link_to_writable_file(d):
    write(d / "bad", 0o775)
    (d / "hook").symlink_to(d / "bad")


def hook_link_in_writable_directory(d):
    write(d / "safe", 0o755)
    (mkdir(d / "open", 0o777) / "hook").symlink_to(d / "safe")


def hook_link_through_writable_directory(d):
    write(d / "safe", 0o755)
    (mkdir(d / "open", 0o777) / "second").symlink_to(d / "safe")
    (d / "hook").symlink_to(d / "open/second")


def hook_directory_link_in_writable_directory(d):
    write(mkdir(d / "safe", 0o755) / "hook", 0o755)
    (mkdir(d / "open", 0o777) / "dir-link").symlink_to(d / "safe")


def hook_foreign_link_in_sticky_directory(d):
    write(d / "safe", 0o755)
    mkdir(d / "sticky", 0o1777)
    (d / "sticky/hook").symlink_to(d / "safe")
    set_owner(d / "sticky/hook", NOBODY)


def hook_dangling(d):
    (d / "hook").symlink_to(d / "none")


def hook_loop(d):
    (d / "hook").symlink_to(d / "hook")


def hook_fifo(d):
    os.mkfifo(d / "hook", 0o755)


def hook_empty_directory(d):
    mkdir(d / "hook", 0o755)


def hook_directory_with_writable_file(d):
    mkdir(d / "hook", 0o755)
    write(d / "hook/10-good", 0o755)
    write(d / "hook/20-bad", 0o777)


def hook_directory_with_backup_and_writable_file(d):
    make_hook_directory(d, "10-hook", "10-hook~")
    write(d / "hook/20-bad", 0o777)


def hook_directory_with_only_a_backup(d):
    make_hook_directory(d, "10-hook (copy)")


def make_hook_directory(d, *names):
    mkdir(d / "hook", 0o755)
    for name in names:
        write(d / "hook" / name, 0o755)


def hook_missing(_):
    pass


HOOKS = [
    (hook_missing, "DIR/hook", "DIR/hook: No such file or directory"),
    (hook_group_writable, "DIR/hook", f"DIR/hook {OWNER_RULE}"),
    (hook_world_writable, "DIR/hook", f"DIR/hook {OWNER_RULE}"),
    (hook_of_another_user, "DIR/hook", f"DIR/hook {OWNER_RULE}"),
    (hook_not_executable, "DIR/hook", "DIR/hook is not an executable file"),
    (hook_in_writable_directory, "DIR/open/hook", "the directory DIR/open can be written by others"),
    (hook_in_directory_of_another_user, "DIR/open/hook", "the directory DIR/open can be written by others"),
    (hook_below_writable_directory, "DIR/open/safe/hook", "the directory DIR/open can be written by others"),
    (hook_link_to_writable_file, "DIR/hook", f"DIR/hook {OWNER_RULE}"),
    (hook_link_in_writable_directory, "DIR/open/hook", "the directory DIR/open can be written by others"),
    (hook_link_through_writable_directory, "DIR/hook", "the directory DIR/open can be written by others"),
    (
        hook_directory_link_in_writable_directory,
        "DIR/open/dir-link/hook",
        "the directory DIR/open can be written by others",
    ),
    (
        hook_foreign_link_in_sticky_directory,
        "DIR/sticky/hook",
        "the link DIR/sticky/hook belongs to another user",
    ),
    (hook_dangling, "DIR/hook", "DIR/hook: No such file or directory"),
    (hook_loop, "DIR/hook", "DIR/hook: Too many levels of symbolic links"),
    (hook_fifo, "DIR/hook", "DIR/hook is not an executable file"),
    (hook_empty_directory, "DIR/hook", "the directory DIR/hook holds no hook"),
    (hook_directory_with_writable_file, "DIR/hook", f"DIR/hook/20-bad {OWNER_RULE}"),
    (hook_directory_with_backup_and_writable_file, "DIR/hook", f"DIR/hook/20-bad {OWNER_RULE}"),
    (
        hook_directory_with_only_a_backup,
        "DIR/hook",
        "DIR/hook/10-hook (copy) is named like a backup, and there is no 10-hook: "
        "rename it if it is the hook, else move it out of the directory",
    ),
]


@pytest.mark.parametrize("prepare, path, reason", HOOKS, ids=[h[0].__name__ for h in HOOKS])
def test_unsafe_hook_is_refused(directory, prepare, path, reason):
    prepare(directory)
    message = f"CONF:1: demote: hook refused: {reason}"
    assert check(directory, config_text(demote=f'\n"{path}"')) == (2, [message])
    code, out, err = run("run", "--config", str(directory / "x.conf"))
    assert (code, out, err.replace(str(directory / "x.conf"), "CONF").replace(str(directory), "DIR")) == (
        2,
        "",
        message + "\n",
    )


@needs_root  # only a sticky directory of root is safe
def test_safe_hooks_are_accepted(directory):
    write(directory / "safe", 0o750)
    (directory / "link").symlink_to("safe")
    mkdir(directory / "sticky", 0o1777)
    (directory / "sticky/link").symlink_to(directory / "link")
    write(mkdir(directory / "many", 0o755) / "10-one", 0o700)
    (directory / "many/20-two").symlink_to("../sticky/../link")
    write(directory / "many/.20-two.swp", 0o600)  # hidden files are not hooks
    (directory / "dir-link").symlink_to(directory / "many")
    for path in (
        "DIR/safe",
        "DIR/link",
        "DIR/sticky/link",
        "DIR/many",
        "DIR/dir-link",
        "DIR/dir-link/20-two",
        "DIR//many/../safe",
    ):
        assert check(directory, config_text(check=f'"{path}"')) == (0, []), path


SKIPPED_ADVICE = "so it does not run: delete it or move it out of the directory"
BACKUPS = [
    "10-hook~",
    "10-hook.bak",
    "10-hook.orig",
    "10-hook.dpkg-old",
    "10-hook.dpkg-dist",
    "10-hook.rpmsave",
    "10-hook.rpmnew",
    "#10-hook#",
    "10-hook.swp",
    "10-hook (copy)",
]


@pytest.mark.parametrize("name", BACKUPS)
def test_backup_in_hook_directory_is_reported(directory, name):
    """--check-config refuses them, by name. A sidecar still starts, because they do not run
    (unit/hook/backup.c)."""
    make_hook_directory(directory, "10-hook", name, "20-other")
    message = f"CONF:1: demote: DIR/hook/{name} is named like a backup of 10-hook, {SKIPPED_ADVICE}"
    assert check(directory, config_text(demote='"DIR/hook"')) == (2, [message])
    check(directory, config_text(demote='"DIR/hook"', libexec_dir='"/nowhere"'))
    code, _, err = run("run", "--config", str(directory / "x.conf"))
    # The start got past the hooks, and failed at libexec_dir.
    assert code == 2 and f"/{name} is named like a backup" in err and "event=libexec" in err


@pytest.mark.parametrize("option", ["state_dir", "run_dir"])
def test_failed_read_gives_no_all_clear(directory, option):
    (directory / "loop").symlink_to("loop")
    code, lines = check(directory, config_text(**{option: '"DIR/loop"'}))
    assert code == 1 and "cannot read DIR/loop" in lines[0], lines
    assert "it is unknown whether the configuration has mistakes" in lines[-1]
    code, _, err = run("run", "--check-config", "--json", "--config", str(directory / "x.conf"))
    assert code == 1 and "it is unknown" in err


def password_missing(d):
    pass


def password_group_readable(d):
    write(d / "password", 0o640, text="secret\n")


def password_world_readable(d):
    write(d / "password", 0o604, text="secret\n")


def password_of_another_user(d):
    write(d / "password", 0o600, NOBODY, text="secret\n")


def password_link_to_readable_file(d):
    write(d / "open", 0o644, text="secret\n")
    (d / "password").symlink_to("open")


def password_directory(d):
    (d / "password").mkdir(mode=0o700)


def password_fifo(d):
    os.mkfifo(d / "password", 0o600)


def password_empty(d):
    write(d / "password", 0o600, text="")


def password_too_long(d):
    write(d / "password", 0o600, text="x" * 256 + "\n")


def password_with_tab(d):
    write(d / "password", 0o600, text="a\tb\n")


UNUSABLE = "contains no usable password: one line of at most 255 printable characters"
PASSWORDS = [
    (password_missing, "cannot be read: does it exist, and may this user read it?"),
    (password_group_readable, PRIVATE_RULE),
    (password_world_readable, PRIVATE_RULE),
    (password_of_another_user, PRIVATE_RULE),
    (password_link_to_readable_file, PRIVATE_RULE),
    (password_directory, PRIVATE_RULE),
    (password_fifo, PRIVATE_RULE),
    (password_empty, UNUSABLE),
    (password_too_long, UNUSABLE),
    (password_with_tab, UNUSABLE),
]


@pytest.mark.parametrize("prepare, reason", PASSWORDS, ids=[p[0].__name__ for p in PASSWORDS])
def test_unusable_password_file_is_refused(directory, prepare, reason):
    prepare(directory)
    text = VALID_CONFIG + 'password_file = "DIR/password";\n'
    assert check(directory, text) == (2, [f"CONF:2: password_file: DIR/password {reason}"])
    # The verbs that use the sidecar's login report the same error. run reports it before it starts.
    for verb in ("list", "init"):
        code, out, err = run(verb, "--config", str(directory / "x.conf"))
        assert (code, out) == (2, "")
        assert err == f"{directory}/x.conf: password_file: {directory}/password {reason}\n"
    code, out, err = run("run", "--config", str(directory / "x.conf"))
    assert (code, out, err) == (
        2,
        "",
        f"{directory}/x.conf:2: password_file: {directory}/password {reason}\n",
    )


@pytest.mark.parametrize("prepare, reason", PASSWORDS, ids=[p[0].__name__ for p in PASSWORDS])
def test_unusable_webhook_secret_is_refused(directory, prepare, reason):
    prepare(directory)
    text = VALID_CONFIG + 'webhooks = (\n{ url = "http://h";\nsecret_file = "DIR/password"; });\n'
    assert check(directory, text) == (2, [f"CONF:4: webhooks: secret_file: DIR/password {reason}"])


def test_hook_that_rejects_its_configuration_in_silence_is_an_error(tmp_path):
    write(tmp_path / "hook", 0o755, text="#!/bin/sh\n# galera-lease: check-config\nexit 1\n")
    text = config_text(promote='"DIR/hook"', libexec_dir=f'"{BUILD}/sidecar/controller/libexec"')
    code, lines = check(tmp_path, text)
    assert code != 0 and any("DIR/hook has rejected" in line for line in lines), lines
