"""The command line: each verb's options, and the exact message and exit code of each error."""

import re

import pytest
from program import VALID_CONFIG, run

REASON = ("--reason", "x")
VERBS = {  # verb: its required arguments, except --config
    "run": ("--check-config",),
    "enable": ("--dry-run",),
    "disable": ("--dry-run",),
    "init": ("--print-sql",),
    "list": (),
    "status": (),
    "selftest": (),
    "step-down": (),
    "switchover": (),
    "drill": ("--yes",),
    "restart": (),
    "stop": REASON,
    "start": (),
    "hold": ("--for", "10m", *REASON),
    "unhold": (),
    "history": (),
    "files": ("push",),
    "alarm ack": REASON,
    "release": ("--i-stopped-it", *REASON),
    "forget": ("--member", "node3"),
    "drain": ("--member", "node3", *REASON),
    "undrain": ("--member", "node3"),
    "delete": ("--yes",),
    "web": None,
    "replay": None,
    "version": None,
}
ARGUMENTS = {"replay": ("recording",)}


def run_unframed(*args):
    """Leaves out the first and the last line of a dry run."""
    code, out, err = run(*args)
    return code, out, re.sub(r"(?m)^DRY RUN: .*\n", "", err)


@pytest.mark.parametrize(
    "verb, flag",
    [("enable", "--promote"), ("switchover", "--to"), ("stop", "--reason"), ("list", "--timeout")],
)
def test_second_value_of_a_flag_warns(verb, flag):
    code, _, err = run(verb, flag, "1s", flag, "1s", flag, "2s", "--help")
    assert (code, err) == (0, f'galera-lease: warning: {flag} takes one value, so "2s" replaces "1s"\n')


def test_endpoint_can_be_repeated():
    most = [f"--endpoint=db{i}.invalid" for i in range(15)]
    assert run("enable", *most, most[0], "--help")[::2] == (0, "")
    assert "is one too many" in run("enable", *most, "--endpoint=last.invalid", "--help")[2]
    assert "is not an endpoint" in run("enable", most[0], "--endpoint=a,b", "--help")[2]


def test_table_lists_every_verb():
    shown = re.findall(r"^  ([a-z]+(?: ack|-[a-z]+)?)\s", run("--help")[1], re.M)
    missing = set(shown) - set(VERBS)
    assert set(VERBS) <= set(shown)
    assert missing <= {"check"}, f"no row for {missing}"


@pytest.mark.parametrize(
    ("words", "problem"),
    [
        (["pull"], '"pull" is not an action'),
        (["restore"], '"N" is missing'),
        (["export", "3"], '"DIR" is missing'),
        (["export", "3", ""], '"" is not a usable path'),
        (["restore", "0"], '"0" is not the number of a snapshot'),
        (["3x"], '"3x" is not the number of a snapshot'),
        (["3", "4"], '"4" is one argument too many'),
    ],
)
def test_files_rejects_bad_actions(words, problem):
    assert run("files", *words) == (2, "", f"galera-lease files: {problem}; see galera-lease files --help\n")


@pytest.mark.parametrize("verb", VERBS)
def test_verb_rejects_bad_arguments(directory, verb):
    path = directory / "x.conf"
    path.write_text(VALID_CONFIG)
    args = verb.split()
    valid_args = (
        [*args, "--config", str(path), *VERBS[verb]]
        if VERBS[verb] is not None
        else [*args, *ARGUMENTS.get(verb, ())]
    )
    help_hint = f"see galera-lease {verb} --help\n"
    bad = {
        ("--nonsense",): f"galera-lease {verb}: unrecognized option '--nonsense'\n",
        ("-z",): f"galera-lease {verb}: invalid option -- 'z'\n",
        ("surplus",): f'galera-lease {verb}: "surplus" is one argument too many; {help_hint}',
        ("",): f'galera-lease {verb}: "" is one argument too many; {help_hint}',
        ("--help=x",): f"galera-lease {verb}: option '--help' doesn't allow an argument\n",
    }
    if VERBS[verb] is not None:
        second_config_error = f"is a second configuration: give one --config or --lease; {help_hint}"
        bad |= {
            ("--config",): f"galera-lease {verb}: option '--config' requires an argument\n",
            ("--config", "y"): f'galera-lease {verb}: "y" {second_config_error}',
            ("--lease", "a"): f'galera-lease {verb}: "a" {second_config_error}',
        }
        if verb == "enable":
            assert "galera-lease enable --unit NAME.service" in run(*args, *VERBS[verb])[2]
        elif verb not in ("hold", "alarm ack", "release", "status", "delete"):
            without_config = run_unframed(*args, *VERBS[verb])
            assert without_config[:2] == (2, "") and "no lease is set up" in without_config[2]
        missing_config = run_unframed(*args, "--config", str(directory / "none"), *VERBS[verb])
        assert missing_config == (2, "", f"{directory}/none: cannot be read\n")
        bad_lease = run(*args, "--lease", "../x", *VERBS[verb])
        assert bad_lease == (
            2,
            "",
            f'galera-lease {verb}: --lease "../x" is not a valid lease name; {help_hint}',
        )
    for extra, message in bad.items():
        assert run(*valid_args, *extra) == (2, "", message)
    code, out, err = run(*args, "--help")
    assert code == 0 and out.startswith(f"usage: galera-lease {verb}") and err == ""


