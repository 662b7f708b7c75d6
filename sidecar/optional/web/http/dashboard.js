
// The dashboard of one lease. page.js comes before it.

// As in util/advice.h, `text` is a constant of ours with each command in braces.
const advise = (s, text) => text.replace(/{(.+?)}/g, `galera-lease $1 --lease ${s.lease}`);

// ---- the parts

function explainVerdict(s) {
  const check = ["span", {}, "If that lasts, run ", command(advise(s, "{check}")),
    " on any host: it says what is wrong, and what to do."];
  const began = s.since && `began at ${when(s.since, s.now)} (${between(s.since, s.now)} ago)`;
  const successor = (text) => (standbys(s).length ? text : "No other member is seen that could take over.");
  if (s.state === "commands") return ["This lease is for commands. Only those that run or wait are members."];
  if (s.state !== "leads" && s.state !== "unknown" && (s.stopped || typeof s.retired_by === "string")) return [];
  switch (s.state) {
    case "leads": return [`Epoch ${s.epoch} ${began || "is the current one"}`,
      s.members.some((m) => m.starting) ? ". Its controller is starting." : ".",
      s.redirect ? " " : null, s.redirect ? ["a", { href: "redirect" }, "Open its user interface"] : null];
    case "starting": return ["It has the lease, and starts its controller."];
    case "stopping": return [successor("Then it starts it again, or another member may lead.")];
    case "silent": return ["It holds the lease, and does not renew it. Its controller may still run. ",
      hasWarning(s, "hold") ? "No member takes over before the hold ends."
        : successor("Another member may take over when the lease has run out.")];
    case "nobody": return [check];
    default: return [
      s.health_code === "database" && s.database_heard_s !== null
        ? `The database has not answered for ${duration(s.database_heard_s)}. `
        : s.unwell ? capitalize(s.unwell) + ". " : null,
      s.holder ? `The last that it knows: ${s.holder} had the lease. ` : null,
      "A controller may run on another host. Look at the page of another member."];
  }
}

const ALARMS = {
  __proto__: null, // its keys come from the database
  "regression": "The database lost commits: a crash, a restore, or a node that was bootstrapped with " +
    "old data. Find out what the controller lost.",
  "rogue": "A controller ran on a member that does not lead. Find who starts it: " +
    "an enabled unit, cron, a person.",
  "no-row": "The row of the lease is gone, and nobody can lead. Find out why, then run {init}.",
  "double": "Two sidecars have the same name. Give one of them a name of its own.",
  "lost": "Two sidecars have the same memory, as after a clone of a host, " +
    "or the row of the lease is gone.",
  "late-fence": "Check the controller's data. Then make the fence hook on that member kill at once.",
  "job-missed": "No host led at that time. Run the job by hand, unless it was made up.",
  "job-killed": "It is not repeated. Check its work, and run it by hand if needed.",
  "job-unknown": "Read the job's journal on each host, and run it by hand if needed.",
  "files-kept": "The leader lacks these changes. Copy what you need, but never over a database in use.",
  "files-unstored": "A leader on another host lacks those changes. Run {status} on that member.",
  "files-old": "The last leader has newer files. Copy what you need, but never over a database in use.",
  "files-regression": "Compare that member's files with the leader's.",
  "files-torn": "Check the controller's data. If it is damaged, restore the last whole snapshot.",
  "files-failed": "Run {status} on that member for the remedy.",
};

function notices(s) {
  const list = s.warnings.filter((w) => w.code !== "alarms").map(warningNotice); // they are listed below
  for (const a of s.alarms) {
    const reason = a.reason === a.what || a.reason === "none" ? "" : `: ${a.reason}`;
    list.push(["p", { class: "notice bad" }, ["strong", {}, `Alarm: ${a.what}`],
      ["span", {}, ` on ${a.member}, ${when(a.at, s.now)}${reason}. ${advise(s, ALARMS[a.what] || "")}`]]);
  }
  if (s.history_read_s === null)
    list.push(["p", { class: "notice warn" }, ["strong", {}, "Open alarms are unknown."],
      ["span", {}, " The database has not given this sidecar the history yet."]]);
  if (s.alarms.length)
    list.push(["p", { class: "notice bad" }, ["span", {}, "When you have looked into it: "],
      command(`galera-lease alarm ack --lease ${s.lease} --reason "..."`)]);
  if (s.unwell && s.state !== "unknown")
    list.push(["p", { class: "notice bad" }, ["strong", {}, `This sidecar is not well: ${s.unwell}.`]]);
  return list;
}

