#include "database/sql/rows.h"

#include <stdio.h>
#include <string.h>

#include "database/sql/file_drift.h"
#include "database/sql/offer.h"
#include "util/macro.h"
#include "util/parse.h"
#include "util/strbuf.h"
#include "util/utf8.h"

bool rows_name_ok(const char *name)
{
    return name && parse_name_valid(name);
}

bool rows_nonce_is_zero(const struct lease_nonce *nonce)
{
    return memcmp(nonce, &(struct lease_nonce){}, sizeof *nonce) == 0;
}

uint64_t rows_silence_ms(uint64_t ttl_ms, const struct lease_row *row)
{
    if (ttl_ms == 0 || row->ttl_ms < ttl_ms)
        ttl_ms = row->ttl_ms;
    return ttl_ms * 2 / 5 + 1000;
}

bool rows_member_silent(const struct rows_member *m, uint64_t ttl_ms, const struct lease_row *row)
{
    return rows_member_has_role(m, "ended") || m->pace == ROWS_PACE_STOPPED ||
           (m->pace == ROWS_PACE_BY_AGE && m->seen_ms > rows_silence_ms(ttl_ms, row));
}

static bool decode_nonce(const struct table *table, size_t row, size_t column, struct lease_nonce *ret_nonce)
{
    const char *text = table_text_or_null(table, row, column);

    return text && parse_hex(text, ret_nonce->bytes, LEASE_NONCE_SIZE) == 0;
}

/* A name, or empty where @empty_ok. */
static bool decode_name(const struct table *table, size_t row, size_t column, bool empty_ok, char *ret_name)
{
    const char *text = table_text_or_null(table, row, column);

    if (!text || !(text[0] ? rows_name_ok(text) : empty_ok))
        return false;
    strcpy(ret_name, text);
    return true;
}

static bool decode_u32(const struct table *table, size_t row, size_t column, uint32_t max,
                       uint32_t *ret_value)
{
    uint64_t value;
    if (!table_u64(table, row, column, &value) || value > max)
        return false;
    *ret_value = (uint32_t)value;
    return true;
}

/* Rejects an epoch or counter that is so large that no later write could raise it. */
static bool version_ok(const struct lease_row *row)
{
    uint64_t epoch = max_u64(row->version.epoch, row->epoch_table);

    return row->version.counter <= LEASE_COUNTER_MAX && epoch <= LEASE_EPOCH_MAX &&
           epoch <= LEASE_COUNTER_MAX + row->version.counter;
}

static bool decode_state(const char *text, enum lease_row_state *ret_state)
{
    for (enum lease_row_state state = LEASE_ROW_FREE; state <= LEASE_ROW_HANDOVER; state++)
        if (strcmp(text, rows_state_name(state)) == 0) {
            *ret_state = state;
            return true;
        }
    return false;
}

/*
 * Decodes one cell: a digit each for stopped, retired and reviving, and then the name retired_by. A bad
 * value does not make the row malformed.
 */
static void decode_block(const char *text, struct lease_row *row)
{
    if (strlen(text) < 3)
        return;
    row->stopped = text[0] == '1';
    row->retired = text[1] == '1';
    row->reviving = row->retired && text[2] == '1';
    if (row->retired && rows_name_ok(text + 3))
        strcpy(row->retired_by, text + 3);
}

bool rows_lease_is_restored(const struct table *table)
{
    return table_equals(table, 0, 4, ROWS_STATE_RESTORED);
}

bool rows_lease_decode(const struct table *table, size_t row, struct lease_row *ret_row)
{
    struct lease_row out = {};

    if (!table || table->columns < 11 || !table_u64(table, row, 0, &out.version.epoch) ||
        !table_u64(table, row, 1, &out.version.counter) || !decode_nonce(table, row, 2, &out.version.nonce) ||
        !decode_u32(table, row, 3, UINT32_MAX, &out.ttl_ms) || out.ttl_ms == 0 ||
        !decode_state(table_text(table, row, 4), &out.state) ||
        !decode_name(table, row, 5, true, out.holder) || !decode_name(table, row, 6, true, out.target) ||
        !table_u64(table, row, 7, &out.epoch_table) || !version_ok(&out))
        return false;
    out.marked = table_cell(table, row, 8) != NULL;
    if (out.marked && !decode_u32(table, row, 8, UINT32_MAX, &out.pulse_ttl_ms))
        return false;
    if (!table_u64(table, row, 9, &out.pulse))
        out.pulse = 0;
    decode_block(table_text(table, row, 10), &out);
    out.syncs = table_equals(table, row, 11, "1");
    out.offer = offer_decode(table_text(table, row, 12));
    /* A row with a nonce is held, even if it was edited to "free". */
    if (!rows_nonce_is_zero(&out.version.nonce) && out.state == LEASE_ROW_FREE)
        out.state = LEASE_ROW_HELD;
    *ret_row = out;
    return true;
}

