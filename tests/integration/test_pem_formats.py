"""Certificates, keys and CA bundles in each format, and the message for each."""

import subprocess

import pytest
from inputs import check
from program import VALID_CONFIG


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
    openssl("pkey", "-in", "own.key", "-aes256", "-passout", "pass:x", "-out", "encrypted.key")
    openssl(
        "pkey", "-in", "own.key", "-aes256", "-passout", "pass:x", "-traditional", "-out", "encrypted-old.key"
    )
    openssl(
        "pkcs12", "-export", "-in", "own.pem", "-inkey", "own.key", "-passout", "pass:x", "-out", "both.pfx"
    )
    own, key = (d / "own.pem").read_bytes(), (d / "own.key").read_bytes()
    (d / "crlf.pem").write_bytes(own.replace(b"\n", b"\r\n"))
    (d / "crlf.key").write_bytes(key.replace(b"\n", b"\r\n"))
    (d / "both.pem").write_bytes(key + own)
    (d / "bom.pem").write_bytes(b"\xef\xbb\xbf" + own)
    (d / "bom.key").write_bytes(b"\xef\xbb\xbf" + key)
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
    ("own.pem", "encrypted.key", None, ENCRYPTED),
    ("own.pem", "encrypted-old.key", None, ENCRYPTED),
    ("own.key", "own.pem", "contains a key, and no certificate", "contains a certificate, and no key"),
    ("bom.pem", "bom.key", BOM_ERROR_AT_LINE_1, BOM_ERROR_AT_LINE_1),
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
def test_pem_file_is_accepted_or_its_error_explained(directory, pem, cert, key, cert_error, key_error):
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
    "truncated": (lambda t: t[:300], INCOMPLETE),
    "line_missing": (lambda t: t.replace(t.splitlines(True)[5], ""), INCOMPLETE),
    "joined_without_a_newline": (lambda t: t.rstrip() + t, INCOMPLETE),
}


@pytest.mark.parametrize("form", BUNDLES)
def test_ca_bundle_is_accepted_or_its_error_explained(directory, pem, form):
    transform, message = BUNDLES[form]
    own = (pem / "own.pem").read_text()
    (directory / "ca").write_bytes((own + transform(own)).encode())
    expected = (
        (2, [f"CONF:2: tls_ca: DIR/ca is damaged at line {len(own.splitlines()) + 1}: {message}"])
        if message
        else (0, [])
    )
    assert check(directory, VALID_CONFIG + 'tls_ca = "DIR/ca";\n') == expected
