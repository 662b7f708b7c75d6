"""Configuration files as editors, Windows and spreadsheets save them. Each must work like the clean file, or
give an error with file and line."""

import json
import re
import subprocess

import pytest
from inputs import SYNTAX, check, config_text, write
from program import BINARY, BUILD, VALID_CONFIG, run

CLEAN = VALID_CONFIG + '# für alle\nttl = "12s";\nfiles = ("/etc/passwd", "/etc/group");\naddress = "db-1";\n'


EQUIVALENT_FORMS = {
    "crlf": lambda t: t.replace("\n", "\r\n").encode(),
    "byte_order_mark": lambda t: t.encode("utf-8-sig"),
    "byte_order_mark_and_crlf": lambda t: t.replace("\n", "\r\n").encode("utf-8-sig"),
    "latin1": lambda t: t.encode("latin-1"),
    "no_last_newline": lambda t: t.rstrip("\n").encode(),
    "comment_last_without_newline": lambda t: (t + "# the end").encode(),
    "slash_comment_last": lambda t: (t + "// the end").encode(),
    "blanks_at_line_ends": lambda t: t.replace("\n", "  \t\n").encode(),
    "no_break_spaces": lambda t: t.replace(" = ", "\u00a0=\u00a0").replace("\n", "\u00a0\n").encode(),
    "two_files_joined": lambda t: t.replace("\nttl", "\n\ufeffttl").encode("utf-8-sig"),
    "odd_comments": lambda t: (t + '# “a”\u2003\x1b "\n/* \u200b,) 99999999999999999999 */').encode(),
    "no_break_space_in_latin1": lambda t: t.replace(" = ", "\u00a0= ").encode("latin-1"),
    "tabs": lambda t: t.replace(" = ", "\t=\t").encode(),
    "empty_lines": lambda t: ("\n\n" + t.replace("\n", "\n\n\n")).encode(),
    "trailing_comma": lambda t: t.replace('"/etc/group")', '"/etc/group" , )').encode(),
    "extra_commas": lambda t: (
        t.replace('"/etc/passwd",', '"/etc/passwd",,').replace('"/etc/group")', '"/etc/group",\n,)').encode()
    ),
    "split_string": lambda t: t.replace('"/etc/passwd"', '"/etc/" \n "passwd"').encode(),
}


def effective_values(path):
    """The effective values, without their source locations."""
    code, out, err = run("run", "--print-config", "--json", "--config", str(path))
    assert (code, err) == (0, ""), err
    return {option["name"]: option["value"] for option in json.loads(out)["options"]}


@pytest.mark.parametrize("form", EQUIVALENT_FORMS)
def test_equivalent_encoding_is_accepted(directory, form):
    path = directory / "x.conf"
    path.write_text(CLEAN)
    clean = effective_values(path)
    assert clean["ttl"] == "12s"
    path.write_bytes(EQUIVALENT_FORMS[form](CLEAN))
    assert effective_values(path) == clean
    assert run("run", "--check-config", "--config", str(path))[::2] == (0, "")


def odd(shown, column):
    return f'unexpected "{shown}" in column {column}; use UTF-8, plain blanks and quotes, and LF or CRLF'


OPENING = r"\xe2\x80\x9c"
MALFORMED_FORMS = {  # text to append to VALID_CONFIG, or the whole file as bytes
    "utf16": (CLEAN.encode("utf-16"), "CONF:1: " + odd(r"\x00", 4)),
    "nul_in_a_comment": ('# a\0\nttl = "20s";\n', "CONF:2: " + odd(r"\x00", 4)),
    "cr_alone": ('# a\rttl = "20s";\r', "CONF:2: " + odd(r"\x0d", 4)),
    "em_space": ('\u2003ttl = "20s";\n', "CONF:2: " + odd(r"\xe2\x80\x83", 1)),
    "typographic_quotes": ("ttl = “20s”;\n", rf"CONF:2: {odd(OPENING, 7)}: ttl = {OPENING}20s\xe2\x80\x9d;"),
    "typographic_end": ('address = "db“;\n', f"CONF:2: {odd(OPENING, 14)}: address = ..."),
    "quotes_within_quotes": (
        'address = "“db”";\n',
        f'CONF:2: address: "{OPENING}" at position 1 of its value is not printable ASCII',
    ),
    "no_break_space_in_a_string": (
        'files = ("/a\u00a0b");\n',
        r'CONF:2: files: "/a\xc2\xa0b" contains characters that are not printable ASCII',
    ),
    "single_quotes": ("ttl = '20s';\r\n", f"CONF:2: {SYNTAX}: ttl = '20s';"),
    "no_as_boolean": ("tls = no; # why\n", f"CONF:2: {SYNTAX}: tls = no;..."),
    "no_quotes": ("ttl = 20s\npriority = 5;\n", f"CONF:3: {SYNTAX}: priority = 5;"),
    "quote_not_closed": (
        'address = "db;\r\nttl = "20s";\n',
        "CONF:2: a quote is opened and not closed on this line",
    ),
    "ini_section": ('[galera-lease]\nttl = "20s";\n', f"CONF:2: {SYNTAX}"),
    "comma_missing_between_files": (
        'files = ("/etc/passwd"\n"/etc/group");\n',
        'CONF:3: files: a "," is missing between "/etc/passwd" and "/etc/group"',
    ),
    "comma_missing_between_patterns": (
        'files = ("/etc/passwd");\nignore_lines = ("^#" "^a");\n',
        'CONF:3: ignore_lines: a "," is missing between "^#" and "^a"',
    ),
    "space_after_file": (
        'files = ("/etc/passwd ");\n',
        'CONF:2: files: "/etc/passwd " ends with a space: there is no such file',
    ),
    "more_than_32_bits": (
        "priority = 4294967346;\n",
        "CONF:2: priority: 4294967346 is not between 0 and 1000",
    ),
    "leading_zero_is_not_octal": ("priority = 01001;\n", "CONF:2: priority: 1001 is not between 0 and 1000"),
    "dot_before_port": (
        'address = "10.0.0.1.9501";\n',
        "CONF:2: address: 10.0.0.1.9501 is no IP address: write four numbers up to 255 without leading zeros",
    ),
    "url_as_address": (
        'address = "http://db-1:9501/";\n',
        'CONF:2: address: "http://db-1:9501/" is a URL: write the host alone, and its '
        "port as controller_port",
    ),
}


