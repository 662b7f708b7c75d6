"""The overview and the dashboard in Chromium."""

import time

import pytest
from chromium import Browser
from members.many_leases import WEB_PORT
from members.sidecars import wait_for

ICON = "document.querySelector('link[rel=icon]').href"
BANNER = "fetch('status.json').then((reply) => reply.json()).then(banner)"  # as at a poll in this moment
GREEN = "1a8a43"
LONG_REASON = "می\u200cخواهم 👩\u200d💻 " + "a long reason " * 16

# The cells in which a word is broken, although it would fit into a column of that width.
BROKEN_WORDS = """[...document.querySelectorAll("td:not(.reason, .comment), th")].flatMap((cell) => {
  const texts = document.createTreeWalker(cell, NodeFilter.SHOW_TEXT), broken = [];
  while (texts.nextNode())
    for (const word of texts.currentNode.data.matchAll(/[A-Za-z0-9]+/g)) {
      const range = new Range();
      range.setStart(texts.currentNode, word.index);
      range.setEnd(texts.currentNode, word.index + word[0].length);
      if (range.getClientRects().length > 1) broken.push(word[0]);
    }
  return broken;
})"""


@pytest.fixture
def browser(leases, tmp_path):
    """It runs on the third host, and all hosts serve their leases."""
    browser = Browser(leases.hosts[2].node, tmp_path)
    for host in leases.hosts:
        host.serve()
    yield browser
    browser.end()


def url(host, group=None):
    return f"http://{host.node.address}:{WEB_PORT}/" + (f"{group.lease}/" if group else "")


def assert_fits(tab):
    for width in 360, 768, 1024, 1400:
        tab.resize(width)
        assert tab.value("document.documentElement.scrollWidth - document.documentElement.clientWidth") == 0
        assert tab.value(BROKEN_WORDS) == [], width


def test_links_lead_to_each_lease_and_host(leases, browser):
    a, b = leases.add("a"), leases.add("b", hosts=(2, 1, 3))
    leases.start(a, b)
    cron = leases.add("cron", command_user="root")
    first, second, third = leases.hosts
    first.cli("run", "--lease", cron.lease, "--", "true")
    tab = browser.open(url(first))
    tab.wait_text("#headline", "All 3 leases are well")
    assert tab.texts("#leases .comment") == ["m1 leads", "m2 leads", "No command runs"]
    tab.click("#hosts a", "m2")
    wait_for("the second host", lambda: tab.value("location.href") == url(second), 10)
    tab.wait_text("#leases", b.lease)
    tab.click("#leases a", b.lease)
    tab.wait_text("#seen-from", "seen from m2")
    tab.wait_text("#members", "m3")
    tab.click("#members a", "m3")
    tab.wait_text("#seen-from", "seen from m3")
    assert (tab.value("location.href"), tab.text("#headline")) == (url(third, b), "m2 leads")
    tab.click("header a", "All leases")
    tab.wait_text("#leases", cron.lease)
    tab.click("#leases a", cron.lease)
    tab.wait_text("#jobs", "m1")

    tab = browser.open(url(first))
    for group in a, b:
        group.members[2].kill()
    tab.wait_text("#notices", f"leases: {a.lease}, {b.lease}", 30)
    assert tab.text("#notices").count("leases: ") == 1
    assert_fits(tab)


def test_dead_leader_never_leads_in_a_hold_or_a_hidden_tab(leases, browser):
    a = leases.add("a", hosts=(1, 2))
    leases.start(a)
    leader = a.members[0]
    hidden = browser.open(url(leases.hosts[0], a))
    hidden.wait_text("#headline", "m1 leads")
    wait_for("the green icon", lambda: GREEN in hidden.value(ICON), 10)
    tab = browser.open(url(leases.hosts[1], a))
    hidden.wait_text("#headline", "Not watched")
    assert "leads" not in hidden.value("document.title") and GREEN not in hidden.value(ICON)

    assert leader.cli("hold", "--for", "2m", "--reason", "x").returncode == 0
    tab.wait_text("#members-note", "none takes over")
    leader.kill()
    tab.wait_text("#headline", "m1 is silent", 10)
    assert tab.value("document.title").startswith("m1 is silent") and "unhold" not in tab.text("#verdict")
    overview = browser.open(url(leases.hosts[1]))
    overview.wait_text("#leases", "m1 is silent")
    hidden.show()
    hidden.wait_text("#headline", "does not answer")

    tab.show()
    leader.start()
    tab.wait_text("#headline", "m1 leads")
    tab.wait_text("#handovers", "m1 lost its sidecar")


def test_planned_changes_raise_no_alarm_and_texts_stay_whole(leases, browser):
    a = leases.add("a")
    a.members[2].options["priority"] = 0
    a.members[0].start()
    a.wait_leader()
    for member in a.members[1:]:
        member.start()
    leases.wait_standbys({a.lease: 1})
    tab = browser.open(url(leases.hosts[2], a))
    tab.wait_text("#members", "cannot lead")
    tab.wait_text("#headline", "m1 leads")
    seen = set()
    for number in range(6):
        done = a.members[0].cli("step-down", "--no-wait", "--reason", LONG_REASON)
        assert done.returncode == 0, done
        end = time.monotonic() + 10
        while (state := tab.value(BANNER))[1] != f"m{2 - number % 2} leads":
            seen.add(tuple(state[:2]))
            assert time.monotonic() < end, seen
        leases.wait_standbys({a.lease: 1})
    assert "bad" not in dict(seen), seen
    tab.wait_text("#handovers", LONG_REASON.strip())
    assert "…" in tab.wait_text("#events", LONG_REASON[:20])
    assert_fits(tab)
    a.members[0].cli("stop", "--reason", "new disk")
    tab.wait_text("#headline", "The lease is stopped")
    assert "by sidecar@" in tab.wait_text("#notices", "new disk")
