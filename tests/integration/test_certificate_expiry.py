"""Which certificate files check warns about. No database is needed."""

import json
import pathlib
import sys

import pytest
from program import VALID_CONFIG, run

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from cluster.certificates import Authority  # noqa: E402


def certificate_warnings(directory, option, *certificates):
    """CERTIFICATES: the name and the days of each one in the file."""
    authority, cert, key = Authority(directory), directory / "one.pem", directory / "one.key"
    with open(directory / "all.pem", "w") as file:
        for name, days in certificates:
            authority.issue(cert, key, name, days=days)
            file.write(cert.read_text())
    (directory / "x.conf").write_text(
        f'{VALID_CONFIG}{option} = "{directory}/all.pem";\n{REQUIRED_OPTIONS[option].format(key)}\n'
    )
    findings = json.loads(run("check", "--json", "--config", str(directory / "x.conf"))[1])["findings"]
    assert any(f["topic"] == "endpoint" for f in findings), findings  # the configuration was read
    return [f["text"].split(" on 20")[0] for f in findings if f["topic"] == "certificate"]


REQUIRED_OPTIONS = {
    "tls_ca": "",
    "health_ca": 'health_url = "https://localhost/";',
    "http_tls_cert": 'http_tls_key = "{}"; http_listen = "127.0.0.1:8008";',
}


@pytest.mark.parametrize(
    "option, certificates, expected",
    [
        ("tls_ca", [("a", 15)], None),
        ("tls_ca", [("a", 13)], "the CA certificate /CN=a expires"),
        ("tls_ca", [("a", -1)], "the CA certificate /CN=a expired"),
        ("tls_ca", [("a", 300), ("b", 13), ("c", -1)], "the CA certificate /CN=b expires"),
        ("tls_ca", [("a", 13), ("a", 300)], None),
        ("tls_ca", [("a", -1), ("b", 300)], None),
        ("health_ca", [("a", 13)], "the CA certificate /CN=a expires"),
        ("http_tls_cert", [("a", 300), ("issuer", -1)], "the HTTP certificate /CN=issuer expired"),
    ],
)
def test_warning_names_the_first_needed_certificate_to_expire(tmp_path, option, certificates, expected):
    assert certificate_warnings(tmp_path, option, *certificates) == ([expected] if expected else [])
