#include "database/facts/sync_summary.h"

#include <inttypes.h>
#include <stdio.h>

#include "util/format.h"
#include "util/macro.h"

void sync_usage_decode(const struct table *t, struct sync_usage *u)
{
    enum { BYTES_PER_DAY, RATE_PERCENT, DIRECTORIES };

    u->known =
        table_u64(t, 0, BYTES_PER_DAY, &u->bytes_per_day) && table_u64(t, 0, RATE_PERCENT, &u->rate_percent);
    u->has_directories = table_u64(t, 0, DIRECTORIES, &u->directories);
}

const struct sync_member *sync_summary_find(const struct sync_summary *s, const char *name)
{
    for (size_t i = 0; i < s->member_count; i++)
        if (strcmp(s->members[i].name, name) == 0)
            return &s->members[i];
    return NULL;
}

void sync_summary_set_member(struct sync_summary *s, const struct sync_member *member)
{
    const struct sync_member *old = sync_summary_find(s, member->name);

    if (old)
        s->members[old - s->members] = *member;
    else if (s->member_count < ARRAY_SIZE(s->members))
        s->members[s->member_count++] = *member;
}

const struct sync_member *sync_summary_unstored(const struct sync_summary *s, const struct lease_row *row)
{
    const struct sync_member *m = row->state != LEASE_ROW_FREE ? sync_summary_find(s, row->holder) : NULL;

    if (!m || !m->unstored)
        m = sync_summary_find(s, s->owner);
    return m && m->unstored ? m : NULL;
}

const char *sync_summary_describe(const struct sync_summary *s, char ret[SYNC_SUMMARY_TEXT_SIZE])
{
    char age[FORMAT_AGE_SIZE], size[FORMAT_BYTES_SIZE];

    if (s->snapshot == 0)
        return format_text(ret, SYNC_SUMMARY_TEXT_SIZE, "no snapshot is stored");
    if (s->age_ms < 600000) /* the age is known only in whole seconds */
        snprintf(age, sizeof age, "%" PRIu64 "s", s->age_ms / 1000);
    else
        format_age(s->age_ms, age);
    return format_text(ret, SYNC_SUMMARY_TEXT_SIZE,
                       "snapshot %" PRIu64 "%s, stored %s ago: %" PRIu64 " file(s), %s%s", s->snapshot,
                       s->torn ? " (torn)" : "", age, s->files, format_bytes(s->bytes, size),
                       s->restore_asked ? "; the next start restores an older one" : "");
}
