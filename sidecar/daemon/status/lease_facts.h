#pragma once
/*
 * The facts of the report (report/lease_report.h), for a sidecar: its view, and the members as it has read
 * them. Only the open alarms and a crash loop need statements of their own.
 */
#include "database/client/client.h"

struct sidecar;
struct view;

struct known_facts {
    struct lease_summary summary;
    uint64_t members_read_ns, alarms_read_ns; /* CLOCK_BOOTTIME; 0: never */
    uint64_t alarms_asked_ns;                 /* 0: ask at the next tick */
    /* epoch_seen at the last query for crashes, at its last answer, and when all crashes were last known. */
    uint64_t queried_epoch, answered_epoch, known_epoch;
    unsigned ticks;
};

static inline void lease_facts_expect_alarm(struct known_facts *facts)
{
    facts->alarms_asked_ns = 0;
}

void lease_facts_query_if_due(struct sidecar *sidecar); /* once a second */
void lease_facts_record_answer(struct sidecar *sidecar, const struct client_answer *answer);

/* Fills the report of the view, from the rest of the view. */
void lease_facts_make_report(struct sidecar *sidecar, struct view *view);
