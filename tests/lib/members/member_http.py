"""Members that serve HTTP, and requests to them."""

import json
import re

from members.sidecars import wait_value
from members.webclient import http_request

HTTP_PORT = 8008


def add_http_member(group, index, **options):
    member = group.add(index, controller_port=9500 + index, **options)
    member.options.setdefault("http_listen", f"{member.node.address}:{HTTP_PORT}")
    return member


def start_three_with_http(group):
    for index in (1, 2, 3):
        add_http_member(group, index)
    group.init().start()
    group.wait_followers()
    return group


def fetch(member, path, **options):
    return http_request(member.node, (member.node.address, HTTP_PORT), path, **options)


def status_code(member, path):
    try:
        return fetch(member, path).status
    except OSError:
        return 0


def metrics(member):
    """Maps "name{labels}" to its value. The lease label is removed."""
    found = {}
    for line in fetch(member, "/metrics").body.splitlines():
        if not line.startswith("#"):
            name, value = line.rsplit(" ", 1)
            found[re.sub(r'\{lease="[^"]*",?', "{", name).replace("{}", "")] = float(value)
    return found


def read_dashboard(member):
    reply = fetch(member, "/status.json")
    assert reply.status == 200 and reply.headers["Content-Type"] == "application/json"
    return json.loads(reply.body)


def wait_dashboard(member):
    """Waits until the dashboard has also read the history."""
    return wait_value(
        "the history", lambda: read_dashboard(member), lambda s: s["history_read_s"] is not None, 5
    )
