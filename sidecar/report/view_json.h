#pragma once
/* Prints a view as JSON. Pure. Each function returns a new reference. */
#include <jansson.h>

#include "report/view.h"

/* The content of status.json. */
json_t *view_json(const struct view *view);

/*
 * The body of /status: view_json(), plus the fields that depend on the time of the request. Returns NULL
 * until the loop has collected the view's details for the first time.
 */
json_t *view_json_for_request(const struct view *view, const struct view_now *now);

/* The field write_stall, also of `list` and `status`; null if the rows are current. */
json_t *view_json_write_stall(const struct freshness *freshness, const struct lease_row *row);

/* Adds "warnings", with at most @max entries, and "notes". The same in list, status and the dashboard. */
void view_json_add_report(json_t *object, const struct lease_report *report, size_t max);

/* The fields of a member that `list` and the dashboard share. */
json_t *view_json_member(const struct member_context *context, const struct rows_member *member);

/* The field "sync" of `list` and the dashboard. */
json_t *view_json_sync(const struct sync_summary *summary, const struct lease_row *row, uint64_t stall_ms);

/* Adds to @object the fields of "sync" that sync_cost.h computes. */
void view_json_add_sync_cost(json_t *object, const struct sync_summary *summary, const struct lease_row *row,
                             uint64_t stall_ms);

/* The field "jobs" of `list` and the dashboard. */
json_t *view_json_jobs(const struct jobs *jobs);
