"""Each kind of file as editors, Windows and spreadsheets save it. It must work like the clean file, or give
an error with file and line."""

import json
import pathlib
import subprocess

import pytest
from inputs import check, config_text, mkdir, write
from program import BINARY, BUILD, HOOK_DIR, VALID_CONFIG, run

# ---- a configuration

CLEAN = VALID_CONFIG + '# für alle\nttl = "12s";\nfiles = ("/etc/passwd", "/etc/group");\naddress = "db-1";\n'


ACCEPTED = {
    "crlf": lambda t: t.replace("\n", "\r\n").encode(),
    "cr_alone": lambda t: t.replace("\n", "\r").encode(),
    "byte_order_mark": lambda t: t.encode("utf-8-sig"),
    "byte_order_mark_and_crlf": lambda t: t.replace("\n", "\r\n").encode("utf-8-sig"),
    "latin1": lambda t: t.encode("latin-1"),
    "no_last_newline": lambda t: t.rstrip("\n").encode(),
    "comment_last_without_newline": lambda t: (t + "# the end").encode(),
    "slash_comment_last": lambda t: (t + "// the end").encode(),
    "blanks_at_line_ends": lambda t: t.replace("\n", "  \t\n").encode(),
    "unicode_spaces": lambda t: t.replace(" = ", "\u00a0=\u2003").replace("\n", "\u00a0\n").encode(),
    "no_break_space_in_latin1": lambda t: t.replace(" = ", "\u00a0= ").encode("latin-1"),
    "tabs": lambda t: t.replace(" = ", "\t=\t").encode(),
    "empty_lines": lambda t: ("\n\n" + t.replace("\n", "\n\n\n")).encode(),
    "trailing_comma": lambda t: t.replace('"/etc/group")', '"/etc/group" , )').encode(),
    "extra_commas": lambda t: (
        t.replace('"/etc/passwd",', '"/etc/passwd",,').replace('"/etc/group")', '"/etc/group",\n,)').encode()
    ),
    "split_string": lambda t: t.replace('"/etc/passwd"', '"/etc/" \n "passwd"').encode(),
}


def values(path):
    """The effective values, without their source locations."""
    code, out, err = run("run", "--print-config", "--json", "--config", str(path))
    assert (code, err) == (0, ""), err
    return {option["name"]: option["value"] for option in json.loads(out)["options"]}


@pytest.mark.parametrize("form", ACCEPTED)
def test_equivalent_encoding_is_accepted(directory, form):
    path = directory / "x.conf"
    path.write_text(CLEAN)
    clean = values(path)
    assert clean["ttl"] == "12s"
    path.write_bytes(ACCEPTED[form](CLEAN))
    assert values(path) == clean
    assert run("run", "--check-config", "--config", str(path))[::2] == (0, "")


