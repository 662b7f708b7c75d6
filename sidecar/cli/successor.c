#include "cli/successor.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/listing.h"
#include "database/blocking/report_read.h"
#include "report/handover.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/wait.h"

#define CAUSE_WAIT_NS    (4 * LEASE_NS_PER_S) /* a member rehearses after a failed claim, and publishes that */
#define POLL_NS          (50 * NS_PER_MS)
#define HEARTBEAT_LAG_NS (500 * LEASE_NS_PER_MS) /* for a heartbeat to reach our node */

void successor_print(const struct blocking_successor *s, const char *previous)
{
    char span[HANDOVER_SPAN_SIZE];

    printf("%s leads %s with epoch %" PRIu64, s->member, strcmp(s->member, previous) == 0 ? "again" : "now",
           s->epoch);
    if (s->downtime_ms != 0)
        printf("; the downtime was %s", handover_format_span(s->downtime_ms, false, span));
    putchar('\n');
}

static json_t *number_or_null(bool known, uint64_t value)
{
    return known ? json_integer((json_int_t)value) : json_null();
}

int successor_add_json(const struct blocking_successor *s, json_t *object)
{
    bool leads = s->member[0];

    return json_object_set_new(object, "leader", leads ? json_string(s->member) : json_null()) |
           json_object_set_new(object, "epoch", number_or_null(leads, s->epoch)) |
           json_object_set_new(object, "downtime_ms", number_or_null(s->downtime_ms != 0, s->downtime_ms)) |
           json_object_set_new(object, "gap_ms", number_or_null(s->gap_known, s->gap_ms));
}

/* One line for each live member but @except. */
static void print_reasons(const struct listing *l, const char *except)
{
    char comment[2 * ROWS_TEXT_MAX + 128];

    for (const struct rows_member *m = l->members; m < l->members + l->count; m++) {
        if (listing_state_char(l, m) == '-' || strcmp(m->member.name, except) == 0)
            continue;
        listing_format_comment(l, m, comment, sizeof comment);
        fprintf(stderr, "  %s: %s\n", m->member.name, comment);
    }
}

enum availability { AVAILABILITY_NONE, AVAILABILITY_UNCLEAR, AVAILABILITY_READY };

/* The previous leader has priority 0 until it sees the current epoch. @target NULL: any member. */
static enum availability successor_availability(const struct listing *l, const struct cli_options *o)
{
    const char *target = o->to_member;
    enum availability best = AVAILABILITY_NONE;

    for (const struct rows_member *m = l->members; m < l->members + l->count; m++) {
        if (listing_state_char(l, m) == '-' || strcmp(m->member.name, l->row->holder) == 0 ||
            (m->member.cannot_claim && !o->ignore_rehearsal) ||
            (target && strcmp(m->member.name, target) != 0))
            continue;
        if (m->member.priority > 0)
            return AVAILABILITY_READY;
        if (m->member.epoch_seen < l->row->version.epoch)
            best = AVAILABILITY_UNCLEAR;
    }
    return best;
}

static void warn_about_no_candidate(const struct listing *l)
{
    bool electable = true, any_fails = false;

    for (const struct rows_member *m = l->members; m < l->members + l->count; m++) {
        bool fails = m->member.cannot_claim && m->member.priority > 0 && listing_state_char(l, m) != '-';

        any_fails = any_fails || fails;
        if (strcmp(m->member.name, l->row->holder) == 0)
            electable = m->member.priority > 0 && !fails;
    }
    if (any_fails && !electable)
        return; /* the leader refuses, and says why (R36.7) */
    fprintf(stderr,
            electable
                ? "galera-lease: warning: no other member can lead now, so %s restarts the controller\n"
                : "galera-lease: warning: no member can be elected now, not even %s: the controller stays "
                  "stopped until one can\n",
            l->row->holder);
    print_reasons(l, l->row->holder);
}