@pytest.mark.parametrize(
    "verb", [v for v in VERBS if v not in ("run", "replay", "version", "enable", "disable", "web")]
)
@pytest.mark.parametrize(
    "time", ["", "0s", "-1s", "1.5s", "61m", "2h", "10x", " 1s", "99999999999999999999s"]
)
def test_invalid_timeout_is_rejected(verb, time):
    assert run(*verb.split(), "--lease", "a", "--timeout", time) == (
        2,
        "",
        f'galera-lease {verb}: --timeout "{time}" is not a valid time: write a whole number and ms, s or m, '
        "up to an hour; "
        f"see galera-lease {verb} --help\n",
    )


@pytest.mark.parametrize(
    "time", ["", "0s", "-1s", "1.5s", "500ms", "1500ms", "25h", "86401s", "1d1s", "forever"]
)
def test_invalid_hold_time_is_rejected(time):
    assert run("hold", "--lease", "a", "--reason", "x", "--for", time) == (
        2,
        "",
        f'galera-lease hold: --for "{time}" is not a valid time for a hold: write whole seconds, minutes or '
        "hours up to 24h; "
        "see galera-lease hold --help\n",
    )


@pytest.mark.parametrize(
    "time", ["", "0s", "999ms", "-1h", "yesterday", "2026-01-01", "876001h", "9999999999999h"]
)
def test_invalid_since_is_rejected(time):
    assert run("history", "--lease", "a", "--since", time) == (
        2,
        "",
        f'galera-lease history: --since "{time}" is not a valid time: write a whole number and s, m, h or d, '
        "up to 876000h; "
        "see galera-lease history --help\n",
    )


UNKNOWN_UNITS = [
    ("hold", "--for", "90", '"90s" or "90m"'),
    ("hold", "--for", "10 min", '"10m"'),
    ("history", "--since", "7days", '"7d"'),
    ("list", "--timeout", "10", '"10s" or "10m"'),
    ("list", "--interval", "2 sec", '"2s"'),
]


@pytest.mark.parametrize("verb, option, time, suggestion", UNKNOWN_UNITS)
def test_unknown_time_unit_gets_a_suggestion(verb, option, time, suggestion):
    assert run(verb, "--lease", "a", option, time) == (
        2,
        "",
        f'galera-lease {verb}: {option} "{time}" is not a valid time: write {suggestion}; see galera-lease '
        f"{verb} --help\n",
    )


@pytest.mark.parametrize(
    "verb, option, time",
    [
        ("hold", "--for", "1h30m"),
        ("hold", "--for", "1d"),
        ("history", "--since", "7d12h"),
        ("list", "--timeout", "1m30s"),
    ],
)
def test_compound_durations_are_accepted(verb, option, time):
    """These times are accepted. The only error is the missing configuration."""
    code, _, err = run(verb, "--lease", "no-such-lease", option, time, *(REASON if verb == "hold" else ()))
    assert (code, err) == (2, "/etc/galera-lease/no-such-lease.conf: cannot be read\n")


SUGGESTIONS = {
    "stepdown": "step-down",
    "step": "step-down",
    "switch": "switchover",
    "swichover": "switchover",
    "failover": "switchover",
    "lst": "list",
    "ls": "list",
    "stauts": "status",
    "chekc": "check",
    "hist": "history",
    "logs": "history",
    "relase": "release",
    "unhodl": "unhold",
    "ack": "alarm ack",
    "alarms": "alarm ack",
    "enabel": "enable",
    "STATUS": None,
    "elect": None,
    "x": None,
    "fence": None,
    "": None,
    "a-very-long-word-that-is-nothing": None,
}


@pytest.mark.parametrize("word", SUGGESTIONS)
def test_misspelt_verb_gets_a_suggestion(word):
    suggestion = f": do you mean {SUGGESTIONS[word]}? See" if SUGGESTIONS[word] else "; see"
    assert run(word) == (2, "", f'galera-lease: "{word}" is not a verb{suggestion} galera-lease --help\n')