NO_TEXT = "is not plain text, but UTF-16 or a binary file: save it as UTF-8"
OTHER_QUOTE = 'is the wrong kind of quote: write "..."'
REFUSED = {  # text to append to VALID_CONFIG, or the whole file as bytes
    "utf16": (CLEAN.encode("utf-16"), f"CONF: {NO_TEXT}"),
    "utf16_without_mark": (CLEAN.encode("utf-16-be"), f"CONF: {NO_TEXT}"),
    "typographic_quotes": ("ttl = “20s”;\n", f"CONF:2: ttl: “ {OTHER_QUOTE}"),
    "german_quotes": ("ttl = „20s“;\n", f"CONF:2: ttl: „ {OTHER_QUOTE}"),
    "french_quotes": ("ttl = «20s»;\n", f"CONF:2: ttl: « {OTHER_QUOTE}"),
    "single_quotes": ("ttl = '20s';\n", f"CONF:2: ttl: ' {OTHER_QUOTE}"),
    "quotes_within_quotes": (
        'address = "“db”";\n',
        'CONF:2: address: "“db”" contains characters that are not printable ASCII',
    ),
    "no": ("tls = no;\n", "CONF:2: tls: no is neither true nor false"),
    "yes": ("standalone = Yes\n", "CONF:2: standalone: Yes is neither true nor false"),
    "on": ("require_match = on;\n", "CONF:2: require_match: on is neither true nor false"),
    "no_quotes": ("ttl = 20s\npriority = 5;\n", 'CONF:2: ttl: 20s needs quotes around it: "20s"'),
    "no_quotes_around_an_address": (
        "address = 10.0.0.1;\n",
        'CONF:2: address: 10.0.0.1 needs quotes around it: "10.0.0.1"',
    ),
    "no_quotes_around_a_path": (
        "password_file = /etc/x;\n",
        'CONF:2: password_file: /etc/x needs quotes around it: "/etc/x"',
    ),
    "quote_not_closed": (
        'address = "db;\nttl = "20s";\n',
        "CONF:2: a quote is opened and not closed on this line",
    ),
    "bracket_not_closed": (
        'files = ("/etc/passwd"\nttl = "20s";\n',
        'CONF:3: files: a "," or the ")" that ends its list is missing before "ttl"',
    ),
    "bracket_not_closed_at_the_end": (
        'files = ("/etc/passwd"\n',
        'CONF:3: files: the ")" that ends its list is missing',
    ),
    "brace_not_closed": ('webhooks = ( { url = "http://h"; );\n', 'CONF:2: a "}" is missing before the ")"'),
    "extra_semicolon": ('ttl = "20s";;\n', 'CONF:2: there is an extra ";"'),
    "value_missing": ("ttl =\npriority = 5;\n", "CONF:2: ttl: its value is missing"),
    "no_equals_sign": ('ttl "20s";\n', 'CONF:2: ttl: a "=" is missing after it'),
    "a_section": (
        '[galera-lease]\nttl = "20s";\n',
        'CONF:2: "[" is found where an option name is expected, as in: ttl = "10s";',
    ),
    "a_spreadsheet": (
        '"ttl = ""20s"";"\n',
        'CONF:2: ""ttl = "" is found where an option name is expected, as in: ttl = "10s";',
    ),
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
    "a_dot_before_the_port": (
        'address = "10.0.0.1.9501";\n',
        "CONF:2: address: 10.0.0.1.9501 is no IP address: write four numbers up to 255 without leading zeros",
    ),
    "a_url_for_an_address": (
        'address = "http://db-1:9501/";\n',
        'CONF:2: address: "http://db-1:9501/" is a URL: write the host alone, and its '
        "port as controller_port",
    ),
}


@pytest.mark.parametrize("form", REFUSED)
def test_bad_encoding_is_refused(directory, form):
    text, message = REFUSED[form]
    path = directory / "x.conf"
    path.write_bytes(text if isinstance(text, bytes) else (VALID_CONFIG + text).encode())
    code, out, err = run("run", "--check-config", "--config", str(path))
    assert (code, out, err.replace(str(path), "CONF")) == (2, "", message + "\n")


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


