"""Chromium on one of the test's hosts, driven through its DevTools protocol."""

import json
import os
import signal
import subprocess

from members.sidecars import wait_value

FLAGS = """--headless --no-sandbox --disable-gpu --disable-quic --no-first-run --no-proxy-server
    --disable-background-networking --disable-component-update --disable-sync --remote-debugging-pipe"""


class Browser:
    def __init__(self, node, directory):
        self.process = subprocess.Popen(
            [*node.inside(), "sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >/dev/null', "sh", "chromium"]
            + [*FLAGS.split(), f"--user-data-dir={directory / 'browser'}"],
            env=os.environ | {"HOME": str(directory)},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        self.calls, self.unread, self.errors = 0, b"", []

    def receive(self):
        while b"\0" not in self.unread:
            more = self.process.stdout.read1()
            assert more, "Chromium has ended"
            self.unread += more
        message, _, self.unread = self.unread.partition(b"\0")
        return json.loads(message)

    def call(self, method, session=None, **params):
        self.calls += 1
        request = {"id": self.calls, "method": method, "params": params}
        self.process.stdin.write(json.dumps(request | ({"sessionId": session} if session else {})).encode())
        self.process.stdin.write(b"\0")
        self.process.stdin.flush()
        while (message := self.receive()).get("id") != self.calls:
            text = json.dumps(message)
            if "exceptionThrown" in text or "TypeError" in text or "Content Security Policy" in text:
                self.errors.append(message)
        assert "error" not in message, message
        return message["result"]

    def open(self, url):
        """A new tab, which hides the earlier ones."""
        return Tab(self, url)

    def end(self):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.communicate()
        assert self.errors == []


class Tab:
    def __init__(self, browser, url):
        self.browser = browser
        target = browser.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = browser.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        self.call("Runtime.enable")
        self.call("Log.enable")
        self.call("Page.navigate", url=url)

    def call(self, method, **params):
        return self.browser.call(method, self.session, **params)

    def value(self, expression):
        reply = self.call("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        return reply["result"].get("value")

    def text(self, selector):
        return self.value(f"document.querySelector({json.dumps(selector)})?.innerText") or ""

    def texts(self, selector):
        return self.value(f"[...document.querySelectorAll({json.dumps(selector)})].map((e) => e.innerText)")

    def wait_text(self, selector, part, timeout=15):
        return wait_value(f"{part} in {selector}", lambda: self.text(selector), lambda t: part in t, timeout)

    def click(self, selector, text):
        links = f"[...document.querySelectorAll({json.dumps(selector)})]"
        assert self.value(f"{links}.find((a) => a.innerText === {json.dumps(text)}).click() ?? 1") == 1

    def show(self):
        self.call("Page.bringToFront")

    def resize(self, width):
        self.call(
            "Emulation.setDeviceMetricsOverride", width=width, height=900, deviceScaleFactor=1, mobile=False
        )
