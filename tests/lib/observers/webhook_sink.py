"""Runs receiver.py, and reads the requests that it has received."""

import json
import pathlib
import subprocess

from members.sidecars import Raw

RECEIVER = pathlib.Path(__file__).resolve().parents[1] / "programs/receiver.py"


class WebhookSink:
    """Listens on the loopback interface of a node's host, where its sidecar can reach it."""

    def __init__(self, directory, node, certificate=None, key=None):
        self.log = directory / f"webhook-sink-{node.index}{'-tls' if certificate else ''}"
        tls_files = [str(certificate), str(key)] if certificate else []
        self.process = subprocess.Popen(
            [*node.inside(), "/usr/bin/python3", str(RECEIVER), str(self.log), *tls_files],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            text=True,
        )
        self.port = int(self.process.stdout.readline())
        self.scheme = "https" if certificate else "http"

    def url(self, path):
        return f"{self.scheme}://127.0.0.1:{self.port}{path}"

    def requests(self, path):
        """The requests for this path, in the order of arrival."""
        lines = self.log.read_text().splitlines() if self.log.exists() else []
        return [r for r in map(json.loads, lines) if r["path"] == path]

    def end(self):
        self.process.kill()
        self.process.wait()


def webhook(url, **extra):
    settings = " ".join(
        f"{k} = {json.dumps(v) if not isinstance(v, tuple) else '(' + ', '.join(map(json.dumps, v)) + ')'};"
        for k, v in ({"url": url} | extra).items()
    )
    return "{ " + settings + " }"


def webhooks(*hooks):
    return Raw(f"( {', '.join(hooks)} )")
