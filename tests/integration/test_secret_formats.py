"""Password files and webhook secrets as editors save them, and the message for each.
unit/test_db.c tests the values that are read."""

import pytest
from inputs import NO_TEXT, check, config_text, write
from program import VALID_CONFIG, run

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
def test_secret_file_is_accepted_or_its_error_explained(directory, form):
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
