"""What a terminal shows without a database: the help, the colours, and the order of `check`."""

import json
import re
import sys

import pytest
from program import BINARY, ROOT, VALID_CONFIG, run

sys.path.append(str(ROOT / "tests/lib"))
from members.terminal import run_on_terminal, too_wide, unwrapped  # noqa: E402 - needs the path above


@pytest.fixture
def config(directory):
    (directory / "a.conf").write_text(VALID_CONFIG)
    return str(directory / "a.conf")


@pytest.mark.parametrize("columns", [0, 60, 80])
def test_help_is_wrapped_and_whole(columns):
    for verb in "", *re.findall(r"(?m)^  (alarm ack|[a-z-]+) ", run("--help")[1]):
        shown = run_on_terminal(BINARY, *verb.split(), "--help", columns=columns)[1]
        assert too_wide(shown, columns or 80) == []
        assert unwrapped(shown) == unwrapped(run(*verb.split(), "--help")[1])


def test_help_begins_with_what_a_new_user_needs():
    assert "\n\nSet up:\n  enable " in run("--help")[1]
    assert re.search(r"(?m)^  (--\S+)", run("enable", "--help")[1])[1] == "--unit"


@pytest.mark.parametrize(
    "environment, coloured",
    [({"NO_COLOR": ""}, True), ({"NO_COLOR": "1"}, False), ({"NO_COLOR": "", "TERM": "dumb"}, False)],
)
def test_levels_have_colours(config, environment, coloured):
    shown = run_on_terminal(BINARY, "check", "--config", config, **environment)[1]
    assert ("\n\033[1;31mFAIL\033[0m  " in shown) == ("\033" in shown) == coloured


def test_check_shows_problems_first_and_folds_the_rest(config):
    code, piped, _ = run("check", "--config", config)
    short, long = (run_on_terminal(BINARY, "check", "--config", config, *more) for more in ([], ["--long"]))
    assert short[0] == long[0] == code == 2 and too_wide(short[1] + long[1]) == []
    order = "FAIL", "WARN", "NOTE", "SKIP", "OK"
    levels = [re.findall(r"(?m)^([A-Z]{2,4})  ", text) for text in (piped, long[1])]
    assert levels[0] != levels[1] == sorted(levels[0], key=order.index)
    assert "no mistakes" in unwrapped(long[1]) and "no mistakes" not in unwrapped(short[1])
    assert unwrapped(short[1]).endswith(f"galera-lease check --long --config {config}")


@pytest.mark.parametrize("command", ["init --print-sql --dialect mariadb", "run --print-config"])
def test_data_is_not_changed(config, command):
    words = *command.split(), "--config", config
    assert run(*words)[1] in run_on_terminal(BINARY, *words, columns=40, NO_COLOR="")[1]
    assert json.loads(run_on_terminal(BINARY, "check", "--json", "--config", config, columns=40)[1])
