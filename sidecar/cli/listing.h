#pragma once
/*
 * The members of a lease as a table or as JSON: pure rendering of rows that were read. The rows'
 * texts were checked and sanitised when they were decoded. Borrows everything; keeps nothing.
 */
#include <jansson.h>
#include <stddef.h>
#include <stdio.h>

#include "report/lease_report.h"

struct config_list;
struct libscols_table;

struct listing {
    const char *lease;
    const struct lease_row *row;
    /* The configured ttl, because a hold lengthens the ttl in @row. 0: use the ttl in @row. */
    uint64_t ttl_ms;
    const struct rows_member *members;
    size_t count;
    const struct config_list *prefer; /* the option `prefer`; may be NULL */
    struct freshness freshness;

    /* Only for the notices and the JSON. */
    const struct lease_facts *facts;
    const struct lease_report *report;
    const struct table *alarms; /* at, member, what, reason, epoch; up to LISTING_ALARMS_MAX + 1 of them */
};

#define LISTING_ALARMS_MAX 20 /* shown at most; the output says if there are more */

/* l leader, f follower, - not seen lately, ? in transition or unknown. */
char listing_state_char(const struct listing *listing, const struct rows_member *member);
bool listing_has_leader(const struct listing *listing);
bool listing_leader_unknown(const struct listing *listing);

/*
 * Is this member the holder, seen recently, and leading or about to lead? False if it is stopping or has
 * stopped its controller: it may need help then.
 */
bool listing_is_active_holder(const struct listing *listing, const struct rows_member *member);

/* Is this member the holder, seen recently, and stopping its controller? */
bool listing_is_stopping_holder(const struct listing *listing, const struct rows_member *member);

/* The member's comment for the last column. */
void listing_format_comment(const struct listing *listing, const struct rows_member *member, char *buf,
                            size_t size);

/* The epoch that the member acts under, or the highest epoch that it has seen. */
uint64_t listing_member_epoch(const struct listing *listing, const struct rows_member *member);

/* For a terminal: the lease, its controller and addresses, and the versions of the sidecars. */
void listing_print_heading(const struct listing *listing, FILE *file);

/* What the table does not show: the stored files, the findings of the report, and open alarms. */
void listing_print_notices(const struct listing *listing, bool long_list, FILE *file);

/* An empty table for @file, with correct column widths for UTF-8. NULL: no memory. */
struct libscols_table *listing_new_table(FILE *file);

/* The same with these columns, and a row for one. */
struct libscols_table *listing_new_table_of(const char *const titles[], size_t count, FILE *file);
bool listing_add_row(struct libscols_table *table, const char *const cells[], size_t count);

/* Fills a cell of such a table. No control character reaches the terminal. Returns 0 or -errno. */
struct libscols_line;
int listing_set_cell(struct libscols_line *line, size_t column, const char *text);

/* 0 or negative errno. */
int listing_print_table(const struct listing *listing, bool long_list, FILE *file);
int listing_print_json(const struct listing *listing, FILE *file);

json_t *listing_json(const struct listing *listing); /* a new reference; NULL: no memory */

/* What the lease moves: "app.service at 10.0.0.100/24". */
void listing_describe_service(const struct listing *listing, char *buf, size_t size);

/* How many members could take over now. */
size_t listing_count_standbys(const struct listing *listing);