void successor_await_candidate(struct blocking *db, const struct config *c, const struct lease_row *row,
                               const struct cli_options *o)
{
    uint64_t wait_ns = 2 * c->timing.poll_ns + HEARTBEAT_LAG_NS;
    const struct wait wait = wait_for(min_u64(wait_ns, o->timeout_ns / 4), POLL_NS);
    struct listing listing = {.lease = c->name, .row = row, .ttl_ms = c->timing.ttl_ns / LEASE_NS_PER_MS};
    bool watched = false;

    for (;;) {
        _cleanup_(freep) struct rows_member *members = NULL;
        struct blocking_error error = {0};

        if (blocking_read_members(db, false, c->name, &members, &listing.count, &error) != 0)
            return;
        listing.members = members;
        enum availability availability = successor_availability(&listing, o);

        if (availability == AVAILABILITY_UNCLEAR && wait_again(&wait))
            continue;
        if (availability == AVAILABILITY_READY || o->to_member)
            return;
        if (!watched && freshness_watch(db, c->name, o->timeout_ns / 4)) { /* for the members' reasons */
            watched = true;
            wait_pause(POLL_NS);
            continue;
        }
        /* In a stall all members look silent, also the leader. */
        if (listing_has_leader(&listing))
            warn_about_no_candidate(&listing);
        return;
    }
}

void successor_explain_none(struct blocking *db, const struct config *c)
{
    _cleanup_(freep) struct rows_member *members = NULL;
    struct lease_row row;
    size_t count = 0;

    /* The members were last read before the wait. */
    blocking_keep_sightings(db, c->run_dir, lease_timing_heartbeat_ns(&c->timing), c->timing.renew_ns);
    freshness_watch(db, c->name, blocking_time_left_ns(db) / 2);
    if (session_read_lease(db, false, c->name, &row) != CLI_OK ||
        session_read_members(db, false, c->name, &members, &count) != CLI_OK)
        return;
    const struct listing listing = {.lease = c->name,
                                    .row = &row,
                                    .ttl_ms = c->timing.ttl_ns / LEASE_NS_PER_MS,
                                    .members = members,
                                    .count = count};

    print_reasons(&listing, "");
}

/* NULL: the member's row shows no cause. */
static const char *find_cause(const struct rows_member *m, uint64_t from_epoch, char *buf, size_t size)
{
    struct conditions all;

    if (m->detail.start.result == START_FAILED && m->detail.start.epoch > from_epoch)
        return format_text(buf, size, "Its start has failed: %s", m->detail.start.cause);
    if (rows_member_has_role(m, "ended"))
        return "Its sidecar has ended.";
    member_detail_conditions(&m->detail, &all);
    const struct condition *c = conditions_first(&all, EFFECT_UNFIT | EFFECT_WARNS);

    if (c)
        return condition_sentence(c, buf, size);
    return m->member.priority == 0 || m->member.cannot_claim ? m->why_not : NULL;
}

void successor_explain_miss(struct blocking *db, const struct config *c, const struct blocking_successor *s,
                            const char *target)
{
    const struct wait wait =
        wait_within(db ? min_u64(CAUSE_WAIT_NS, blocking_time_left_ns(db) / 2) : 0, 4 * POLL_NS);
    char text[2 * PROBLEM_TEXT_SIZE];

    for (bool has_time = !wait_is_over(&wait); has_time; has_time = wait_again(&wait)) {
        _cleanup_(freep) struct rows_member *members = NULL;
        struct blocking_error error = {0};
        const char *cause = NULL;
        size_t count = 0;

        if (blocking_read_members(db, false, c->name, &members, &count, &error) != 0)
            break;
        for (size_t i = 0; i < count; i++)
            if (strcmp(members[i].member.name, target) == 0)
                cause = find_cause(&members[i], s->from_epoch, text, sizeof text);
        if (cause) {
            output_error("%s leads, not %s: %s", s->member, target, cause);
            return;
        }
    }
    output_error(
        "%s leads, not %s: It did not take over in time, and no cause is known here. Run {status} there",
        s->member, target);
}