def test_include_is_relative_to_the_including_file(directory):
    """A path is relative to the including file, at any depth. The working directory is only the fallback."""
    inner = directory / "conf/inner"
    inner.mkdir(parents=True)
    (directory / "conf/x.conf").write_text(VALID_CONFIG + '@include "inner/a.conf"\npriority = 2000;\n')
    (inner / "a.conf").write_bytes(b'\xef\xbb\xbf# a\r\nttl = "30s";\r\n@include "b.conf"\r\naddress = ;')
    (inner / "b.conf").write_text("restarts = 7 # the end")
    (directory / "b.conf").write_text("restarts = 8;\n")

    def print_or_check(option):
        return subprocess.run(
            [BINARY, "run", option, "--config", "conf/x.conf"],
            cwd=directory,
            capture_output=True,
            text=True,
            timeout=20,
        )

    def check_config():
        done = print_or_check("--check-config")
        return done.returncode, done.stderr.splitlines()

    assert check_config() == (2, ["conf/inner/a.conf:4: address: its value is missing"])
    (inner / "a.conf").write_bytes(b'ttl = "30s";\n@include "b.conf"\n')
    assert check_config() == (2, ["conf/x.conf:3: priority: 2000 is not between 0 and 1000"])
    (directory / "conf/x.conf").write_text(VALID_CONFIG + '@include "inner/a.conf"\n')
    assert check_config() == (0, [])
    shown = next(
        line
        for line in print_or_check("--print-config").stdout.splitlines()
        if line.startswith("restarts = 7;")
    )
    assert shown.endswith("# conf/inner/b.conf:1")
    (inner / "b.conf").unlink()
    assert check_config() == (
        0,
        [
            'conf/inner/a.conf:2: warning: @include "b.conf": there is no conf/inner/b.conf, '
            "so the one in the working folder is read: write its full path"
        ],
    )
    (directory / "b.conf").unlink()
    assert check_config() == (2, ["conf/inner/a.conf:2: @include: conf/inner/b.conf cannot be read"])
    (inner / "b.conf").write_text('@include "a.conf"\n')
    code, message = check_config()
    assert code == 2 and "do the files include each other?" in message[0]


# ---- a password, a webhook's secret: unit/test_db.c tests the values that are read

QUOTED = "warning: {} has quotes around the password: they count as part of it"
HIDDEN = "warning: {} has a character that is invisible or not UTF-8: it counts as part of the password"
SECRETS = {
    "clean": (b"secret\n", None),
    "no_newline": (b"secret", None),
    "crlf": (b"secret\r\n", None),
    "byte_order_mark": (b"\xef\xbb\xbfsecret\n", None),
    "trailing_empty_lines": (b"secret\n\r\n \n", None),
    "trailing_space": (
        b"secret \n",
        "warning: {} begins or ends with a space: the space counts as part of the password",
    ),
    "utf8": ("voilà\n".encode(), None),
    "quotes": (b'"secret"\n', QUOTED),
    "typographic_quotes": ("“secret”\n".encode(), QUOTED),
    "no_break_space": ("secret\u00a0\n".encode(), HIDDEN),
    "zero_width_space": ("\u200bsecret\n".encode(), HIDDEN),
    "latin1": ("voilà\n".encode("latin-1"), HIDDEN),
    "two_lines": (b"c2VjcmV0\nIQ==\n", "warning: {} has more than one line: only the first is used"),
    "utf16": ("secret\n".encode("utf-16"), "{} " + NO_TEXT),
    "only_a_newline": (
        b"\r\n",
        "{} contains no usable password: one line of at most 255 printable characters",
    ),
}


@pytest.mark.parametrize("form", SECRETS)
def test_secret_file_forms_get_their_message(directory, form):
    data, message = SECRETS[form]
    (directory / "p").write_bytes(data)
    (directory / "p").chmod(0o600)
    refused = message is not None and not message.startswith("warning")
    for text, name in (
        ('password_file = "DIR/p";\n', "password_file"),
        ('webhooks = ( { url = "http://h"; secret_file = "DIR/p"; } );\n', "webhooks: secret_file"),
    ):
        expected = []
        if message:
            kind, _, rest = message.rpartition("warning: ")
            expected = [
                f"CONF:2: {'warning: ' if 'warning: ' in message else ''}{name}: {rest.format('DIR/p')}"
            ]
        assert check(directory, VALID_CONFIG + text) == (2 if refused else 0, expected)


