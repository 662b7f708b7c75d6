"""Input that could hang the program, keep it busy, or wrap around. Each is refused within a second."""

import json
import os
import resource
import subprocess
import time

import pytest
from inputs import check, config_text
from program import BINARY, VALID_CONFIG, run

NO_WRITER = "FIFO without a writer"
TOO_MANY = "there are far too many options or entries: is this the right file?"


@pytest.fixture
def fifo(directory):
    os.mkfifo(directory / "fifo", 0o700)
    return directory / "fifo"


def refusal(*args):
    """All output. The second is one of work: the wall clock gets a margin for a busy machine."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    code, out, err = run(*map(str, args), timeout=5)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    assert code != 0 and after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime < 1
    return out + err


def write_config(directory, text):
    (directory / "x.conf").write_text(VALID_CONFIG + text + "\n")
    return directory / "x.conf"


# ---- pipes


@pytest.mark.parametrize("verb", ["run --check-config", "run", "status", "list", "check", "enable --dry-run"])
def test_fifo_as_configuration_is_refused(fifo, verb):
    assert NO_WRITER in refusal(*verb.split(), "--config", fifo)


NAMED_FIFOS = {
    "include": ('@include "FIFO"', NO_WRITER),
    "include_after_a_comment": ('/* a */ @include "FIFO"', NO_WRITER),
    "tls": ('tls_ca = "FIFO"; tls_cert = "FIFO"; tls_key = "FIFO";', NO_WRITER),
    "http": ('http_listen = "127.0.0.1:1"; http_tls_cert = "FIFO"; http_tls_key = "FIFO";', NO_WRITER),
    "health_ca": ('health_url = "https://127.0.0.1:1/"; health_ca = "FIFO";', NO_WRITER),
    "health_pin": ('health_url = "https://127.0.0.1:1/"; health_pin = "FIFO";', NO_WRITER),
    "ca_file": ('webhooks = ({ url = "https://127.0.0.1:1/"; ca_file = "FIFO"; });', NO_WRITER),
    "password_file": ('password_file = "FIFO";', "must be a regular file"),
}


@pytest.mark.parametrize("verb", ["run --check-config", "list"])
@pytest.mark.parametrize("case", NAMED_FIFOS)
def test_fifo_in_an_option_is_refused(directory, fifo, case, verb):
    text, message = NAMED_FIFOS[case]
    path = write_config(directory, text.replace("FIFO", str(fifo)))
    assert message in refusal(*verb.split(), "--config", path)


def test_fifo_as_an_argument_is_refused(directory, fifo):
    assert NO_WRITER in refusal("replay", fifo)
    path = write_config(directory, "")
    assert "must be a regular file" in refusal("init", "--config", path, "--password-file", fifo)


def test_slow_writer_is_awaited():
    command = [BINARY, "run", "--print-config", "--config", "/dev/stdin"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as reader:
        time.sleep(1)
        out = reader.communicate(VALID_CONFIG + "priority = 7;", timeout=20)[0]
    assert reader.returncode == 0 and "priority = 7;" in out


def test_fifo_with_a_writer_is_read(directory, fifo):
    path = write_config(directory, f'@include "{fifo}"')
    script = 'echo ready; { sleep 1; echo "priority = 7;"; } >"$0"'
    with subprocess.Popen(["sh", "-c", script, fifo], stdout=subprocess.PIPE) as writer:
        try:
            writer.stdout.readline()
            code, out, _ = run("run", "--print-config", "--config", str(path))
        finally:
            writer.kill()
    assert code == 0 and "priority = 7;" in out


# ---- sizes

FLOODS = {
    "options": ("".join(f"o{n}=1\n" for n in range(100000)), TOO_MANY),
    "few_enough_to_name": ("".join(f"o{n}=1\n" for n in range(1300)), "o0: there is no such option"),
    "webhook_options": ("webhooks = ({" + "".join(f"o{n}=1;" for n in range(100000)) + "});", TOO_MANY),
    "events": ('webhooks = ({ url = "http://h"; events = (' + '"x",' * 200000 + ")});", TOO_MANY),
    "includes": ('@include "/dev/null"\n' * 40000, TOO_MANY),
    "endless_include": ('@include "/dev/zero"', "/dev/zero makes the configuration larger than 1 MB"),
    "endless_certificate": ('tls_ca = "/dev/zero";', "/dev/zero is not PEM"),
}


@pytest.mark.parametrize("case", FLOODS)
def test_flood_is_refused(directory, case):
    text, message = FLOODS[case]
    assert message in refusal("run", "--check-config", "--config", write_config(directory, text))


def test_include_costs_no_more_than_its_size(directory, monkeypatch):
    """Page faults, unlike times, do not depend on the machine."""

    def page_faults(includes):
        path = write_config(directory, '@include "/dev/null"\n' * includes)
        before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_minflt
        assert run("run", "--print-config", "--config", str(path))[0] == 0
        return resource.getrusage(resource.RUSAGE_CHILDREN).ru_minflt - before

    monkeypatch.setenv("MALLOC_PERTURB_", "1")  # glibc then touches all that it allocates
    assert page_faults(1000) < 2 * page_faults(1)


def test_full_lists_are_below_the_limit(directory):
    def entries(form, count=64):
        return "(" + "".join(f'"{form.format(n)}",' for n in range(count)) + ")"

    hook = '{ url = "http://h"; events = (' + '"role",' * 20 + '); timeout = "1s"; tries = 1; }'
    text = config_text(
        sync=entries("/srv/{}"),
        sync_exclude=entries("*.{}"),
        prefer=entries("m{}"),
        track_unit=entries("t{}.service"),
        controller_exclude=entries("e{}.service"),
        webhooks="(" + ",".join([hook] * 8) + ")",
    )
    (directory / "x.conf").write_text(text)
    assert run("run", "--print-config", "--config", str(directory / "x.conf"))[0] == 0


# ---- numbers: each of these is a valid value if it is cut to 16, 32 or 64 bits

NUMBERS = [2**32 + 5, 5 - 2**32, 2**64 + 5, f"{2**64 + 5}L", "0x100000005", "0X10000000000000005L"]


@pytest.mark.parametrize("number", NUMBERS)
@pytest.mark.parametrize(
    "line",
    ["priority = {};", "priority={}restarts=1", 'webhooks = ({{ url = "http://h"; tries = {}; }});'],
)
def test_number_does_not_wrap(directory, line, number):
    code, [message] = check(directory, VALID_CONFIG + line.format(number) + "\n")
    assert code == 2 and message.startswith("CONF:2: ")
    assert "is not between" in message or "a number is too large" in message


@pytest.mark.parametrize("number", ["10", "010", "+010", "0xa", "10L", "0x0AL", "0" * 30 + "10"])
def test_number_has_one_meaning(directory, number):
    path = write_config(directory, f"priority = {number};")
    assert "priority = 10;" in run("run", "--print-config", "--config", str(path))[1]


def test_no_duration_wraps(directory):
    printed = run("run", "--print-config", "--json", "--config", str(write_config(directory, "")))[1]
    values = {option["name"]: str(option["value"]) for option in json.loads(printed)["options"]}
    names = [name for name, value in values.items() if value[:1].isdigit() and value[-1] in "smh"]
    assert {"ttl", "margin", "stop_timeout"} <= set(names)
    for name in names:
        for value in f'"{2**64 + 5}s"', '"18446744079s"', '"18446744073709ms"', '"213503d24h"', "0x100000000":
            code, lines = check(directory, VALID_CONFIG + f"{name} = {value};\n")
            assert code == 2 and lines[0].startswith("CONF:2: "), (name, value, lines)


@pytest.mark.parametrize("number", [2**16 + 24, 2**32 + 24, 2**64 + 24])
@pytest.mark.parametrize(
    "name, value",
    [
        ("endpoints", '("127.0.0.1:{}")'),
        ("http_listen", '"127.0.0.1:{}"'),
        ("health_url", '"http://127.0.0.1:{}/"'),
        ("controller_port", "{}"),
        ("floating_ip", '"192.0.2.1/{}"'),
    ],
)
def test_port_and_prefix_do_not_wrap(directory, name, value, number):
    code, lines = check(directory, config_text(**{name: value.format(number)}))
    assert code == 2 and (lines[0].startswith(f"CONF:1: {name}: ") or "too large" in lines[0])


def test_uid_does_not_wrap(directory):
    lines = check(directory, VALID_CONFIG + f'pid_dir_owner = "{2**32}";\n')[1]
    assert f"CONF:2: pid_dir_owner: {2**32} is too large for the number of a user" in lines


@pytest.mark.parametrize("flag", ["list --timeout", "history --since", "hold --for", "enable --quick-ttl"])
@pytest.mark.parametrize("value", [f"{2**32 + 5}s", "18446744079s", f"{2**64 + 5}s"])
def test_flag_does_not_wrap(directory, flag, value):
    assert "is not a valid time" in refusal(*flag.split(), value, "--config", write_config(directory, ""))
