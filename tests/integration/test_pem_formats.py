"""Certificates and keys in each format, and the message for each."""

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
    own, key = (d / "own.pem").read_bytes(), (d / "own.key").read_bytes()
    (d / "crlf.pem").write_bytes(own.replace(b"\n", b"\r\n"))
    (d / "crlf.key").write_bytes(key.replace(b"\n", b"\r\n"))
    (d / "both.pem").write_bytes(key + own)
    (d / "bom.pem").write_bytes(b"\xef\xbb\xbf" + own)
    (d / "bom.key").write_bytes(b"\xef\xbb\xbf" + key)
    (d / "truncated.pem").write_bytes(own + own[:300])
    return d


OLD_OPENSSL = subprocess.call(["pkg-config", "--atleast-version=3", "libcrypto"]) != 0
NO_CERT = "is not PEM, or has a damaged certificate or none"
NO_KEY = "is not PEM, or has no private key without a pass phrase"
PEM = [  # tls_cert, tls_key, and the error of each
    ("own.pem", "own.key", None, None),
    ("crlf.pem", "crlf.key", None, None),
    ("both.pem", "both.pem", None, None),
    ("der.cer", "der.key", NO_CERT, NO_KEY),
    ("own.pem", "encrypted.key", None, NO_KEY),
    ("own.key", "own.pem", NO_CERT, NO_KEY),
    ("bom.pem", "bom.key", *((NO_CERT, NO_KEY) if OLD_OPENSSL else (None, None))),
    ("truncated.pem", "own.key", NO_CERT, None),
    ("own.pem", "other.key", None, "is not the key of DIR/own.pem"),
]


@pytest.mark.parametrize("cert, key, cert_error, key_error", PEM, ids=[f"{row[0]}-{row[1]}" for row in PEM])
def test_pem_file_is_accepted_or_its_error_explained(directory, pem, cert, key, cert_error, key_error):
    text = f'tls_ca = "{pem}/own.pem";\ntls_cert = "{pem}/{cert}";\ntls_key = "{pem}/{key}";\n'
    expected = [
        f"CONF:{line}: {name}: DIR/{file} {message}"
        for line, name, file, message in ((3, "tls_cert", cert, cert_error), (4, "tls_key", key, key_error))
        if message
    ]
    code, message = check(directory, VALID_CONFIG + text)
    assert (code, [line.replace(str(pem), "DIR") for line in message]) == (2 if expected else 0, expected)