def test_check_shows_warnings(directory):
    """They explain an "Access denied"."""
    write(directory / "p", 0o600, text="secret \n")
    check(
        directory,
        config_text(
            password_file='"DIR/p"', endpoints='("unix:DIR/none",)', state_dir='"DIR"', run_dir='"DIR"'
        ),
    )
    out = run("check", "--config", str(directory / "x.conf"), "--timeout", "1s")[1]
    assert any(
        line.startswith("WARN") and "begins or ends with a space" in line for line in out.splitlines()
    ), out


# ---- certificates and keys


@pytest.fixture(scope="module")
def pem(tmp_path_factory):
    """Every form of one certificate and its key."""
    d = tmp_path_factory.mktemp("pem")

    def openssl(*args):
        subprocess.run(["openssl", *args], cwd=d, check=True, capture_output=True)

    for name in ("own", "other"):
        openssl(
            "req",
            "-x509",
            "-newkey",
            "rsa:2048",
            "-nodes",
            "-subj",
            f"/CN={name}",
            "-keyout",
            f"{name}.key",
            "-out",
            f"{name}.pem",
        )
    openssl("x509", "-in", "own.pem", "-outform", "DER", "-out", "der.cer")
    openssl("pkey", "-in", "own.key", "-outform", "DER", "-out", "der.key")
    openssl("pkey", "-in", "own.key", "-aes256", "-passout", "pass:x", "-out", "locked.key")
    openssl(
        "pkey", "-in", "own.key", "-aes256", "-passout", "pass:x", "-traditional", "-out", "locked-old.key"
    )
    openssl(
        "pkcs12", "-export", "-in", "own.pem", "-inkey", "own.key", "-passout", "pass:x", "-out", "both.pfx"
    )
    own, key = (d / "own.pem").read_bytes(), (d / "own.key").read_bytes()
    (d / "crlf.pem").write_bytes(own.replace(b"\n", b"\r\n"))
    (d / "crlf.key").write_bytes(key.replace(b"\n", b"\r\n"))
    (d / "both.pem").write_bytes(key + own)
    (d / "marked.pem").write_bytes(b"\xef\xbb\xbf" + own)
    (d / "marked.key").write_bytes(b"\xef\xbb\xbf" + key)
    (d / "utf16.pem").write_bytes(own.decode().encode("utf-16"))
    (d / "text.pem").write_text("to be done\n")
    return d


OLD_OPENSSL = subprocess.call(["pkg-config", "--atleast-version=3", "libcrypto"]) != 0
BOM_ERROR = "this OpenSSL cannot read a byte-order mark: save the file without one" if OLD_OPENSSL else None
BOM_ERROR_AT_LINE_1 = BOM_ERROR and f"is damaged at line 1: {BOM_ERROR}"
ENCRYPTED = (
    "is encrypted, and the sidecar cannot ask for its pass phrase: openssl pkey -in {} -out NEW writes it "
    "without one"
)
PEM = [  # tls_cert, tls_key, and the error of each
    ("own.pem", "own.key", None, None),
    ("crlf.pem", "crlf.key", None, None),
    ("both.pem", "both.pem", None, None),
    (
        "der.cer",
        "der.key",
        "is DER, not PEM: openssl x509 -inform DER -in {} -out NEW converts it",
        "is DER, not PEM: openssl pkey -inform DER -in {} -out NEW converts it",
    ),
    (
        "both.pfx",
        "both.pfx",
        "is PKCS #12, not PEM: openssl pkcs12 -in {} -nokeys -out NEW converts it",
        "is PKCS #12, not PEM: openssl pkcs12 -in {} -nocerts -nodes -out NEW converts it",
    ),
    ("own.pem", "locked.key", None, ENCRYPTED),
    ("own.pem", "locked-old.key", None, ENCRYPTED),
    ("own.key", "own.pem", "contains a key, and no certificate", "contains a certificate, and no key"),
    ("marked.pem", "marked.key", BOM_ERROR_AT_LINE_1, BOM_ERROR_AT_LINE_1),
    ("utf16.pem", "own.key", "is UTF-16: save it as UTF-8", None),
    (
        "text.pem",
        "text.pem",
        "contains no certificate as PEM (-----BEGIN CERTIFICATE-----)",
        "contains no private key as PEM (-----BEGIN PRIVATE KEY-----)",
    ),
    ("own.pem", "other.key", None, "is not the key of DIR/own.pem"),
]


