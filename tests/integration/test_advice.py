"""Each command of ours in a message, an alert or the help is complete, and the program accepts it.

The commands come from the sources, because no test reaches every message. They run against a database that
does not exist. tests/system/test_terminal.py runs some against a real one.
"""

import re
import shlex

import pytest
from program import ROOT, VALID_CONFIG, run

VERBS = re.findall(r"(?m)^  (alarm ack|[a-z-]+) ", run("--help")[1])
HELP = {verb: run(*verb.split(), "--help")[1] for verb in VERBS}
ARGUMENT_OF = dict(re.findall(r"(?m)^  (--[a-z-]+) ([A-Z]+) ", "".join(HELP.values())))
ACTIONS = re.findall(r"(?m)^  ([a-z]+) ", HELP["files"])
SOURCES = "sidecar/**/*.[ch]", "sidecar/optional/web/http/*.js", "packaging/prometheus/*.rules.yml"
# These words name a verb, and do not advise it.
MENTION = re.compile(r"(\b(by|for|that|If|output of) |^)$")
BRACED = re.compile(rf"{{((?:{'|'.join(VERBS)})(?: [^{{}},;\n]*)?)}}")
# For a value that the message fills in, or that only the reader knows.
SAMPLES = {"PATH": "/srv/a", "ADDRESS": "192.0.2.1", "--floating-ip": "192.0.2.1/24", "TIME": "30s"}
# The help, new leases, the steps of a plan, and texts in drop-ins that must stay as released.
WITHOUT_LEASE = "verbs.c enable_options.c hook_lint.c setup.c plan.c drop_in.c unit_main.c".split()
# These concern a host, or all of its leases.
VERBS_OF_HOST = "drain", "undrain", "web", "replay"
FOR_ALL = {
    "verb_check.c": "check",
    "verb_history.c": "history",
    "verb_drain.c": "list",
    "overview.js": "check",
}
ALERTS_FOR_ALL = [("galera-lease.rules.yml", verb) for verb in ("list", "check", "history")]
CHANGE_THE_HOST = "enable", "disable", "delete", "web", "run", "replay"
NEED_MORE = {"--watch", "--all", "--account-host"}  # a terminal, /etc/galera-lease or a password


def texts(path):
    """Without comments, with adjacent strings joined, and with %s for each value."""
    text = re.sub(r"(?s)/\*.*?\*/", "", path.read_text()) if path.suffix in (".c", ".h") else path.read_text()
    text = re.sub(r"(?m)^\s*(--|//|#) .*", "", text)
    if path.suffix == ".yml":
        text = re.sub(r"\n {8}", " ", text)
    text = re.sub(r'%"\s*PRIu64', '%s"', text)
    text = re.sub(r"""(?<!\\)(["'])[\s\\]*\n\s*\1|(?<=%s)" \"""", "", text)
    return re.sub(r"{{.*?}}|\${.*?}|%\.\*s|(%s)+", "%s", text).replace('"..."', "...")


def lines_of(path):
    """With the commands in braces as advise() writes them."""
    return BRACED.sub(r"galera-lease \1 --lease %s", texts(path)).splitlines()


def arguments(verb, rest):
    """The words of REST that belong to the command."""
    words = re.split(r"""["`,;:)]|'[.;, )]|\\n|(?<!\.)\.(?: |$)""", rest)[0].split()
    while words:
        word = words.pop(0)
        if word.startswith("--") and word != "--":  # after that comes the user's own command
            flag = word.replace("%s", "")
            value = words.pop(0) if flag in ARGUMENT_OF and words else "%s"
            if "%s" in value or value in ("PATH", "ADDRESS"):
                value = SAMPLES.get(flag, SAMPLES.get(ARGUMENT_OF.get(flag), "a"))
            if flag not in ("--lease", "--config"):
                yield from (flag, value) if flag in ARGUMENT_OF else (flag,)
        elif verb == "files" and word in (*ACTIONS, "DIR", "DIRECTORY"):
            yield word
        elif verb in ("files", "forget") and word in ("%s", "N"):
            yield "1"
        else:
            return


def advice(*patterns):
    """The file, the verb and the rest of the line."""
    for path in sorted(path for pattern in patterns for path in ROOT.glob(pattern)):
        for line in lines_of(path):
            for match in re.finditer(rf"galera-lease ({'|'.join(VERBS)})\b", line):
                before, rest = line[: match.start()], line[match.end() :]
                names_the_source = before.endswith('"') and rest.startswith(":")
                if not MENTION.search(before) and not names_the_source:
                    yield path.name, match[1], rest


def advised_commands():
    found = {}
    for name, verb, rest in advice(*SOURCES, "sql/*.sql"):
        found.setdefault((verb, *arguments(verb, rest)), set()).add(name)
    return found


def refusal(directory, verb, *words):
    """What the program says, if it does not accept the command line."""
    config = directory / "a.conf"
    config.write_text(VALID_CONFIG + 'sync = ["/srv/a", "/etc/app"];\n' * (verb == "files"))
    if verb in CHANGE_THE_HOST or NEED_MORE & set(words) or verb == "version":
        code, _, error = run(*verb.split(), *words, "--help")
        return error if code != 0 else ""
    code, _, error = run(*verb.split(), *words, "--config", str(config))
    return error if code == (3 if verb == "check" else 2) else ""


def test_advised_commands_are_accepted(directory):
    commands = advised_commands()
    assert {("files", "seed"), ("release", "--i-stopped-it", "--reason", "TEXT")} <= set(commands)
    refused = {command: refusal(directory, *command) for command in commands}
    assert not "".join(f"{command} in {commands[command]}: {why}" for command, why in refused.items() if why)


@pytest.mark.parametrize("verb", VERBS)
def test_example_is_accepted(directory, verb):
    example = re.search(rf"Example:\n    galera-lease {verb} (.+)", HELP[verb])[1]
    assert refusal(directory, verb, *shlex.split(example)) == ""


@pytest.mark.parametrize("command", ["hold", "files restore", "check --fix", "enable --units a"])
def test_incomplete_command_is_noticed(directory, command):
    assert refusal(directory, *command.split())


def test_advised_commands_name_their_lease():
    names_it = re.compile(r"((?!galera-lease)[^.,;:])* --(lease|help)\b")
    assert [
        each
        for each in advice(*SOURCES)
        if each[0] not in WITHOUT_LEASE and each[1] not in VERBS_OF_HOST and not names_it.match(each[2])
        if FOR_ALL.get(each[0]) != each[1] and each[:2] not in ALERTS_FOR_ALL
        if each[:2] != ("enable_selftest.c", "selftest")  # a step of the plan
    ] == []


def test_commands_in_braces_reach_advise():
    """A macro or a table passes advise() where it is used, so only its file is checked."""
    for path in ROOT.glob("sidecar/**/*.c"):
        text = texts(path)
        for match in BRACED.finditer(text):
            statement = re.split(r"[;}]\n|\n{\n", text[: match.start()])[-1]
            is_constant = re.search(r"#define|static const|\] = {", statement)
            if path.name != "findings.c":  # check_add_report() does it
                assert re.search(r"(?i)advise|output_", text if is_constant else statement), (path, match[0])