def test_no_verb_prints_the_help():
    lines = run("--help")[1].splitlines()
    assert max(map(len, lines)) <= 80
    assert run() == (2, "", "\n".join(lines) + "\n")


BAD_COMMAND_LINES = [
    (("elect",), 'galera-lease: "elect" is not a verb; see galera-lease --help\n'),
    (
        ("--lease", "a", "list"),
        'galera-lease: the verb comes first, then "--lease"; see galera-lease --help\n',
    ),
    (
        ("list", "cmon"),
        'galera-lease list: "cmon" is one argument too many: put the name of a lease after --lease; '
        "see galera-lease list --help\n",
    ),
    (("alarm",), 'galera-lease: "alarm" is not a verb: do you mean alarm ack? See galera-lease --help\n'),
    (
        ("alarm", "off"),
        'galera-lease: "alarm" is not a verb: do you mean alarm ack? See galera-lease --help\n',
    ),
    (
        ("member", "forget", "--lease", "a"),
        "galera-lease forget: give --member NAME: galera-lease list --lease a shows them\n",
    ),
    (("member", "forget", "node3", "--config", "/nowhere"), "/nowhere: cannot be read\n"),
    (
        ("forget", "../m"),
        'galera-lease forget: --member "../m" is not a valid member name; see galera-lease forget --help\n',
    ),
    (
        ("hold", "--lease", "a", "--reason", "x"),
        "galera-lease hold: give --for TIME: how long the database may be down, such as 10m\n",
    ),
    (
        ("hold", "--lease", "a", "--for", "10m"),
        "galera-lease hold: give --reason TEXT: the history shows it next to your name\n",
    ),
    (
        ("hold", "--lease", "a", "--for", "10m", "--reason", ""),
        "galera-lease hold: give --reason TEXT: the history shows it next to your name\n",
    ),
    (
        ("alarm", "ack", "--lease", "a"),
        "galera-lease alarm ack: give --reason TEXT: what you found, for the history\n",
    ),
    (
        ("release", "--lease", "a", "--i-stopped-it"),
        "galera-lease release: give --reason TEXT: how you made sure, for the history\n",
    ),
    (("switchover", "--lease", "a", "--to"), "galera-lease switchover: option '--to' requires an argument\n"),
    (
        ("switchover", "--lease", "a", "--to", "../m"),
        'galera-lease switchover: --to "../m" is not a valid member name; '
        "see galera-lease switchover --help\n",
    ),
    (
        ("run", "--lease", "a", "--json"),
        "galera-lease run: --json is for --print-config and --check-config\n",
    ),
    (("run", "--lease", "a", "--trace"), "galera-lease run: option '--trace' requires an argument\n"),
    (("replay",), 'galera-lease replay: "FILE" is missing; see galera-lease replay --help\n'),
    (("replay", "a", "--json", "--scenario"), "galera-lease replay: --scenario cannot be used with --json\n"),
    (("replay", "/nowhere"), "/nowhere: No such file or directory\n"),
    (("replay", "/"), "/: Is a directory\n"),
    (("replay", "/dev/null"), "/dev/null: this is not a trace: it is empty\n"),
    (("replay", "/etc/passwd"), "/etc/passwd:1: this is not a trace: it does not begin with a segment\n"),
    (("init", "--lease", "a", "--socket"), "galera-lease init: option '--socket' requires an argument\n"),
]


@pytest.mark.parametrize(
    "args, message", BAD_COMMAND_LINES, ids=[" ".join(line[0]) for line in BAD_COMMAND_LINES]
)
def test_bad_command_line_gets_its_message(args, message):
    assert run(*args) == (2, "", message)


def test_no_arguments_print_the_usage():
    code, out, err = run()
    assert (code, out) == (2, "") and err.startswith("usage: galera-lease VERB")


def test_account_host_needs_a_password(directory):
    """The option used to be ignored silently. An account with socket authentication cannot have another
    host."""
    path = directory / "x.conf"
    path.write_text(VALID_CONFIG)
    assert run("init", "--config", str(path), "--account-host", "10.0.0.%", "--print-sql") == (
        2,
        "",
        "galera-lease init: --account-host: there is no password_file: the account belongs to an OS user "
        "and works on unix sockets only\n",
    )


def test_long_reason_is_rejected_not_truncated(directory):
    """A reason is stored in full, or refused before the request is sent. So the history has exactly the given
    text."""
    path = directory / "x.conf"
    path.write_text(VALID_CONFIG)
    long = "x" * 256
    assert run("step-down", "--config", str(path), "--reason", long) == (
        2,
        "",
        f'galera-lease step-down: --reason "{long}" is longer than 255 bytes; see galera-lease step-down '
        "--help\n",
    )
    # there is no database here
    assert run("step-down", "--config", str(path), "--reason", long[:255])[0] == 4