@pytest.mark.parametrize("form", MALFORMED_FORMS)
def test_malformed_file_gets_its_message(directory, form):
    text, message = MALFORMED_FORMS[form]
    path = directory / "x.conf"
    path.write_bytes(text if isinstance(text, bytes) else (VALID_CONFIG + text).encode())
    code, out, err = run("run", "--check-config", "--config", str(path))
    assert (code, out, err.replace(str(path), "CONF")) == (2, "", message + "\n")


@pytest.mark.parametrize(
    "text",
    [
        "hunter2\n",
        "hunter2ä\n",
        "hunter2\0\n",
        "password = hunter2;\n",
        "password_file = hunter2;\n",
        "promote_command = “app -p hunter2”;\n",
        'promote_command = "app -p hunter2\u00a0";\n',
        'promote_command = "app -p hunter2" ";\n',
        'ttl = ; health_url = "https://h/hunter2";\n',
        "ttl = = # hunter2\n",
        'webhooks = ( { url = "https://h/hunter2" ) );\n',
    ],
)
def test_error_shows_no_secret(directory, text):
    code, lines = check(directory, text)
    assert code == 2 and re.match(r"CONF:\d: ", lines[0]) and "hunter" not in "".join(lines)


def test_text_in_a_string_stays_as_it_is(directory):
    text = '(a,) \\"b\\" \\"c\\" 010 4294967346 0x10 # // /* @include \\"x\\"'
    path = directory / "x.conf"
    path.write_text(VALID_CONFIG + f'controller_version = "{text}";\nprefer = ("010", "4294967346",);\n')
    values = effective_values(path)
    assert (values["controller_version"], values["prefer"]) == (text.replace("\\", ""), ["010", "4294967346"])


def test_missing_comma_between_endpoints_is_refused(directory):
    assert check(
        directory, config_text(endpoints='("unix:/run/mysqld/mysqld.sock" "unix:/run/other.sock")')
    ) == (
        2,
        [
            'CONF:1: endpoints: a "," is missing between "unix:/run/mysqld/mysqld.sock" and '
            '"unix:/run/other.sock"'
        ],
    )


def test_two_endpoints_in_one_string_are_refused(directory):
    for two in ("unix:/run/no.sock,10.0.0.2:3306", "unix:/run/no.sock 10.0.0.2:3306"):
        assert check(directory, config_text(endpoints=f'("{two}")')) == (
            2,
            [
                f'CONF:1: endpoints: "{two}" seems to be more than one: put each in its own quotes, '
                "with commas between them"
            ],
        )


OCTETS_ADVICE = "write four numbers without leading zeros"
BLANK = "begins or ends with a blank: it is taken as a part of the value"


def test_octal_endpoint_gets_a_warning(directory):
    write(directory / "p", 0o600, text="secret\n")
    code, message = check(
        directory,
        config_text(
            endpoints='("[2001:db8::1]:3306", "1.db", "10.0.0.070:3306")',
            password_file='"DIR/p"',
            tls="false",
        ),
    )
    assert (code, message[:-1]) == (
        0,
        [f"CONF:1: warning: endpoints: 10.0.0.070 is read as 10.0.0.56: {OCTETS_ADVICE}"],
    )


def test_valid_address_is_accepted(directory):
    for address in "2001:db8::1", "2001:db8::/64", "10.0.0.1:9501", "10.0.0.0/24":
        assert check(directory, config_text(address=f'"{address}"')) == (0, [])


