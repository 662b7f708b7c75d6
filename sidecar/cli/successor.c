#include "cli/successor.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/listing.h"
#include "util/cleanup.h"

#define TENTH_MS 100

void successor_print(const struct blocking_successor *s, const char *before)
{
    printf("%s leads %s with epoch %" PRIu64, s->member, strcmp(s->member, before) == 0 ? "again" : "now",
           s->epoch);
    /* Round to tenths of a second: the clocks of two hosts are not more exact. */
    uint64_t tenths = (s->gap_ms + TENTH_MS / 2) / TENTH_MS;

    if (s->gap_known)
        printf("; no controller acted for about %" PRIu64 ".%" PRIu64 " s", tenths / 10,
               tenths ? tenths % 10 : 1);
    putchar('\n');
}

static json_t *number(bool known, uint64_t value)
{
    return known ? json_integer((json_int_t)value) : json_null();
}

int successor_add_json(const struct blocking_successor *s, json_t *object)
{
    bool leads = s->member[0];

    return json_object_set_new(object, "leader", leads ? json_string(s->member) : json_null()) |
           json_object_set_new(object, "epoch", number(leads, s->epoch)) |
           json_object_set_new(object, "gap_ms", number(s->gap_known, s->gap_ms));
}

void successor_why_none(struct blocking *db, const struct config *c)
{
    _cleanup_(freep) struct rows_member *members = NULL;
    struct blocking_error error = {0};
    struct lease_row row;
    size_t count = 0;
    char comment[2 * ROWS_TEXT_MAX + 128];

    fprintf(stderr, "galera-lease: the old controller is stopped, but nobody leads yet: galera-lease list "
                    "will show the new leader\n");
    if (session_lease(db, false, c->name, &row) != CLI_OK ||
        blocking_members(db, false, c->name, &members, &count, &error) != 0)
        return;
    const struct listing listing = {.lease = c->name,
                                    .row = &row,
                                    .ttl_ms = c->timing.ttl_ns / LEASE_NS_PER_MS,
                                    .members = members,
                                    .count = count};

    for (size_t i = 0; i < count; i++) {
        if (listing_sign(&listing, &members[i]) == '-')
            continue;
        listing_comment(&listing, &members[i], comment, sizeof comment);
        fprintf(stderr, "  %s: %s\n", members[i].member.name, comment);
    }
}