@pytest.mark.parametrize("cert, key, cert_error, key_error", PEM, ids=[f"{row[0]}-{row[1]}" for row in PEM])
def test_pem_file_forms_get_their_message(directory, pem, cert, key, cert_error, key_error):
    text = f'tls_ca = "{pem}/own.pem";\ntls_cert = "{pem}/{cert}";\ntls_key = "{pem}/{key}";\n'
    expected = [
        f"CONF:{line}: {name}: DIR/{file} {message.format(f'DIR/{file}')}"
        for line, name, file, message in ((3, "tls_cert", cert, cert_error), (4, "tls_key", key, key_error))
        if message
    ]
    code, message = check(directory, VALID_CONFIG + text)
    assert (code, [line.replace(str(pem), "DIR") for line in message]) == (2 if expected else 0, expected)


BEGIN_NOT_ALONE = "-----BEGIN ...----- must stand alone on its line, with nothing before it"
INCOMPLETE = "the block is incomplete, or its -----END ...----- is not alone on its line"
BUNDLES = {  # the text after a valid certificate, and the error at its first line
    "clean": (lambda t: "\n# the next\n" + t, None),
    "byte_order_mark": (lambda t: "\ufeff" + t, BOM_ERROR),
    "commented_out": (lambda t: "# " + t.replace("\n", "\n# "), None),
    "indented": (lambda t: "  " + t.replace("\n", "\n  "), BEGIN_NOT_ALONE),
    "in_one_line": (lambda t: t.replace("\n", " "), BEGIN_NOT_ALONE),
    "cut": (lambda t: t[:300], INCOMPLETE),
    "a_line_lost": (lambda t: t.replace(t.splitlines(True)[5], ""), INCOMPLETE),
    "joined_without_a_newline": (lambda t: t.rstrip() + t, INCOMPLETE),
}


@pytest.mark.parametrize("form", BUNDLES)
def test_ca_bundle_forms_get_their_message(directory, pem, form):
    transform, message = BUNDLES[form]
    own = (pem / "own.pem").read_text()
    (directory / "ca").write_bytes((own + transform(own)).encode())
    expected = (
        (2, [f"CONF:2: tls_ca: DIR/ca is damaged at line {len(own.splitlines()) + 1}: {message}"])
        if message
        else (0, [])
    )
    assert check(directory, VALID_CONFIG + 'tls_ca = "DIR/ca";\n') == expected


# ---- hooks

CRLF_ERROR = "DIR/hook has Windows line endings, so it cannot be started: sed -i 's/\\r$//' DIR/hook fixes it"
HOOKS = {
    "clean": (b"#!/bin/sh\nexit 0\n", None),
    "no_last_newline": (b"#!/bin/sh", None),
    "blanks_and_an_option": (b"#! /bin/sh -e \nexit 0\n", None),
    "crlf": (b"#!/bin/sh\r\nexit 0\r\n", CRLF_ERROR),
    "crlf_and_env": (b"#!/usr/bin/env python3\r\n", CRLF_ERROR),
    "cr_alone": (
        b"#!/bin/sh\rexit 0\r",
        "DIR/hook has CR as its line ends, so it cannot be started: sed -i 's/\\r/\\n/g' DIR/hook fixes it",
    ),
    "harmless_crlf": (b"#!/usr/bin/env python3\npass\r\n", None),
    "no_first_line": (
        b"exit 0\n",
        "DIR/hook cannot be started: it does not begin with the program that runs it, like #!/bin/sh",
    ),
    "comment_first": (
        b"# a hook\n#!/bin/sh\n",
        "DIR/hook cannot be started: it does not begin with the program that runs it, like #!/bin/sh",
    ),
    "no_such_program": (
        b"#!/usr/bin/bsh\n",
        'DIR/hook cannot be started: its first line names "/usr/bin/bsh": No such file or directory',
    ),
    "byte_order_mark": (
        b"\xef\xbb\xbf#!/bin/sh\n",
        "DIR/hook cannot be started: it begins with a byte-order mark: save it without one",
    ),
    "utf16": ("#!/bin/sh\n".encode("utf-16"), "DIR/hook cannot be started: it is UTF-16: save it as UTF-8"),
    "empty": (b"", "DIR/hook cannot be started: it is empty"),
    "a_program": (pathlib.Path("/bin/true").read_bytes(), None),
}


