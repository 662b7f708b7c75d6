#pragma once
/* The text format of Prometheus. Pure. */
#include "report/view.h"
#include "util/strbuf.h"

#define METRICS_TYPE "text/plain; version=0.0.4; charset=utf-8"

void metrics_render(const struct view *view, const struct view_now *now, struct strbuf *out);

/* A lease for commands has no sidecar between its runs. These are its metrics, as read from the database. */
void metrics_render_commands(const char *lease, const char *member, const struct lease_summary *summary,
                             const struct lease_report *report, struct strbuf *out);

/* For galera-lease web: does it have the other metrics of @lease? */
void metrics_render_up(const char *lease, bool is_up, struct strbuf *out);
