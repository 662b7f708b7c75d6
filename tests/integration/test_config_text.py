"""Tables of configuration texts, each with its exact messages and exit code."""

import re

import pytest
from inputs import DURATION_RULE, NAME_RULE, SYNTAX, check, config_text
from program import VALID_CONFIG, run


def test_valid_configuration_is_accepted(directory):
    assert check(directory, VALID_CONFIG) == (0, [])
    assert check(directory, config_text()) == (0, [])


# ---- one error, or all kinds at once

INVALID_TEXTS = {
    "unknown_key": (VALID_CONFIG + 'tlt = "6s";\n', ["CONF:2: tlt: there is no such option"]),
    "duplicate_key": (VALID_CONFIG + 'ttl = "6s";\nttl = "7s";\n', ["CONF:3: duplicate setting name"]),
    "duplicate_of_the_first_line": (VALID_CONFIG + 'name = "b";\n', ["CONF:2: duplicate setting name"]),
    "syntax": (VALID_CONFIG + "ttl = ;\n", [f"CONF:2: {SYNTAX}: ttl = ;"]),
    "nested_too_deeply": (
        VALID_CONFIG + "ttl = " + "(" * 20000 + "\n",
        ["CONF:2: there are far too many options or entries: is this the right file?"],
    ),
    "not_closed": (
        VALID_CONFIG + 'address = "x;\n',
        ["CONF:2: a quote is opened and not closed on this line"],
    ),
    "missing_key": (config_text(user=None), ["CONF: user: is missing (database account of the sidecar)"]),
    "group_for_a_value": (
        VALID_CONFIG + "ttl = { a = 1; };\n",
        ['CONF:2: ttl: must be a string in quotes with its unit, like "20s"'],
    ),
    "list_for_a_value": (
        VALID_CONFIG + 'address = ("a", "b");\n',
        ["CONF:2: address: must be a string in quotes"],
    ),
    "bare_number": (
        VALID_CONFIG + "ttl = 6;\n",
        ['CONF:2: ttl: must be a string in quotes with its unit, like "20s"'],
    ),
    "negative": (VALID_CONFIG + 'ttl = "-6s";\n', [f'CONF:2: ttl: "-6s" {DURATION_RULE}']),
    "no_unit": (VALID_CONFIG + 'poll = "6";\n', ['CONF:2: poll: "6" is not a duration: write "6s" or "6m"']),
    "unit_as_a_word": (
        VALID_CONFIG + 'restart_window = "10 minutes";\n',
        ['CONF:2: restart_window: "10 minutes" is not a duration: write "10m"'],
    ),
    "hexadecimal_is_a_number": (
        VALID_CONFIG + "priority = 0x400;\n",
        ["CONF:2: priority: 1024 is not between 0 and 1000"],
    ),
    "boolean_as_string": (
        VALID_CONFIG + 'standalone = "yes";\n',
        ["CONF:2: standalone: must be true or false, without quotes"],
    ),
    "standalone_with_two_endpoints": (
        config_text(endpoints='("unix:/s", "unix:/t")') + "standalone = true;\n",
        [
            "CONF:2: standalone: true is for a single endpoint, but there are 2: servers that are not in one "
            "cluster would each "
            "have a leader"
        ],
    ),
    "tcp_without_a_password": (
        config_text(endpoints='("unix:/s", "127.0.0.1:3306")'),
        [
            'CONF:1: endpoints: "127.0.0.1:3306" is reached over TCP, but there is no password_file: '
            "unix_socket authentication works "
            "on a local socket only"
        ],
    ),
    "impossible_ttl": (
        VALID_CONFIG + 'ttl = "999ms";\n',
        [
            "CONF:2: ttl: ttl must lie between 1s and 1h (ttl 999ms - ttl/100 - (demote_budget 49ms + "
            "kill_budget 187ms + margin "
            "62ms) - renew 49ms leaves 642.010000ms)"
        ],
    ),
    "impossible_silence": (
        VALID_CONFIG + 'ttl = "6s";\nrenew = "2s";\nkill_budget = "3s";\n',
        [
            "CONF:3: renew: ttl - ttl/100 - (demote_budget + kill_budget + margin) - renew must be "
            "at least one renew: otherwise a single lost "
            "renewal stops the controller (ttl 6s - ttl/100 - (demote_budget 300ms + kill_budget 3s + margin "
            "333ms) - renew 2s leaves 307ms)"
        ],
    ),
    "impossible_check": (
        VALID_CONFIG + 'check_budget = "5s";\n',
        [
            "CONF:2: check_budget: check_budget must be at most kill_budget or ttl/5: otherwise a check that "
            "hangs is noticed late "
            "(ttl 20s - ttl/100 - (demote_budget 5s + kill_budget 2s + margin 1s) - renew 2s leaves 9800ms)"
        ],
    ),
    "health_url": (
        VALID_CONFIG + 'health_url = "ftp://h/";\nhealth_timeout = "10ms";\nhealth_ca = "DIR/none";\n',
        [
            'CONF:2: health_url: "ftp://h/" is neither http nor https',
            "CONF:3: health_timeout: 10ms is not between 100ms and 1m",
            "CONF:4: health_ca: DIR/none cannot be read: No such file or directory",
        ],
    ),
    "health_pin_without_tls": (
        VALID_CONFIG + 'health_url = "http://h/";\nhealth_pin = "DIR/none";\n',
        ["CONF:3: health_pin: has no effect without a health_url with https"],
    ),
    "health_pin_and_ca": (
        VALID_CONFIG + 'health_url = "https://h/";\nhealth_pin = "/dev/null";\nhealth_ca = "/dev/null";\n',
        [
            "CONF:3: health_pin: is set although health_ca is set: remove one of them",
            "CONF:4: health_ca: /dev/null is not PEM, or has a damaged certificate or none",
            "CONF:3: health_pin: /dev/null is not PEM, or has a damaged certificate or none",
        ],
    ),
    "health_without_url": (
        VALID_CONFIG + 'health_text = "well";\nhealth_timeout = "1s";\n',
        [
            "CONF:2: health_text: has no effect without health_url",
            "CONF:3: health_timeout: has no effect without health_url",
        ],
    ),
    "files_not_a_list": (
        VALID_CONFIG + 'files = "/etc/x";\nignore_lines = { a = "b"; };\n',
        [
            'CONF:2: files: must be a list of at most 8 strings in quotes, like ("/etc/cmon.cnf")',
            'CONF:3: ignore_lines: must be a list of at most 16 strings in quotes, like ("^#")',
        ],
    ),
    "files": (
        VALID_CONFIG + 'files = ("/etc/x",\n"etc/y", "/a,b",\n"/a:b", 7, "/etc/x", "");\n'
        'ignore_lines = ("a(", "^#", "^#");\n',
        [
            'CONF:3: files: "etc/y" must be an absolute path',
            "CONF:3: files: \"/a,b\" must not contain ',' or ':'",
            "CONF:4: files: \"/a:b\" must not contain ',' or ':'",
            "CONF:4: files: entry 5 is not a string in quotes",
            'CONF:4: files: "/etc/x" is given twice',
            'CONF:4: files: "" is empty',
            'CONF:5: ignore_lines: "a(" is not a regular expression: Unmatched ( or \\(',
            'CONF:5: ignore_lines: "^#" is given twice',
        ],
    ),
    "files_too_long": (
        VALID_CONFIG + "files = (" + ", ".join(f'"/{i}{"x" * 200}"' for i in range(5)) + ");\n",
        ["CONF:2: files: their paths are too long: 1010 characters in total, but only 953 fit"],
    ),
    "files_too_many": (
        VALID_CONFIG + "files = (" + ", ".join(f'"/{i}"' for i in range(9)) + ");\n",
        ['CONF:2: files: must be a list of at most 8 strings in quotes, like ("/etc/cmon.cnf")'],
    ),
    "no_files": (
        VALID_CONFIG + 'require_match = true;\nignore_lines = ("^#");\n',
        [
            "CONF:2: require_match: has no effect without files",
            "CONF:3: ignore_lines: has no effect without files or sync",
        ],
    ),
    "webhooks_not_a_list": (
        VALID_CONFIG + 'webhooks = { url = "http://h"; };\n',
        ['CONF:2: webhooks: must be a list of at most 8 groups, like ( { url = "https://host/path"; } )'],
    ),
    "webhook_not_a_group": (
        VALID_CONFIG + 'webhooks = ("http://h");\n',
        ['CONF:2: webhooks: entry 1 is not a group, like { url = "https://host/path"; }'],
    ),
    "webhooks_too_many": (
        VALID_CONFIG + "webhooks = (" + ", ".join(['{ url = "http://h"; }'] * 9) + ");\n",
        ['CONF:2: webhooks: must be a list of at most 8 groups, like ( { url = "https://host/path"; } )'],
    ),
    "webhooks": (
        VALID_CONFIG
        + 'webhooks = ( { url = "http://h";\ncolour = "red"; },\n{ tries = 0; timeout = "2m";\nevents = '
        '("role",\n"roles", 7);\n},\n'
        '{ url = "ftp://h/";\nsecret_file = "DIR/none"; ca_file = "ca.pem"; },\n{ url = "http://me:pw@h/"; '
        "events = ();\n"
        'ca_file = "DIR/none"; tries = "1"; },\n{ url = "h"; }, { url = ""; } );\n',
        [
            "CONF:3: webhooks: colour: there is no such webhook option",
            "CONF:4: webhooks: tries: 0 is not between 1 and 20",
            "CONF:4: webhooks: timeout: 2m is not between 100ms and 1m",
            'CONF:6: webhooks: events: there is no event "roles": "role", "leader-changed", "alarm" '
            "(any of them), or one of "
            "acquired, released, lost, stopped, rogue, regression, no-row, unstopped, hold, unhold, double, "
            "starting, started, start-timeout, not-adopted, stalled, stall-ended, stall-timeout",
            "CONF:6: webhooks: events: entry 3 is not a string in quotes",
            "CONF:4: webhooks: url: is missing (where notices are posted to: http or https)",
            'CONF:8: webhooks: url: "ftp://h/" is neither http nor https',
            'CONF:9: webhooks: ca_file: "ca.pem" must be an absolute path',
            "CONF:9: webhooks: secret_file: DIR/none cannot be read: "
            "does it exist, and may this user read it?",
            'CONF:10: webhooks: url: "http://me:pw@h/" contains a user name or password, '
            "which would be shown with the URL",
            'CONF:10: webhooks: events: must be a list, like ("role", "alarm")',
            "CONF:11: webhooks: tries: must be a whole number without quotes",
            "CONF:11: webhooks: ca_file: DIR/none cannot be read: No such file or directory",
            'CONF:12: webhooks: url: "h" is not an address: write http://host/path or https://host/path',
            "CONF:12: webhooks: url: must not be empty (where notices are posted to: http or https)",
        ],
    ),
    "missing_include": (VALID_CONFIG + '@include "DIR/none"\n', None),
    # Every kind of error at once. Each is reported once, with its line.
    "all_kinds_of_error": (
        config_text(
            name='"a b"',
            endpoints='("unix:s", "h:0", "unix:/s")',
            promote='"hooks/promote"',
            fence=None,
            member='"-m"',
        )
        + 'colour = "red";\nttl = "6";\npriority = 2000;\ncgroup = "on";\ntls = 1;\nstate_dir = "var";\n'
        'controller_endpoint = "unix:/t";\npassword_file = "DIR/none";\nlog_level = "all";\nrestart_window = '
        '"1ms";\n',
        [
            f'CONF:1: name: "a b" {NAME_RULE}',
            'CONF:1: endpoints: "unix:s" is not an endpoint: '
            "write unix:/path, host:port or [v6-address]:port",
            'CONF:1: endpoints: "h:0" is not an endpoint: write unix:/path, host:port or [v6-address]:port',
            'CONF:1: promote: "hooks/promote" must be an absolute path',
            f'CONF:1: member: "-m" {NAME_RULE}',
            "CONF:2: colour: there is no such option",
            'CONF:3: ttl: "6" is not a duration: write "6s" or "6m"',
            "CONF:4: priority: 2000 is not between 0 and 1000",
            "CONF:6: tls: must be true or false, without quotes",
            'CONF:7: state_dir: "var" must be an absolute path',
            "CONF:11: restart_window: 1ms is not between 1s and 168h",
            "CONF:9: password_file: DIR/none cannot be read: does it exist, and may this user read it?",
            "CONF: fence: is missing (hook: stop it by force)",
            'CONF:5: cgroup: "on" is neither "auto" nor "off"',
            'CONF:10: log_level: "all" is not one of "error", "warning", "info", "debug"',
            'CONF:8: controller_endpoint: "unix:/t" is not among the endpoints, and is not "any"',
        ],
    ),
}


