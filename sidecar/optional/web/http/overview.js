
// The overview of all leases of a host. page.js comes before it.

const LABELS = { good: "OK", warn: "attention", bad: "problem" };

// The colour of a lease, and who leads it.
function judge({ summary: s, for_commands }) {
  if (!s) return ["bad", for_commands ? "It cannot be read from the database" : "No sidecar answers on this host"];
  const [kind, text] = whoLeads(s);
  if (hasFailure(s) || s.unwell) return ["bad", text];
  return [kind === "good" && s.warnings.length ? "warn" : kind, text];
}

function leaseRow(lease) {
  const [kind, text] = judge(lease), s = lease.summary;
  const hasStandbys = s && !["commands", "unknown"].includes(s.state) && !s.stopped;
  return ["tr", { role: "row" }, cell("short", badge(kind, LABELS[kind])),
    ["th", { role: "rowheader", scope: "row" }, ["a", { href: `./${lease.name}/` }, lease.name]],
    cell("comment", text),
    labelled("standbys", "number", hasStandbys ? String(standbys(s).length) : ""),
    labelled("here", "short", s?.state !== "unknown" && s?.status?.role || "")];
}

// Each other member's page of a lease lies below that host's overview.
function hostLinks(site) {
  const pages = new Map(site.leases.flatMap(({ summary: s }) =>
    (s?.members ?? []).filter((m) => m.page && m.name !== s.member).map((m) => [m.name, m.page])));
  return [...pages.keys()].sort().flatMap((name, i) => [i ? ", " : "The other hosts: ",
    ["a", { href: new URL("..", pages.get(name)).href, rel: "noreferrer" }, name]]);
}

function show(site) {
  const kinds = site.leases.map((lease) => judge(lease)[0]), total = kinds.length;
  const count = (kind) => kinds.filter((one) => one === kind).length;
  const [kind, text] = !total ? ["unknown", "This host has no lease"]
    : count("bad") ? ["bad", `A problem in ${count("bad")} of ${total} leases`]
      : count("warn") ? ["warn", `Attention for ${count("warn")} of ${total} leases`]
        : ["good", total === 1 ? "The lease is well" : `All ${total} leases are well`];
  document.body.className = "";
  patch($("seen-from"), [`seen from ${site.host} at ${clock(site.now)} UTC`]);
  showHeadline(kind, text,
    kind === "bad" ? ["Run ", command("galera-lease check"), " on this host for the causes."] : [], site.host);
  patch($("notices"), site.warnings.map(warningNotice));
  patch($("hosts"), hostLinks(site));
  patch($("leases"), site.leases.map(leaseRow));
}

poll(show, (site) => site.host, "This host does not answer");
