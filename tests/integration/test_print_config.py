"""run --print-config prints the values, their sources, and correct formulas."""

import json
import random
import re
from fractions import Fraction

import pytest
from program import VALID_CONFIG, run

UNITS = {"h": 3600 * 10**9, "m": 60 * 10**9, "s": 10**9, "ms": 10**6}


@pytest.fixture
def write_config(tmp_path):
    def write(text, name="x.conf"):
        (tmp_path / name).write_text(text)
        return str(tmp_path / name)

    return write


def print_config_json(path):
    code, out, err = run("run", "--print-config", "--json", "--config", path)
    return code, json.loads(out), err


def test_text_output_has_values_and_sources(write_config):
    path = write_config(VALID_CONFIG + 'ttl = "6s"; margin = "400ms";\npriority = 7;\n')
    code, out, err = run("run", "--print-config", "--config", path)
    assert (code, err) == (0, "")
    lines = out.splitlines()
    assert lines[0] == f"# {path}"
    for line in (
        'name = "a";                                          # PATH:1',
        "# tls = true;                                        # default",
        'ttl = "6s";                                          # PATH:2',
        '# renew = "300ms";                                   # default: from ttl',
        "priority = 7;                                        # PATH:3",
        'endpoints = ("unix:/s");                             # PATH:1',
        '# state_dir = "/var/lib/galera-lease/a";             # default: /var/lib/galera-lease/NAME',
        "#   silence = deadline - (demote_budget + kill_budget + margin) - renew",
        "#     = 5940ms - (300ms + 833ms + 400ms) - 300ms = 4107ms: how long the database may be silent "
        "before the "
        "controller is stopped",
        "#   holds  renew <= ttl/3: 300ms <= 6s/3",
        "#   holds  silence >= renew: 4107ms >= 300ms",
    ):
        assert line.replace("PATH", path) in lines


def test_printed_text_reads_back_unchanged(write_config):
    """Printed, read again and printed: the same values."""
    path = write_config(
        VALID_CONFIG
        + 'ttl = "7s"; address = "a \\"b\\" \\\\ c"; tls_cert = ""; restart_window = "90s"; tls = false;\n'
        'controller_endpoint = "unix:/s"; check_failures = 9;\n'
        'webhooks = ( { url = "https://h/\\"x\\""; events = ("rogue", "alarm"); tries = 2; }, { url = '
        '"http://i"; } );\n'
        'files = ("/a", "/b"); ignore_lines = ("^\\\\["); require_match = true;\n'
    )
    reprinted = write_config(run("run", "--print-config", "--config", path)[1], "again.conf")
    first, second = print_config_json(path), print_config_json(reprinted)
    assert first[0] == second[0] == 0
    assert [(o["name"], o["value"], o["default"]) for o in first[1]["options"]] == [
        (o["name"], o["value"], o["default"]) for o in second[1]["options"]
    ]
    assert next(o for o in first[1]["options"] if o["name"] == "address")["value"] == 'a "b" \\ c'
    assert next(o for o in first[1]["options"] if o["name"] == "ignore_lines")["value"] == ["^\\["]
    one, two = next(o for o in first[1]["options"] if o["name"] == "webhooks")["value"]
    assert one == {
        "url": 'https://h/"x"',
        "secret_file": "",
        "events": ["rogue", "alarm"],
        "ca_file": "",
        "timeout": "10s",
        "tries": 2,
    }
    assert two["events"] == ["role", "alarm", "leader-changed"] and two["tries"] == 5


def test_included_files_are_named(write_config, tmp_path):
    other = write_config('\nttl = "8s";\n', "times.conf")
    path = write_config(VALID_CONFIG + f'@include "{other}"\n')
    code, found, _ = print_config_json(path)
    assert code == 0
    ttl = next(o for o in found["options"] if o["name"] == "ttl")
    assert (ttl["value"], ttl["ns"], ttl["file"], ttl["line"], ttl["default"]) == (
        "8s",
        8 * 10**9,
        other,
        2,
        False,
    )


def evaluate_formula(text):
    """A formula with its values, as exact fractions of a nanosecond."""
    text = re.sub(
        r"(\d+)(?:\.(\d{6}))?(ms|h|m|s)\b", lambda m: f"F({int(m[1]) * UNITS[m[3]] + int(m[2] or 0)})", text
    )
    return eval(text.replace("/", "/F(1)/"), {"F": Fraction})  # noqa: S307


def test_printed_formulas_give_printed_values(write_config):
    """Each formula gives the printed value. A rule holds exactly when its formula does, and a broken rule
    makes the configuration invalid."""
    seed = 20
    rng = random.Random(seed)
    refused = allowed = 0
    for iteration in range(150):
        times = {"ttl": rng.choice([700, 1000, 2345, 6000, 20000, 3600000, 4000000])}
        for name, part in (
            ("renew", 10),
            ("demote_budget", 4),
            ("kill_budget", 10),
            ("margin", 20),
            ("poll", 40),
            ("check_budget", 10),
        ):
            if rng.random() < 0.4:
                times[name] = max(0, int(times["ttl"] / part * rng.choice([0, 0.3, 0.9, 1, 1.1, 2, 4])))
        path = write_config(VALID_CONFIG + "".join(f'{k} = "{v}ms";\n' for k, v in times.items()))
        code, found, err = print_config_json(path)
        where = f"seed {seed} iteration {iteration}: {times}"
        for row in found["times"]:
            assert (
                max(0, evaluate_formula(row["with_values"])) == row["ns"] == evaluate_formula(row["value"])
            ), (where, row)
        rules = [r for r in found["rules"] if "every" not in r["formula"]]
        assert len(rules) == len(found["rules"]) - 1
        for row in rules:
            assert bool(evaluate_formula(row["with_values"])) == row["holds"], (where, row)
        broken = [r for r in found["rules"] if not r["holds"]]
        assert code == (2 if broken else 0) and bool(err) == bool(broken), (where, err)
        refused, allowed = refused + bool(broken), allowed + (not broken)
    assert refused > 20 and allowed > 20


def test_refused_times_are_shown(write_config):
    path = write_config(VALID_CONFIG + 'ttl = "4s";\nrenew = "2s"; poll = "0s";\n')
    code, out, err = run("run", "--print-config", "--config", path)
    assert code == 2
    assert 'ttl = "4s"' not in out
    assert (
        "#   BROKEN renew <= ttl/3: 2s <= 4s/3 (renew must be at most ttl/3: otherwise one lost renewal is "
        "too many)" in out
    )
    assert "#   BROKEN 0s < every duration <= 24h (every duration must be above zero and below a day)" in out
    assert [line.split(" ")[0:2] for line in err.splitlines()] == [
        [f"{path}:3:", "poll:"],
        [f"{path}:3:", "renew:"],
    ]


@pytest.mark.parametrize("text", ['ttl = "4";\n', "ttl = 4;\n", "ttl = = 4;\n"])
def test_unparsable_times_print_only_the_error(write_config, text):
    code, out, err = run("run", "--print-config", "--config", write_config(VALID_CONFIG + text))
    assert (code, out) == (2, "") and len(err.splitlines()) == 1