WARNINGS = {
    "three_numbers": (
        'address = "10.0.2";\n',
        f"CONF:2: warning: address: 10.0.2 is read as 10.0.0.2: {OCTETS_ADVICE}",
    ),
    "leading_zero": (
        'health_url = "http://010.0.0.1/";\n',
        f"CONF:2: warning: health_url: 010.0.0.1 is read as 8.0.0.1: {OCTETS_ADVICE}",
    ),
    "two_addresses": (
        'address = "a,b";\n',
        'CONF:2: warning: address: "a,b" is neither one host nor one network',
    ),
    "space_after_directory": ('run_dir = "/run/x ";\n', f'CONF:2: warning: run_dir: "/run/x " {BLANK}'),
    "space_before_unit": (
        'controller_unit = " a.service";\n',
        f'CONF:2: warning: controller_unit: " a.service" {BLANK}',
    ),
    "comment_not_closed": (
        "/* ttl\npriority = 3;\n",
        'CONF:2: warning: a comment is not closed: nothing after its "/*" is read',
    ),
    "no_such_file": (
        'files = ("/nowhere/x");\n',
        'CONF:2: warning: files: there is no "/nowhere/x" on this host',
    ),
    "no_such_files": (
        'files = ("/nowhere/*.cnf");\n',
        'CONF:2: warning: files: nothing matches "/nowhere/*.cnf" on this host',
    ),
}


@pytest.mark.parametrize("form", WARNINGS)
def test_suspicious_value_gets_a_warning(directory, form):
    text, message = WARNINGS[form]
    assert check(directory, VALID_CONFIG + text) == (0, [message])


def test_full_sync_exclude_warns_of_the_pid_file(directory):
    """The sidecar adds a pid file in a synced path to the patterns, if they are fewer than 64."""

    def warnings(pid_file, patterns):
        text = config_text(
            **dict.fromkeys(("promote", "demote", "fence", "check")),
            libexec_dir=f'"{BUILD}"',
            promote_command='"/bin/true"',
            demote_command='"/bin/true"',
            pid_file=f'"{pid_file}"',
            sync='("/srv/app")',
            sync_exclude="(%s)" % ", ".join(f'"*.{n}"' for n in range(patterns)),
        )
        code, lines = check(directory, text)
        assert code == 0, lines
        return lines

    assert warnings("/srv/app/pid", 64) == [
        "CONF:1: warning: sync_exclude: has no room left for the pid file, so /srv/app/pid may be copied to "
        "the other hosts: use at most 63 patterns"
    ]
    assert warnings("/srv/app/pid", 63) == []
    assert warnings("/run/app/pid", 64) == []


def test_include_is_relative_to_the_including_file(directory):
    """A path is relative to the including file, at any depth. The working directory is only the fallback."""
    inner = directory / "conf/inner"
    inner.mkdir(parents=True)
    (directory / "conf/x.conf").write_text(VALID_CONFIG + '@include "inner/a.conf"\npriority = 2000;\n')
    (inner / "a.conf").write_bytes(b'\xef\xbb\xbf# a\r\nttl = "30s";\r\n@include "b.conf"\r\naddress = ;')
    (inner / "b.conf").write_text("restarts = 7 # the end")
    (directory / "b.conf").write_text("restarts = 8;\n")

    def run_with_option(option):
        return subprocess.run(
            [BINARY, "run", option, "--config", "conf/x.conf"],
            cwd=directory,
            capture_output=True,
            text=True,
            timeout=20,
        )

    def check_config():
        done = run_with_option("--check-config")
        return done.returncode, done.stderr.splitlines()

    assert check_config() == (2, [f"conf/inner/a.conf:4: {SYNTAX}: address = ;"])
    (inner / "a.conf").write_bytes(b'ttl = "30s";\n@include "b.conf"\n')
    assert check_config() == (2, ["conf/x.conf:3: priority: 2000 is not between 0 and 1000"])
    (directory / "conf/x.conf").write_text(VALID_CONFIG + '@include "inner/a.conf"\n')
    assert check_config() == (0, [])
    shown = next(
        line
        for line in run_with_option("--print-config").stdout.splitlines()
        if line.startswith("restarts = 7;")
    )
    assert shown.endswith("# conf/inner/b.conf:1")
    (inner / "b.conf").unlink()
    assert check_config() == (
        0,
        [
            'conf/inner/a.conf:2: warning: @include "b.conf": there is no conf/inner/b.conf, '
            "so the one in the working directory is read: write its full path"
        ],
    )
    (directory / "b.conf").unlink()
    assert check_config() == (2, ["conf/inner/a.conf:2: @include: conf/inner/b.conf cannot be read"])
    (inner / "b.conf").write_text('@include "a.conf"\n')
    code, message = check_config()
    assert code == 2 and "do the files include each other?" in message[0]
