"""The filters of the role: they choose the first host, and edit a configuration."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

BEGIN, END, REPLACED = "# BEGIN settings of Ansible\n", "# END settings of Ansible\n", "# before Ansible: "
# The very first start needs these settings.
FLAGS = {
    "floating_ip": "--floating-ip",
    "neighbours": "--neighbour",
    "track_unit": "--track-unit",
    "extra_hooks": "--extra-hooks",
    "run_as": "--run-as",
}
# enable takes these only with a start script.
SCRIPT_FLAGS = {
    "promote_command": "--promote",
    "demote_command": "--demote",
    "pid_file": "--pid-file",
    "check_command": "--check",
    "fence_command": "--fence",
    "controller_untracked": "--untracked",
    "controller_accept_risk": "--accept-risk",
}
TOKEN = re.compile(r""""(?:\\.|[^"\\])*"|(?:#|//)[^\n]*|/\*.*?\*/|[\w.+-]+|\S""", re.S)


def choose_first(hosts: Sequence[Mapping[str, Any]], named: str) -> Mapping[str, Any]:
    """The leader goes first. Without a lease it is the host whose controller runs."""
    if configured := [host for host in hosts if host["configured"]]:
        return max(configured, key=lambda host: (host["leads"], host["active"], host["name"] == named))
    active = [host["name"] for host in hosts if host["active"]]
    if active and named and named not in active:
        raise ValueError(f"the controller runs on {active[0]}: stop it, or make that galera_lease_first_host")
    if not named and len(active) != 1 and len(hosts) > 1:
        raise ValueError(f"the controller runs on {len(active)} hosts: set galera_lease_first_host")
    return max(hosts, key=lambda host: (host["name"] == named, host["active"]))


def find_settings(text: str) -> Iterator[list[re.Match[str]]]:
    """Yields the tokens of each setting at the top level."""
    tokens = [token for token in TOKEN.finditer(text) if not token[0].startswith(("#", "//", "/*"))]
    starts, depth = [], 0
    for index, token in enumerate(tokens):
        depth += (token[0] in "([{") - (token[0] in ")]}")
        if depth == 0 and token[0] in "=:@":
            starts.append(index - (token[0] != "@"))
    for start, end in zip(starts, [*starts[1:], len(tokens)]):
        yield tokens[start:end]


def list_files(text: str, lease: str) -> list[str]:
    """What another host needs. The configuration is last, so that a host that has it has all."""
    paths = {"sync_key_file": f"/etc/galera-lease/{lease}.key"}
    for name, _, value, *_ in find_settings(text):
        if name[0] in ("password_file", "tls_ca", "sync_key_file"):
            paths[name[0]] = value[0].strip('"')
    return [*paths.values(), f"/etc/galera-lease/{lease}.conf"]


def format_value(value: Any) -> str:
    if isinstance(value, int):
        return str(value).lower()
    if isinstance(value, Mapping):
        return "{ " + "".join(f"{name} = {format_value(one)}; " for name, one in value.items()) + "}"
    if isinstance(value, list):
        return "(" + ", ".join(map(format_value, value)) + ")"
    if value is None:
        raise ValueError("an entry of galera_lease_settings has no value")
    return '"' + re.sub(r'["\\]', r"\\\g<0>", str(value)) + '"'


def comment_out(text: str, names: Mapping[str, Any]) -> str:
    """Other settings that share a line with one of NAMES get a line of their own."""
    for tokens in reversed(list(find_settings(text))):
        if tokens[0][0] in names:
            start, end = tokens[0].start(), tokens[-1].end()
            ends_line = re.match(r"[ \t\r]*(#|//|\n|$)", text[end:])
            comment = REPLACED + text[start:end].replace("\n", "\n" + REPLACED)
            text = text[:start] + comment + ("" if ends_line else "\n") + text[end:]
    return text


def choose_flags(settings: Mapping[str, Any]) -> Mapping[str, str]:
    return {**FLAGS, **SCRIPT_FLAGS} if settings.get("promote_command") else FLAGS


def make_flags(settings: Mapping[str, Any]) -> list[str]:
    given = {flag: settings.get(name) or [] for name, flag in choose_flags(settings).items()}
    return [
        flag if one is True else f"{flag}={one}"
        for flag, value in given.items()
        for one in ([value] if isinstance(value, (str, int)) else value)
    ]


def apply_settings(text: str, settings: Mapping[str, Any], is_new: bool = False) -> str:
    """Puts SETTINGS into a block. The file's own values for them are comments for as long as that lasts."""
    if "sync" in settings or "sync_exclude" in settings:
        raise ValueError("name synced paths in galera_lease_sync and galera_lease_sync_exclude")
    if is_new:  # these lines come from make_flags(), so they are not the file's own
        for name in choose_flags(settings).keys() & settings.keys():
            text = re.sub(rf"(?m)^{name} = .*\n", "", text)
    head, begin, rest = text.replace(REPLACED, "").partition(BEGIN)
    _, end, tail = rest.partition(END)
    if begin and not end:
        raise ValueError(f"the configuration lacks the line: {END}")
    if not settings:
        return head + tail
    block = "".join(f"{name} = {format_value(value)};\n" for name, value in sorted(settings.items()))
    head += "" if head.endswith("\n") else "\n"
    return comment_out(head, settings) + BEGIN + block + END + comment_out(tail, settings)


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "galera_lease_apply": apply_settings,
            "galera_lease_choose_first": choose_first,
            "galera_lease_files": list_files,
            "galera_lease_flags": make_flags,
        }