const char *rows_reason_code(enum rows_reason reason)
{
    static const char *const codes[ROWS_REASONS] = {
        "other",     "leads",           "unproven",     "starting",     "unstopped",    "held",
        "waits",     "backoff",         "never-leads",  "cannot-start", "no-files",     "no-sync",
        "upgrading", "upgrade-overdue", "tracked-down", "watches",      "cannot-claim", "other-lease"};

    return codes[reason];
}

static enum rows_reason decode_reason(const char *code)
{
    for (enum rows_reason reason = 0; reason < ROWS_REASONS; reason++)
        if (strcmp(code, rows_reason_code(reason)) == 0)
            return reason;
    return ROWS_REASON_OTHER;
}

/* Has the member's test of a claim (R36) failed on all its nodes? @buf gets the cause, and may be NULL. */
static bool find_claim_failure(const struct rows_member *m, char *buf, size_t size)
{
    struct conditions all;

    member_detail_conditions(&m->detail, &all);
    const struct problem *failure = conditions_first(&all, EFFECT_RANKS_LAST);

    if (failure && buf)
        condition_sentence(failure, buf, size);
    return failure != NULL;
}

/* The member's details may lag behind its heartbeat. The cause is then taken from why_not. */
const char *rows_member_claim_failure(const struct rows_member *m, char *buf, size_t size)
{
    if (!m->member.cannot_claim)
        return NULL;
    return find_claim_failure(m, buf, size) ? buf : m->why_not;
}

void rows_drain_decode(const struct table *table, size_t row, size_t first, struct rows_drain *ret)
{
    utf8_copy(ret->member, sizeof ret->member, table_text(table, row, first));
    utf8_copy(ret->at, sizeof ret->at, table_text(table, row, first + 1));
    utf8_copy(ret->by, sizeof ret->by, table_text(table, row, first + 2));
    utf8_copy(ret->reason, sizeof ret->reason, table_text(table, row, first + 3));
}

bool rows_member_decode(const struct table *table, size_t row, struct rows_member *ret_member)
{
    struct rows_member out = {};
    char drift[sizeof out.drift];
    uint32_t port, http_port;

    if (!table || table->columns < ROWS_MEMBER_COLUMNS ||
        !decode_name(table, row, 0, false, out.member.name) ||
        !decode_nonce(table, row, 1, &out.member.incarnation) ||
        !table_u64(table, row, 2, &out.member.heartbeat) ||
        !table_u64(table, row, 3, &out.member.epoch_seen) ||
        !decode_u32(table, row, 4, UINT32_MAX, &out.member.priority) ||
        !decode_u32(table, row, 6, UINT16_MAX, &port) || !decode_u32(table, row, 7, UINT16_MAX, &http_port) ||
        !table_u64(table, row, 8, &out.seen_ms))
        return false;
    file_drift_describe(table_text(table, row, 5), drift, sizeof drift);
    utf8_copy(out.drift, sizeof(out.drift), drift);
    out.member.drifted = out.drift[0] != '\0';
    out.can_read_pulse = table_cell(table, row, 15) != NULL;
    out.member.reads_pulse = table_equals(table, row, 15, "1");
    out.has_takeover = table_u64(table, row, 16, &out.takeover_ms);
    out.port = (uint16_t)port;
    out.http_port = (uint16_t)http_port;
    utf8_copy(out.address, sizeof(out.address), table_text(table, row, 9));
    utf8_copy(out.role, sizeof(out.role), table_text(table, row, 10));
    utf8_copy(out.why_not, sizeof(out.why_not), table_text(table, row, 11));
    utf8_copy(out.version, sizeof(out.version), table_text(table, row, 12));
    utf8_copy(out.sidecar, sizeof(out.sidecar), table_text(table, row, 13));
    utf8_copy(out.seen_at, sizeof(out.seen_at), table_text(table, row, 14));
    out.reason = decode_reason(table_text(table, row, ROWS_COLUMN_REASON_CODE));
    out.held_last = table_equals(table, row, ROWS_COLUMN_HELD_LAST, "1");
    member_detail_decode(table, row, ROWS_COLUMN_DETAIL, out.seen_ms, &out.detail);
    out.member.cannot_claim = out.reason == ROWS_REASON_CANNOT_CLAIM || find_claim_failure(&out, NULL, 0);
    rows_drain_decode(table, row, ROWS_COLUMN_DRAIN, &out.drain);
    if (rows_member_is_drained(&out)) {
        out.member.priority = 0;
        out.has_takeover = false;
    }
    *ret_member = out;
    return true;
}