// The banner has the verdict and the notices. It is green only without a notice.
function banner(s) {
  const [kind, text] = whoLeads(s), detail = explainVerdict(s), list = notices(s);
  if (hasFailure(s)) return ["bad", text, detail, list];
  return [kind === "good" && list.length ? "warn" : kind, text, detail, list];
}

const STATES =
  { l: ["good", "leads"], f: ["unknown", "follows"], "-": ["bad", "not seen"], "?": ["warn", ""] };

function memberRow(s, m) {
  let [kind, label] = STATES[m.state];
  if (m.state === "f" && m.drained) [kind, label] = ["warn", "drained"];
  else if (m.state === "f" && m.priority === 0 && !m.can_take_over) [kind, label] = ["warn", "cannot lead"];
  if (m.role === "ended") [kind, label] = ["unknown", "ended"];
  const self = m.name === s.member;
  const normal = m.state === "l" && !m.starting || m.ready;
  const name = m.page && !self ? ["a", { href: m.page, rel: "noreferrer" }, m.name] : m.name;
  return ["tr", { role: "row", class: normal ? "calm" : "" },
    cell("short", badge(m.starting ? "warn" : kind, m.starting ? "starting" : label || m.role)),
    ["th", { role: "rowheader", scope: "row" }, name,
      self ? ["span", { class: "here" }, " (this one)"] : null],
    cell("comment", m.comment.startsWith(`${m.role}: `) ? m.comment.slice(m.role.length + 2) : m.comment),
    cell("address", m.address + (m.port ? `:${m.port}` : "")),
    labelled("version", "short", m.version),
    labelled("epoch", "number", String(m.epoch)),
    labelled("seen", "number", self ? "now" : ago(m.seen_ms / 1000 + (s.members_read_s || 0)))];
}

// The leader first, then the members with a problem, then the others.
const rank = (m) => "l?-f".indexOf(m.role === "ended" ? "f" : m.state);

function showMembers(s) {
  const sorted = s.members.map((m, i) => [rank(m), i, m])
    .sort((a, b) => a[0] - b[0] || a[1] - b[1]).map((x) => x[2]);
  patch($("members"), sorted.map((m) => memberRow(s, m)));
  const caveat = s.members_read_s === null ? "The database has not told this sidecar of the others yet."
    : s.state === "unknown" ? `As the database said ${duration(s.members_read_s)} ago.`
      : s.write_stall ? "Heartbeats and takeovers wait for the end of the stall." : "";
  const takeover = s.state === "commands" ? "each runs a command, or waits"
    : hasWarning(s, "hold") ? "none takes over during the hold" : `${standbys(s).length} could take over`;
  const notes = s.notes.map((n) => ` Note: ${n.text}.`).join("");
  patch($("members-note"), [(caveat || `${s.members.length} in all; ${takeover}.`) + notes]);
}

const explained = (text, explanation) => (explanation ? `${text} (${explanation})` : text);
const roleText = (s) => explained(s.status.role, s.role_explanation);

function reasonText(e) {
    const reason = e.reason === "none" ? "" : explained(e.text.reason, e.explanation);
    return [ reason, e.who && `asked by ${e.who}` ].filter(Boolean).join(", ");
}

function handoverRow(s, h) {
  const why = h.text.why + (h.text.asked_by && `; asked by ${h.text.asked_by}`) +
    (h.text.stop ? `; stopped ${h.text.stop}` : "");
  return ["tr", { role: "row" }, cell("short", when(h.at, s.now).replace(" UTC", "")),
    labelled("from", "short", h.from_member ?? ""), labelled("to", "short", h.to_member),
    labelled("downtime", "short", h.from_member ? h.text.downtime : ""), cell("comment", why),
    labelled("files", "comment", h.text.files)];
}

function jobRow(s, j) {
  const time = (at) => (at ? when(at, s.now).replace(" UTC", "") : "");
  const [kind, label] = j.failures ? ["bad", "failed"] : j.running_on ? ["good", "runs"]
    : [j.outcome === "good" ? "good" : "unknown", j.outcome];
  return ["tr", { role: "row" }, cell("short", badge(kind, label)),
    ["th", { role: "rowheader", scope: "row" }, j.job], cell("comment", j.text),
    labelled("on", "short", j.member), labelled("began", "short", time(j.started_at)),
    labelled("next", "short", j.running_on ? `now, on ${j.running_on}` : time(j.next_at))];
}

function showJobs(s) {
  $("jobs-section").hidden = !s.jobs.length;
  patch($("jobs"), s.jobs.map((j) => jobRow(s, j)));
}

