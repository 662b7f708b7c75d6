#pragma once
/*
 * One cause is one finding. This list joins the findings of several leases if they differ only in the name of
 * the lease, or by some seconds in when the cause began. Pure.
 */
#include <jansson.h>
#include <stdio.h>

#include "cli/check/findings.h"

struct site_findings {
    struct findings merged; /* each as its first lease has it */
    struct site_cause {
        char *first_lease, *leases; /* "a, b" */
        size_t count;
    } *causes;          /* one for each of them */
    size_t lease_count; /* of the site; the caller sets it */
};

void site_findings_add(struct site_findings *findings, const char *lease, const struct check_finding *one);

/* The same for each of the "warnings" in the JSON of a report. */
void site_findings_add_json(struct site_findings *findings, const char *lease, const json_t *warnings);

/* ... and for a line of the report. */
void site_findings_add_line(struct site_findings *findings, const char *lease, enum finding_level level,
                            const char *code, const char *line, const char *remedy);

/* The worst come first. A remedy for several leases names them all, where its verb can. */
void site_findings_print(const struct site_findings *findings, enum finding_level lowest, FILE *file);

/* The same as a new list: level, text, action and leases. */
json_t *site_findings_json(const struct site_findings *findings);

void site_findings_deinit(struct site_findings *findings);