static void compare_with_holder(struct rows_member *m, const struct rows_member *holder)
{
    char names[ROWS_WORD_MAX + 1] = "";

    m->differs = member_detail_differences(&m->detail, &holder->detail);
    m->member.differs = m->differs != 0 || m->cut_off;
    for (enum setting setting = 0; setting < SETTINGS; setting++)
        if (m->differs & 1U << setting)
            strbuf_append_item(names, sizeof names, setting_name(setting));
    if (m->differs)
        snprintf(m->difference, sizeof m->difference, "It differs from the leader in: %s.", names);
}

#define NETWORK_FRESH_MS 10000 /* ignore a member's `answered` bits once its heartbeat is this old */

size_t rows_members_decode(const struct table *table, struct rows_member *members, size_t max)
{
    const struct rows_member *holder = NULL;
    size_t count = 0;
    uint64_t answered = 0;

    for (size_t i = 0; i < table->rows && count < max; i++) {
        if (!rows_member_decode(table, i, &members[count]))
            continue;
        if (members[count].held_last)
            holder = &members[count];
        if (members[count].seen_ms < NETWORK_FRESH_MS && !rows_member_has_role(&members[count], "ended"))
            answered |= members[count].detail.network.answered;
        count++;
    }
    for (size_t i = 0; i < count; i++)
        members[i].cut_off = (members[i].detail.network.silent & answered) != 0;
    for (size_t i = 0; holder && i < count; i++)
        compare_with_holder(&members[i], holder);
    return count;
}

void rows_hold_decode(const struct table *table, size_t column, struct rows_hold *ret)
{
    utf8_copy(ret->until, sizeof ret->until, table_text(table, 0, column));
    utf8_copy(ret->reason, sizeof ret->reason, table_text(table, 0, column + 1));
}

enum rows_reason rows_member_reason(const struct rows_member *member)
{
    return member->reason == ROWS_REASON_WATCHES ? ROWS_REASON_HELD : member->reason;
}

static bool decode_action(const char *text, struct rows_request *q)
{
    for (size_t i = 0; i < ACTION_COUNT; i++) {
        const struct action_spec *a = &action_specs[i];

        if (a->run_by_leader && strcmp(text, a->procedure) == 0) {
            q->action = (enum action)i;
            return (!a->target || q->target[0]) && (!a->duration || q->hold_ms != 0);
        }
    }
    return false;
}

bool rows_request_decode(const struct table *table, size_t row, struct rows_request *ret_request)
{
    struct rows_request out = {};

    if (!table || table->columns < 8 || !table_u64(table, row, 0, &out.id) || out.id == 0 ||
        !decode_name(table, row, 2, true, out.target) || !table_u64(table, row, 3, &out.epoch) ||
        !table_u64(table, row, 6, &out.age_ms) || !decode_u32(table, row, 7, UINT32_MAX, &out.hold_ms) ||
        !decode_action(table_text(table, row, 1), &out))
        return false;
    utf8_copy(out.who, sizeof(out.who), table_text(table, row, 4));
    utf8_copy(out.reason, sizeof(out.reason), table_text(table, row, 5));
    for (enum action_origin origin = 0; origin < ORIGIN_COUNT; origin++)
        if (table_equals(table, row, 8, action_origin_names[origin]))
            out.origin = origin;
    *ret_request = out;
    return true;
}

const char *rows_state_name(enum lease_row_state state)
{
    switch (state) {
    case LEASE_ROW_FREE: return "free";
    case LEASE_ROW_HELD: return "held";
    case LEASE_ROW_HANDOVER: return "handover";
    }
    return "?";
}

const char *rows_controller_identity(const struct rows_member *members, size_t count)
{
    const char *found = "";

    for (size_t i = 0; i < count; i++) {
        const char *identity = member_setting_identity(&members[i].detail.settings[SETTING_CONTROLLER])
                                   ?: members[i].detail.command_identity;

        if (identity[0] && (members[i].held_last || !found[0]))
            found = identity;
    }
    return found;
}
