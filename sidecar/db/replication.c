#include "db/replication.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "util/cleanup.h"

#define LAST_WRITTEN "SELECT WSREP_LAST_WRITTEN_GTID()"

#define PROOF                                                                                                \
    REPLICATION_PROOF("INSERT %sINTO galera_lease.event (lease, epoch, member, what, at) VALUES ('', 0, "    \
                      "'', 'proof', UTC_TIMESTAMP(3))",                                                      \
                      "DELETE %sFROM galera_lease.event WHERE id = LAST_INSERT_ID()", "%s")

#define OPTIONS                                                                                              \
    "SELECT @@wsrep_on, (SELECT engine FROM information_schema.tables WHERE table_schema = 'galera_lease' "  \
    "AND table_name = 'lease'), (SELECT engine FROM information_schema.tables WHERE table_schema = "         \
    "'galera_lease' AND table_name = 'event')"

static bool matters(const struct link *link)
{
    return link->config->lease_rules && !link->config->standalone && link->facts.galera;
}

static void remember(struct link *link, const struct table *table, size_t column)
{
    snprintf(link->last_written, sizeof link->last_written, "%s", table_text(table, 0, column));
}

struct options {
    bool off;         /* wsrep_on */
    char engine[32];  /* of the lease's table, if it is not InnoDB */
    bool odd_history; /* the table that the proof uses is not InnoDB */
};

static bool ask_options(struct link *link, struct worker_result *result, struct options *ret)
{
    _cleanup_(table_freep) struct table *t = NULL;

    if (!link_run(link, ANSWER_STAGE_CONNECT, OPTIONS, result, &t))
        return false;
    *ret = (struct options){.off = strcmp(table_text(t, 0, 0), "1") != 0,
                            .odd_history = strcasecmp(table_text(t, 0, 2), "InnoDB") != 0};
    if (table_text(t, 0, 1)[0] && strcasecmp(table_text(t, 0, 1), "InnoDB") != 0)
        table_sanitise(ret->engine, sizeof ret->engine, table_text(t, 0, 1));
    return true;
}

/* Returns false if no visible option explains the failure. */
static bool blame_option(const struct options *o, struct worker_result *result)
{
    char text[WORKER_TEXT_MAX + 1];

    if (o->off) {
        link_fail(result, ANSWER_STAGE_CONNECT, WORKER_ERROR_NOT_REPLICATED, REPLICATION_OFF);
        return true;
    }
    if (o->engine[0]) {
        snprintf(text, sizeof text,
                 "the table galera_lease.lease has the engine %s, which Galera does not replicate: nobody "
                 "can lead. ALTER TABLE galera_lease.lease ENGINE = InnoDB",
                 o->engine);
        link_fail(result, ANSWER_STAGE_CONNECT, WORKER_ERROR_ENGINE, text);
        return true;
    }
    return false;
}

/* The event table is not writable for us, or not InnoDB. Skip the test write; lease writes are checked. */
static bool without_proof(struct link *link, struct worker_result *result)
{
    _cleanup_(table_freep) struct table *t = NULL;

    if (!link_run(link, ANSWER_STAGE_CONNECT, LAST_WRITTEN, result, &t))
        return false;
    remember(link, t, 0);
    link->proven = true;
    return true;
}

static bool prove(struct link *link, struct worker_result *result)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct options options;
    const char *tag = link->config->tag;
    char sql[sizeof PROOF + 4 * sizeof link->config->tag];

    snprintf(sql, sizeof sql, "%s" PROOF, tag, tag, tag, tag);
    if (!link_run(link, ANSWER_STAGE_CONNECT, sql, result, &t))
        return answer_permanent(result->error) && without_proof(link, result);
    if (strcmp(table_text(t, 0, 0), table_text(t, 0, 1)) != 0) {
        remember(link, t, 1);
        link->proven = true;
        return true;
    }
    if (!ask_options(link, result, &options) || blame_option(&options, result))
        return false;
    if (options.odd_history)
        return without_proof(link, result);
    link_fail(result, ANSWER_STAGE_CONNECT, WORKER_ERROR_NOT_REPLICATED, REPLICATION_FILTERED);
    return false;
}

bool replication_prove(struct link *link, bool of_lease, struct worker_result *result)
{
    struct worker_result asked = {.id = result->id, .kind = result->kind};

    bool known = link->proven && (!of_lease || link->last_written[0]);

    if (matters(link) && !known && !prove(link, &asked)) {
        *result = asked;
        return false;
    }
    if (!of_lease)
        link->last_written[0] = '\0'; /* this write changes the GTID, and we do not read it */
    return true;
}

/* If the extra condition (aside) fails, asks again without it. The proof must not depend on it. */
static bool ask_last_written(struct link *link, struct worker_result *result, struct worker_result *asked,
                             struct table **ret_table)
{
    char sql[sizeof LAST_WRITTEN + 2 + WORKER_ASIDE_MAX];

    if (link->config->aside[0]) {
        snprintf(sql, sizeof sql, LAST_WRITTEN ", %s", link->config->aside);
        result->aside_known = link_run(link, ANSWER_STAGE_CONNECT, sql, asked, ret_table);
        if (result->aside_known)
            result->aside = strcmp(table_text(*ret_table, 0, 1), "1") == 0;
        if (result->aside_known || answer_disconnected(asked->error))
            return result->aside_known;
        *asked = (struct worker_result){.id = result->id, .kind = result->kind};
    }
    return link_run(link, ANSWER_STAGE_CONNECT, LAST_WRITTEN, asked, ret_table);
}

bool replication_confirm(struct link *link, struct worker_result *result)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct worker_result asked = {.id = result->id, .kind = result->kind};
    struct options options = {0};

    if (!matters(link))
        return true;
    bool answered = ask_last_written(link, result, &asked, &t);

    bool left_node = answered && strcmp(table_text(t, 0, 0), link->last_written) != 0;

    if (answered && answer_written(result->changed > 0, left_node) == LEASE_RESULT_OK) {
        remember(link, t, 0);
        return true;
    }
    if (answered)
        answered = ask_options(link, &asked, &options);
    bool blamed = answered && blame_option(&options, &asked);

    if (answered && !blamed && result->changed == 0)
        return true; /* the row has another version: an ordinary mismatch */
    /* The session's GTID also stays the same if Galera had to replay the write. */
    if (answered && !blamed)
        link_fail(&asked, ANSWER_STAGE_CONNECT, WORKER_ERROR_NOT_REPLICATED,
                  "this node does not confirm that the write reached the cluster: it does not count");
    asked.changed = result->changed;
    asked.answer = answered && result->changed == 0 ? LEASE_RESULT_REFUSED : LEASE_RESULT_UNKNOWN;
    *result = asked;
    return false;
}
