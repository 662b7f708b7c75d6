#include "database/facts/sightings.h"

#include <inttypes.h>
#include <stdio.h>

#include "util/clocks.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/parse.h"
#include "util/strbuf.h"
#include "util/run_dir.h"

#define TRANSIT_MS       250 /* allowed time from a row's timestamp until another node shows the row */
#define EXTRA_WRITES_MAX 3   /* allowed writes beyond the periodic ones: a new role is written at once */
#define LEASE_ENTRY      "-" /* the lease's name in the file; no member has this name */
#define FILE_SIZE        ((LEASE_MEMBERS_MAX + 2) * (LEASE_NAME_MAX + 5 * 21 + 2))

void sightings_set_timing(struct sightings *s, uint64_t heartbeat_ns, uint64_t renew_ns)
{
    s->heartbeat_ms = max_u64(heartbeat_ns / LEASE_NS_PER_MS, 1);
    s->renew_ms = max_u64(renew_ns / LEASE_NS_PER_MS, 1);
    s->patience_ms = 2 * s->heartbeat_ms + 2 * (uint64_t)TRANSIT_MS;
}

/*
 * Records one read of a counter. A new value was normally written after our previous read. But if the counter
 * has risen by clearly more than one per @period_ms, the node is catching up on old writes. The time of the
 * write is then unknown, so before_ms becomes 0.
 */
static void record(struct sighting *s, uint64_t series, uint64_t count, uint64_t period_ms, uint64_t now_ms)
{
    if (s->last_ms == 0 || s->series != series || s->count != count) {
        uint64_t writes = s->series == series ? count - s->count : count;
        bool follows =
            s->last_ms != 0 && writes <= EXTRA_WRITES_MAX + sub_u64(now_ms, s->last_ms) / period_ms;

        s->before_ms = follows ? s->last_ms : 0;
        s->first_ms = now_ms;
        s->series = series;
        s->count = count;
    }
    s->last_ms = now_ms;
}

void sightings_record_lease(struct sightings *s, const struct lease_row *row, uint64_t now_ms)
{
    if (s->renew_ms != 0)
        record(&s->lease, 0, row->version.counter, s->renew_ms, now_ms);
}

/* The index of the sighting of @name, or s->count if there is none. */
static size_t find(const struct sightings *s, const char *name)
{
    size_t i = 0;

    while (i < s->count && strcmp(s->members[i].name, name) != 0)
        i++;
    return i;
}

static void record_member(const struct sightings *s, struct sighting *sighting, const struct rows_member *m,
                          uint64_t now_ms)
{
    uint64_t series;

    memcpy(&series, m->member.incarnation.bytes, sizeof series);
    record(sighting, series, m->member.heartbeat, s->heartbeat_ms, now_ms);
}

static bool is_listed(const char *name, const struct rows_member *members, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(members[i].member.name, name) == 0)
            return !rows_member_has_role(&members[i], "ended");
    return false;
}

void sightings_record_members(struct sightings *s, const struct rows_member *members, size_t count,
                              uint64_t now_ms)
{
    if (s->heartbeat_ms == 0)
        return;
    for (size_t i = s->count; i-- > 0;)
        if (!is_listed(s->members[i].name, members, count))
            s->members[i] = s->members[--s->count];
    for (const struct rows_member *m = members; m < members + count; m++) {
        size_t i = find(s, m->member.name);

        if (rows_member_has_role(m, "ended") || i == LEASE_MEMBERS_MAX)
            continue;
        if (i == s->count) {
            s->members[s->count++] = (struct sighting){};
            strcpy(s->members[i].name, m->member.name);
        }
        record_member(s, &s->members[i], m, now_ms);
    }
}

static uint64_t bounded_age_ms(const struct sighting *s, uint64_t stamp_age_ms)
{
    if (s->before_ms != 0)
        stamp_age_ms = min_u64(stamp_age_ms, sub_u64(s->last_ms, s->before_ms) + TRANSIT_MS);
    return max_u64(stamp_age_ms, sub_u64(s->last_ms, s->first_ms));
}

void sightings_correct_member(const struct sightings *s, struct rows_member *m)
{
    size_t i = find(s, m->member.name);

    if (i == s->count)
        return;
    const struct sighting *seen = &s->members[i];

    m->seen_ms = bounded_age_ms(seen, m->seen_ms);
    if (seen->before_ms != 0 && sub_u64(seen->first_ms, seen->before_ms) <= s->patience_ms)
        m->pace = ROWS_PACE_BY_AGE;
    else
        m->pace =
            sub_u64(seen->last_ms, seen->first_ms) > s->patience_ms ? ROWS_PACE_STOPPED : ROWS_PACE_UNKNOWN;
}

uint64_t sightings_lease_age_ms(const struct sightings *s, uint64_t stamp_age_ms)
{
    return bounded_age_ms(&s->lease, stamp_age_ms);
}

/* ---------------------------------------------------------------- the file: boot id, then sightings */

static void add_line(struct strbuf *text, const char *name, const struct sighting *s)
{
    strbuf_add(text, "\n%s %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64, name, s->series,
               s->count, s->first_ms, s->last_ms, s->before_ms);
}

void sightings_save(const struct sightings *s, const char *run_dir)
{
    char boot_id[CLOCKS_BOOT_ID_SIZE], buffer[FILE_SIZE];
    struct strbuf text;

    if (clocks_boot_id(boot_id) < 0)
        return;
    strbuf_init(&text, buffer, sizeof buffer);
    strbuf_add(&text, "%s", boot_id);
    add_line(&text, LEASE_ENTRY, &s->lease);
    for (size_t i = 0; i < s->count; i++)
        add_line(&text, s->members[i].name, &s->members[i]);
    fsio_replace(FSIO_PATH(run_dir, RUN_SIGHTINGS), buffer, text.length, 0644, false);
}

static bool parse_line(char *line, struct sighting *ret)
{
    uint64_t *const numbers[] = {&ret->series, &ret->count, &ret->first_ms, &ret->last_ms, &ret->before_ms};

    snprintf(ret->name, sizeof ret->name, "%s", strsep(&line, " "));
    for (size_t i = 0; i < ARRAY_SIZE(numbers); i++)
        if (!line || parse_u64(strsep(&line, " "), numbers[i]) < 0)
            return false;
    return true;
}

void sightings_load(struct sightings *s, const char *run_dir)
{
    char buffer[FILE_SIZE], *rest = buffer;
    struct sighting entry;
    size_t length;

    if (fsio_read(FSIO_PATH(run_dir, RUN_SIGHTINGS), buffer, sizeof buffer, &length) < 0 ||
        !clocks_skip_boot_id(strsep(&rest, "\n")))
        return;
    s->count = 0;
    while (rest && s->count < LEASE_MEMBERS_MAX && parse_line(strsep(&rest, "\n"), &entry))
        if (strcmp(entry.name, LEASE_ENTRY) == 0)
            s->lease = entry;
        else
            s->members[s->count++] = entry;
}