function showHandovers(s) {
  patch($("handovers"), (s.handovers ?? []).map((h) => handoverRow(s, h)));
  patch($("handovers-note"), [!s.handovers
    ? advise(s, "They could not be read. {history} --handovers says why.")
    : s.handovers.length ? "" : "The history has none."]);
}

function showEvents(s) {
  const rows = [];
  let day = s.now.slice(0, 10);
  for (const e of s.events) {
    if (e.at.slice(0, 10) !== day) {
      day = e.at.slice(0, 10);
      rows.push(["tr", { role: "row", class: "day" }, ["td", { role: "cell", colspan: "5" }, day]]);
    }
    rows.push([
        "tr", {role : "row"}, cell("short", clock(e.at)), cell("short", e.member),
        cell("event", e.alarm ? badge("bad", e.what) : e.text.what), cell("reason", reasonText(e)),
        labelled("epoch", "number", String(e.epoch))
    ]);
  }
  patch($("events"), rows);
  patch($("events-note"), [
    s.history_read_s === null ? "Only those of this member: the history has not been read yet."
      : s.state === "unknown"
        ? `Those of other members as the database had them ${duration(s.history_read_s)} ago.`
        : s.events.length ? "" : "There are none."]);
}

function sizeText(bytes) {
  if (bytes < 1024) return `${bytes} B`;
  if (bytes >= 2 ** 30) return `${(bytes / 2 ** 30).toFixed(1)} GB`;
  return bytes < 2 ** 20 ? `${(bytes / 1024).toFixed(1)} KB` : `${(bytes / 2 ** 20).toFixed(1)} MB`;
}

function snapshotText(f) {
  if (!f?.snapshot) return "";
  return `snapshot ${f.snapshot}${f.torn ? " (torn)" : ""}, stored ${duration(f.age_ms / 1000)} ago: ` +
    `${f.files} file(s), ${sizeText(f.bytes)}`;
}

function lossText(f) {
  if (f?.state !== "on") return "";
  return f.loss_ms ? `up to ${duration(Math.ceil(f.loss_ms / 1000))} of changes` : "no known change";
}

const costText = (f) => Number.isInteger(f?.bytes_per_day) &&
  `${sizeText(f.bytes_per_day)} a day`;

const syncText = (f) => f && f.state + (f.problem && `: ${f.problem}`) + (f.remedy && `. The member advises: ${f.remedy}`);

function showSidecar(s) {
  const t = s.status, rows = [];
  const addRow = (what, text) => text && rows.push(["dt", {}, what], ["dd", {}, text]);
  if (t) {
    addRow("Role", roleText(s));
    addRow("Why it does not lead", t.why_not_leader);
    addRow("Database",
      s.database_heard_s === null ? "has never answered" : `answered ${duration(s.database_heard_s)} ago`);
    for (const e of t.endpoints)
      addRow(e.in_use ? "Endpoint in use" : "Endpoint", e.endpoint + (e.error ? `: ${e.error}` : ""));
    addRow("Guardian", t.guardian ? "runs" : "does not run");
    addRow("Files", t.drift);
    addRow("File sync", syncText(t.sync));
    addRow("Stored files", snapshotText(s.sync));
    addRow("A failover now loses", lossText(s.sync));
    const cost = costText(s.sync);
    addRow("Written to the database", cost && cost + advise(s, ". {files} names the busiest file"));
    addRow("Last error",
      t.last_error && `${t.last_error} (${duration(seconds(s.now) - t.last_error_at)} ago)`);
  }
  addRow("galera-lease", s.version);
  patch($("sidecar"), rows);
}

// ---- the whole page

function show(s) {
  const [kind, text, detail, list] = banner(s), hasSidecar = s.state !== "commands";
  document.body.className = s.state === "unknown" ? "old-database" : "";
  patch($("lease"), [s.lease]);
  patch($("seen-from"), [`seen from ${s.member} at ${clock(s.now)} UTC`]);
  $("overview").hidden = hasSidecar && !s.has_overview;
  showHeadline(kind, text, detail, s.lease);
  patch($("notices"), list);
  showMembers(s);
  showJobs(s);
  for (const part of document.querySelectorAll(".of-sidecar")) part.hidden = !hasSidecar;
  if (!hasSidecar) return null;
  showHandovers(s);
  showEvents(s);
  showSidecar(s);
  // The history is being read now.
  return s.history_read_s === null && s.state !== "unknown" ? FIRST_PAUSE_MS : null;
}

poll(show, (s) => s.lease, "This sidecar does not answer");