@pytest.mark.parametrize("case", INVALID_TEXTS)
def test_invalid_text_gets_its_message(directory, case):
    text, expected = INVALID_TEXTS[case]
    code, message = check(directory, text)
    assert code == 2
    if expected is None:
        assert len(message) == 1 and re.match(r"CONF:2: |DIR/none:?\d*: ", message[0]), message
    else:
        assert message == expected


@pytest.mark.parametrize("key", ["name", "member"])
@pytest.mark.parametrize(
    "value, shown",
    [
        ("a b", None),
        ("a/b", None),
        ("..", None),
        (".a", None),
        ("-a", None),
        ("", None),
        ("a'b", None),
        ("a;b", None),
        ("a\\nb", r"a\x0ab"),
        ("a\\x1b[31m", r"a\x1b[31m"),
        ("ä", r"\xc3\xa4"),
        ("a" * 64, None),
        ("$(id)", None),
        ("a`id`", None),
        ("%s%n", None),
    ],
)
def test_invalid_name_is_refused(directory, key, value, shown):
    code, message = check(directory, config_text(**{key: f'"{value}"'}))
    assert code == 2
    assert message == [f'CONF:1: {key}: "{shown or value}" {NAME_RULE}']


@pytest.mark.parametrize("value", ["a", "a" * 63, "A.b_c-9", "0"])
def test_valid_name_is_accepted(directory, value):
    assert check(directory, config_text(name=f'"{value}"', member=f'"{value}"')) == (0, [])


def test_unreadable_configuration_is_reported(directory):
    missing = directory / "none"
    assert run("run", "--check-config", "--config", str(missing)) == (2, "", f"{missing}: cannot be read\n")
    code, _, error = run("run", "--check-config", "--config", str(directory))
    assert code == 2 and error.startswith(f"{directory}: cannot be read\n") and "Is a directory" in error
