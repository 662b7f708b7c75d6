"use strict";
// What both pages share. They poll status.json while they are visible.
// Untrusted text becomes text nodes only, never HTML.

const PAUSE_MS = 2000, FIRST_PAUSE_MS = 400, TIMEOUT_MS = 5000;
const $ = (id) => document.getElementById(id);

// ---- the document

// Updates the children of a node. Each is a text, or [tag, attributes, ...children]. Only differences are
// applied, so focus and selection stay, and a screen reader announces only what is new.
function patch(parent, children) {
  children = children.filter((w) => w !== null && w !== "");
  children.forEach((w, i) => {
    let node = parent.childNodes[i];
    const text = typeof w === "string";
    if (!node || (text ? node.nodeType !== Node.TEXT_NODE : node.localName !== w[0])) {
      const fresh = text ? document.createTextNode("") : document.createElement(w[0]);
      node ? node.replaceWith(fresh) : parent.append(fresh);
      node = fresh;
    }
    if (text) {
      if (node.data !== w) node.data = w;
      return;
    }
    const [, attributes, ...inner] = w;
    for (const name of node.getAttributeNames()) if (!(name in attributes)) node.removeAttribute(name);
    for (const [name, value] of Object.entries(attributes))
      if (node.getAttribute(name) !== value) node.setAttribute(name, value);
    patch(node, inner);
  });
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

const cell = (kind, ...children) => ["td", { role: "cell", ...(kind ? { class: kind } : {}) }, ...children];
const labelled = (label, kind, text) =>
  ["td", { role: "cell", class: kind, ...(text ? { "data-label": label } : {}) }, text];
const badge = (kind, text) => ["span", { class: "badge " + kind }, text];
const command = (text) => ["code", {}, text];

// ---- texts

function duration(s) {
  if (s < 1) return "0 s";
  if (s < 120) return `${Math.floor(s)} s`;
  if (s < 7200) return `${Math.floor(s / 60)} min`;
  if (s < 172800) return `${Math.floor(s / 3600)} h`;
  return `${Math.floor(s / 86400)} days`;
}
const capitalize = (text) => text.replace(/^./, (c) => c.toUpperCase());
const ago = (s) => (s < 2 ? "now" : `${duration(s)} ago`);
const seconds = (at) => Date.parse(at.replace(" ", "T") + "Z") / 1000; // all times are UTC
const between = (from, to) => duration(Math.max(0, seconds(to) - seconds(from)));
const clock = (at) => at.slice(11, 19);
// Omits the date if it is today.
const when = (at, now) => (at.slice(0, 10) === now.slice(0, 10) ? clock(at) : at.slice(0, 19)) + " UTC";

// ---- a lease

// The followers that could take over in the promised time.
const standbys = (s) => s.members.filter((m) => m.can_take_over);
const hasWarning = (s, code) => s.warnings.some((w) => w.code === code);
const hasFailure = (s) => s.warnings.some((w) => w.level === "FAIL");

// The colour, and who leads in a few words. A lease is free for a moment in each handover.
function whoLeads(s) {
  if (s.state === "commands") return ["good", s.holder ? `${s.holder} runs a command` : "No command runs"];
  if (s.state === "nobody" && typeof s.retired_by === "string") return ["warn", "The lease is retired"];
  if (s.stopped && ["nobody", "stopping", "silent"].includes(s.state)) return ["warn", "The lease is stopped"];
  switch (s.state) {
    case "leads":
      return [s.members.find((m) => m.name === s.holder)?.starting ? "warn" : "good", `${s.holder} leads`];
    case "starting": return ["warn", `${s.holder} is about to lead`];
    case "stopping": return ["warn", `${s.holder} stops its controller`];
    case "silent": return ["bad", `${s.holder} is silent`];
    case "nobody": return [hasFailure(s) ? "bad" : "warn", "No member holds the lease"];
    default: return ["bad", "This sidecar cannot tell who leads"];
  }
}

const warningNotice = (w) => ["p", { class: w.level === "FAIL" ? "notice bad" : "notice warn" },
  ["strong", {}, w.text],
  w.leases ? ["span", { class: "action" }, `leases: ${w.leases}`] : null,
  w.action ? ["span", { class: "action" }, `do: ${w.action}`] : null];

// ---- the whole page

const COLOURS = { good: "#1a8a43", warn: "#d98200", bad: "#d3222f", unknown: "#78828d" };

function showHeadline(kind, text, detail, subject) {
  document.title = `${text} – ${subject}`;
  if ($("verdict").className !== kind) $("verdict").className = kind;
  patch($("headline"), [text]);
  patch($("detail"), detail);
  const icon = `data:image/svg+xml,<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 8 8">` +
    `<circle cx="4" cy="4" r="4" fill="${COLOURS[kind].replace("#", "%23")}"/></svg>`;
  const link = document.querySelector("link[rel=icon]");
  if (link.getAttribute("href") !== icon) link.setAttribute("href", icon);
}

// `show` may return a shorter pause. A browser delays the timers of a hidden page by up to a minute, so such
// a page does not poll, and claims nothing.
function poll(show, subjectOf, silence) {
  let last = null, timer = 0, request = null;

  function showOld(kind, text, advice) {
    document.body.className = "old-database old-sidecar";
    showHeadline(kind, text, [last && `What stands below is from ${clock(last.now)} UTC. `, advice],
      last ? subjectOf(last) : "galera-lease");
  }

  async function refresh() {
    const own = request = new AbortController();
    let pause;
    try {
      const reply = await fetch("status.json", { credentials: "omit", signal: AbortSignal.timeout(TIMEOUT_MS) });
      if (!reply.ok) throw new Error(reply.status);
      const data = await reply.json();
      own.signal.throwIfAborted();
      pause = show(last = data);
    } catch (error) {
      if (own.signal.aborted) return;
      console.warn(error);
      showOld("bad", silence, "It is asked again and again. Look at the page of another member.");
    }
    timer = setTimeout(refresh, pause ?? PAUSE_MS);
  }

  function followVisibility() {
    clearTimeout(timer);
    request?.abort();
    if (document.hidden) showOld("unknown", "Not watched", "This page asks only while it is visible.");
    else refresh();
  }

  document.addEventListener("visibilitychange", followVisibility);
  followVisibility();
}