@pytest.mark.parametrize("form", HOOKS)
def test_hook_file_forms_get_their_message(directory, form):
    data, message = HOOKS[form]
    write(directory / "hook", 0o755)
    (directory / "hook").write_bytes(data)
    assert check(directory, config_text(promote='"DIR/hook"')) == (
        (2, [f"CONF:1: promote: hook refused: {message}"]) if message else (0, [])
    )


def test_hook_with_crlf_lines_is_refused(directory):
    hooks = mkdir(directory / "h", 0o755)
    write(hooks / "1", 0o755, text="#!/bin/sh\n# stop\r\nexit 0\r\n")
    for hook in '"DIR/h/1"', '"DIR/h"':
        assert check(directory, config_text(demote=hook)) == (
            0,
            [
                "CONF:1: warning: demote: line 3 of DIR/h/1 has the line end of Windows, "
                "which the shell takes as a part of the last word: "
                "sed -i 's/\\r$//' DIR/h/1 fixes it"
            ],
        )
    write(hooks / "2", 0o755, text="")  # the warning hides nothing worse
    assert check(directory, config_text(demote='"DIR/h"')) == (
        2,
        ["CONF:1: demote: hook refused: DIR/h/2 cannot be started: it is empty"],
    )


# ---- the hooks' own files: test_hook_conf.py tests every form

CONFS = {
    "crlf": (b'COMMAND="/bin/sleep 600"\r\n', 0, None),
    "another_file_and_a_limit": (
        b'. /etc/os-release\nulimit -n 100\nCOMMAND="/bin/sleep $(echo 600)"\n',
        0,
        None,
    ),
    "misspelt": (
        b'\nCOMAND="/bin/sleep 600"\n',
        2,
        "DIR/process.conf does not set COMMAND, although line 2 seems to try",
    ),
    "no_such_program": (
        b'COMMAND="/usr/sbin/cmmon --nodaemon"\n',
        2,
        "DIR/process.conf: line 1: COMMAND: there is no program /usr/sbin/cmmon, or it is not executable",
    ),
    "missing": (None, 0, "warning: DIR/process.conf cannot be read: No such file or directory"),
}


@pytest.mark.parametrize("form", CONFS)
def test_hook_configuration_is_checked_once(directory, form):
    """The hook is called once, although it serves as all four hooks. Its directory also has a script
    without a configuration, and a backup. The directory's name is not read as a pattern."""
    data, code, message = CONFS[form]
    if data is not None:
        (directory / "process.conf").write_bytes(data)
    hooks = mkdir(directory / "hooks[1]", 0o755)
    write(hooks / "10-own", 0o755, text="#!/bin/sh\necho must not run\nexit 1\n")
    write(hooks / "20-process", 0o755, text=(HOOK_DIR / "process").read_text())
    hook_options = {name: '"DIR/hooks[1]"' for name in ("promote", "demote", "fence", "check")}
    directories = {"state_dir": '"DIR"', "libexec_dir": f'"{BUILD}/sidecar/guardian"'}
    assert check(directory, config_text(**hook_options, **directories)) == (
        code,
        [message] if message else [],
    )
