/* Names the facts that could not be read. The other checks leave them out. */
#include "cli/check/check.h"
#include "database/link/remedy.h"

#define REPEAT_REMEDY "run check again. If this stays, look for a lock or an overload: SHOW PROCESSLIST"

static const char *const part_names[FACTS_PARTS] = {
    [FACTS_PART_CONNECTION] = "the schema, the lease and its members",
    [FACTS_PART_SELFTEST] = "the result of the selftest",
    [FACTS_PART_SCHEMA] = "the tables of the schema",
    [FACTS_PART_CLUSTER] = "which cluster the lease belongs to",
    [FACTS_PART_PULSE] = "the pulse table",
    [FACTS_PART_PROTECTION] = "whether tables are protected",
    [FACTS_PART_LEASE] = "the lease",
    [FACTS_PART_MEMBERS] = "the members, or how current their rows are",
    [FACTS_PART_SUMMARY] = "the alarms, the hold, the history or the state of the files",
    [FACTS_PART_HEAD] = "the newest snapshot of the files",
};

/* Monitoring often runs without root. The sidecar reports on the files that only it may read. */
static void check_local_files(const struct check_facts *facts, struct findings *f)
{
    for (size_t i = 0; i < facts->unreadable.count; i++) {
        const struct unreadable *file = &facts->unreadable.list[i];

        findings_add(f, file->forbidden ? FINDING_SKIP : FINDING_WARN, "unknown", file->path,
                     file->forbidden ? NULL : unreadable_remedy(file),
                     "cannot read it, so what depends on it is not checked: %s", unreadable_reason(file));
    }
    if (facts->host.status_unknown)
        findings_add(f, FINDING_WARN, "unknown", facts->config->run_dir,
                     "make that file readable for this user",
                     "without status.json, it is unknown whether a sidecar runs on this host");
}

static const char *remedy_for_read(const struct read_failure *failure)
{
    /* After a login, only a view without its definer denies the access. */
    if (failure->error == ER_NO_SUCH_USER || failure->error == ER_ACCESS_DENIED_ERROR)
        return remedy_for(ER_NO_SUCH_USER);
    return (answer_disconnected(failure->error) ? NULL : remedy_for(failure->error)) ?: REPEAT_REMEDY;
}

static void check_read(const char *endpoint, const char *what, const struct read_failure *failure,
                       struct findings *f)
{
    if (failure->text[0])
        findings_add(f, FINDING_WARN, "unknown", endpoint, remedy_for_read(failure), "cannot read %s: %s",
                     what, failure->text);
}

void check_unknown(const struct check_facts *facts, struct findings *f)
{
    const struct database_facts *d = &facts->database;

    FACTS_FOREACH_NODE (n, facts) {
        if (n->unknown.text[0])
            findings_add(f, FINDING_WARN, "unknown", n->endpoint, remedy_for_read(&n->unknown),
                         "a query failed, so this node's settings and state are not fully checked: %s",
                         n->unknown.text);
        check_read(n->endpoint, "the rights of the account", &n->catalog.grants_failure, f);
        if (!facts_failure_stops_routines(&n->catalog.schema_failure))
            check_read(n->endpoint, "the parts of the schema", &n->catalog.schema_failure, f);
    }
    for (enum facts_part part = 0; part < FACTS_PARTS; part++)
        check_read(d->endpoint, part_names[part], &d->unknown[part], f);
    check_local_files(facts, f);
}
