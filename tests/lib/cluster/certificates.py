"""Temporary certificates and their authority, created with the openssl command."""

import datetime
import subprocess

SIGNING_CONFIG = """[ca]
default_ca = this
[this]
database = {0}/index
new_certs_dir = {0}
rand_serial = yes
unique_subject = no
default_md = sha256
policy = names
[names]
commonName = supplied
"""


def openssl(*args):
    subprocess.run(["openssl", *map(str, args)], check=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


class Authority:
    def __init__(self, directory, name="ca", days=730):
        self.dir = directory
        directory.mkdir(mode=0o755, exist_ok=True)
        self.key = directory / f"{name}.key"
        self.certificate = directory / f"{name}.pem"
        openssl(
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:prime256v1",
            "-nodes",
            "-days",
            days,
            "-keyout",
            self.key,
            "-out",
            self.certificate,
            "-addext",
            "keyUsage=critical,keyCertSign",
            "-subj",
            f"/CN=galera-lease test {name}",
        )

    def issue(self, certificate, key, subject, address=None, days=365, name=None):
        """Writes both files. With days < 0, the certificate has expired."""
        request = self.dir / "request"
        openssl(
            "req",
            "-new",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:prime256v1",
            "-nodes",
            "-keyout",
            key,
            "-out",
            request,
            "-subj",
            f"/CN={subject}",
        )
        extensions = self.dir / "extensions"
        alias = f"DNS:{name}" if name else address and f"IP:{address}"
        extensions.write_text(f"subjectAltName={alias}\n" if alias else "basicConstraints=CA:FALSE\n")
        # Only this openssl command can make an expired certificate in every version.
        signing = self.dir / "signing"
        signing.write_text(SIGNING_CONFIG.format(self.dir))
        (self.dir / "index").touch()
        now = datetime.datetime.now(datetime.timezone.utc)
        begins, ends = (
            f"{now + datetime.timedelta(days=d):%Y%m%d%H%M%SZ}" for d in (min(days - 1, -1), days)
        )
        openssl(
            "ca",
            "-batch",
            "-notext",
            "-config",
            signing,
            "-cert",
            self.certificate,
            "-keyfile",
            self.key,
            "-startdate",
            begins,
            "-enddate",
            ends,
            "-extfile",
            extensions,
            "-in",
            request,
            "-out",
            certificate,
        )


def fingerprint(certificate):
    command = ["openssl", "x509", "-noout", "-fingerprint", "-sha1", "-in", certificate]
    return subprocess.check_output(command, text=True).strip().partition("=")[2]
