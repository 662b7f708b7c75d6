#include "database/sql/member_detail.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "database/sql/rows.h"
#include "database/sql/statement.h"
#include "util/format.h"
#include "util/hash.h"
#include "util/macro.h"
#include "util/utf8.h"
#include "util/wordlist.h"

#define SCRIPTS          "scripts"
#define HASH_SUFFIX_SIZE 16
#define DOWN_MAX_MS      (INT64_C(1) << 48) /* more than DATETIME spans */

enum { DIGEST, SETTING, RESULT = SETTING + SETTINGS, EPOCH, AT, CAUSE, LOG, REPEATED, ACKNOWLEDGED, DOWN };
enum { EDITED = DOWN + 1, SUSPECTS_SINCE, SUSPECTS, SUSPECT_PATHS, ACCESS };
enum {
    OLD_PROGRAM = ACCESS + 1,
    WITHHELD,
    ANSWERED,
    SILENT,
    NEIGHBOURS,
    CONFLICT,
    CONDITIONS,
    NODES,
    IDENTITY
};
static_assert(IDENTITY + 1 == MEMBER_DETAIL_COLUMNS);

const char *setting_name(enum setting setting)
{
    static const char *const names[SETTINGS] = {"controller", "floating_ip", "sync", "extra_hooks"};

    return names[setting];
}

const char *start_result_name(enum start_result result)
{
    static const char *const names[] = {"never", "good", "failed"};

    return names[result];
}

/*
 * Returns for how long the controller has been down. @text has the ms from the fault to the member's last
 * heartbeat, and is negative if the fault came later. We add @seen_ms, the age of that heartbeat.
 */
static uint64_t decode_down_ms(const char *text, uint64_t seen_ms)
{
    long long ms = text ? strtoll(text, NULL, 10) : 0;

    if (!text || ms < -DOWN_MAX_MS || ms > DOWN_MAX_MS)
        return 0;
    return ms < 0 ? sub_u64(seen_ms, (uint64_t)-ms) : seen_ms + (uint64_t)ms;
}

const char *member_nodes_format(const struct member_nodes *n, char ret[MEMBER_NODES_TEXT_SIZE])
{
    return format_text(ret, MEMBER_NODES_TEXT_SIZE,
                       "own=%" PRIu64 " weight=%" PRIu64 " total=%" PRIu64 " controller=%" PRIu64
                       " only=%" PRIu64 " pulsed=%d",
                       n->own, n->own_weight, n->total_weight, n->controller, n->only, n->could_pulse);
}

static uint64_t find_number(const char *text, const char *key)
{
    const char *at = strstr(text, key);

    return at ? strtoull(at + strlen(key), NULL, 10) : 0;
}

static struct member_nodes decode_nodes(const char *text)
{
    return (struct member_nodes){.own = find_number(text, "own="),
                                 .own_weight = find_number(text, "weight="),
                                 .total_weight = find_number(text, "total="),
                                 .controller = find_number(text, "controller="),
                                 .only = find_number(text, "only="),
                                 .could_pulse = find_number(text, "pulsed=") != 0};
}

void member_detail_decode(const struct table *t, size_t row, size_t first, uint64_t seen_ms,
                          struct member_detail *ret)
{
    struct member_start *start = &ret->start;

    *ret = (struct member_detail){};
    ret->known = table_u64(t, row, first + DIGEST, &ret->digest);
    for (size_t i = 0; i < SETTINGS; i++) {
        ret->settings[i].known = table_cell(t, row, first + SETTING + i) != NULL;
        utf8_copy(ret->settings[i].text, DETAIL_TEXT_SIZE, table_text(t, row, first + SETTING + i));
    }
    for (enum start_result result = START_GOOD; result <= START_FAILED; result++)
        if (table_equals(t, row, first + RESULT, start_result_name(result)))
            start->result = result;
    table_u64(t, row, first + EPOCH, &start->epoch);
    utf8_copy(start->at, sizeof start->at, table_text(t, row, first + AT));
    utf8_copy(start->cause, sizeof start->cause, table_text(t, row, first + CAUSE));
    utf8_copy(start->log, sizeof start->log, table_text(t, row, first + LOG));
    start->repeated = table_equals(t, row, first + REPEATED, "1");
    start->acknowledged = table_equals(t, row, first + ACKNOWLEDGED, "1");
    ret->down_ms = decode_down_ms(table_text_or_null(t, row, first + DOWN), seen_ms);
    utf8_copy(ret->files.edited, DETAIL_TEXT_SIZE, table_text(t, row, first + EDITED));
    table_u64(t, row, first + SUSPECTS_SINCE, &ret->files.suspects_since);
    utf8_copy(ret->files.suspects, DETAIL_TEXT_SIZE, table_text(t, row, first + SUSPECTS));
    utf8_copy(ret->files.suspect_paths, DETAIL_TEXT_SIZE, table_text(t, row, first + SUSPECT_PATHS));
    utf8_copy(ret->files.access, DETAIL_TEXT_SIZE, table_text(t, row, first + ACCESS));
    utf8_copy(ret->old_program, DETAIL_TEXT_SIZE, table_text(t, row, first + OLD_PROGRAM));
    ret->nodes = decode_nodes(table_text(t, row, first + NODES));
    utf8_copy(ret->conditions, sizeof ret->conditions, table_text(t, row, first + CONDITIONS));
    utf8_copy(ret->command_identity, DETAIL_TEXT_SIZE, table_text(t, row, first + IDENTITY));
    utf8_copy(ret->withheld, DETAIL_TEXT_SIZE, table_text(t, row, first + WITHHELD));
    table_u64(t, row, first + ANSWERED, &ret->network.answered);
    table_u64(t, row, first + SILENT, &ret->network.silent);
    utf8_copy(ret->network.neighbours, DETAIL_TEXT_SIZE, table_text(t, row, first + NEIGHBOURS));
    utf8_copy(ret->network.conflict, DETAIL_TEXT_SIZE, table_text(t, row, first + CONFLICT));
}

void member_detail_conditions(const struct member_detail *d, struct conditions *ret)
{
    conditions_decode(d->conditions, ret);
}

bool member_detail_has(const struct member_detail *d, enum condition_code code)
{
    struct conditions all;

    member_detail_conditions(d, &all);
    return conditions_find(&all, code) != NULL;
}

static void add_detail(struct strbuf *s, const char *text)
{
    statement_add_text(s, text, DETAIL_TEXT_SIZE - 1);
}

int member_detail_statement(char *buffer, size_t size, const char *lease, const char *member,
                            const char *sidecar, const struct member_detail *d, uint64_t shared_ms)
{
    bool has_started = d->start.result != START_NEVER;
    struct strbuf s;

    if (!rows_name_ok(lease) || !rows_name_ok(member))
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(&s, "CALL galera_lease.write_member_detail('%s', '%s'", lease, member);
    statement_add_text(&s, sidecar, ROWS_WORD_MAX);
    strbuf_add(&s, ", %" PRIu64 ", %" PRIu64, d->digest, d->failover_ms);
    for (size_t i = 0; i < SETTINGS; i++)
        add_detail(&s, d->settings[i].known ? d->settings[i].text : NULL);
    add_detail(&s, d->files.edited);
    strbuf_add(&s, ", %" PRIu64 ", %" PRIu64, d->files.edited_digest, d->files.suspects_since);
    add_detail(&s, d->files.suspects);
    add_detail(&s, d->files.suspect_paths);
    add_detail(&s, d->files.access);
    add_detail(&s, d->old_program);
    add_detail(&s, d->withheld[0] ? DETAIL_WITHHELD_STEP : "");
    add_detail(&s, d->withheld);
    statement_add_text(&s, d->conditions, sizeof d->conditions - 1);
    add_detail(&s, member_nodes_format(&d->nodes, (char[MEMBER_NODES_TEXT_SIZE]){""}));
    add_detail(&s, d->command_identity);
    strbuf_add(&s, ", %" PRIu64 ", %" PRIu64, d->network.answered, d->network.silent);
    add_detail(&s, d->network.neighbours);
    add_detail(&s, d->network.conflict);
    statement_add_time(&s, d->down_ms == 0 ? 0 : sub_u64(shared_ms, d->down_ms));
    strbuf_add(&s, ", '%s', %" PRIu64, start_result_name(d->start.result), d->start.epoch);
    add_detail(&s, has_started ? d->start.at : NULL);
    add_detail(&s, d->start.cause);
    add_detail(&s, d->start.log);
    strbuf_add(&s, ", %d", d->start.repeated);
    return statement_end_with_commit(&s);
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

void member_setting_set(struct member_setting *setting, const char *items[], size_t count)
{
    uint64_t hash = HASH_INIT;
    struct strbuf text;

    *setting = (struct member_setting){.known = true};
    qsort(items, count, sizeof items[0], compare_texts);
    strbuf_init(&text, setting->text, DETAIL_TEXT_SIZE - HASH_SUFFIX_SIZE);
    for (size_t i = 0; i < count; i++) {
        strbuf_add(&text, "%s%s", i > 0 ? ", " : "", items[i]);
        hash = hash_bytes(hash, items[i], strlen(items[i]) + 1);
    }
    if (text.overflow)
        snprintf(setting->text + text.length, HASH_SUFFIX_SIZE, " ... #%08" PRIx32, (uint32_t)hash);
}

void member_setting_set_scripts(struct member_setting *setting, const char *identity)
{
    *setting = (struct member_setting){.known = true};
    snprintf(setting->text, sizeof setting->text, SCRIPTS "%s%s", identity[0] ? ": " : "", identity);
}

const char *member_setting_identity(const struct member_setting *setting)
{
    if (starts_with(setting->text, SCRIPTS ": "))
        return setting->text + strlen(SCRIPTS ": ");
    return strcmp(setting->text, SCRIPTS) == 0 ? "" : NULL;
}

const char *member_setting_describe(const struct member_setting *setting, char buf[DETAIL_TEXT_SIZE])
{
    const char *identity = setting ? member_setting_identity(setting) : NULL;
    char name[64];

    if (!identity)
        return setting ? setting->text : NULL;
    if (sscanf(identity, "%*s %63s", name) != 1) /* controller/identity.h */
        return SCRIPTS;
    snprintf(buf, DETAIL_TEXT_SIZE, SCRIPTS ": %s", name);
    return buf;
}

void member_detail_list_addresses(const struct member_detail *d, char *list, size_t size)
{
    WORDLIST_FOREACH (entry, d->settings[SETTING_ADDRESSES].text) {
        char *prefix = strchr(entry.word, '/');

        if (prefix) {
            *prefix = '\0';
            wordlist_add(list, size, entry.word);
        }
    }
}

/* @list has the form of strbuf_append_item(). If it was cut, it may have had any address. */
static bool may_list(const char *list, const char *address)
{
    WORDLIST_FOREACH (entry, list) {
        entry.word[strcspn(entry.word, ",")] = '\0';
        if (strcmp(entry.word, address) == 0 || strcmp(entry.word, "...") == 0)
            return true;
    }
    return false;
}

bool member_detail_uses_address(const struct member_detail *d, const char *address)
{
    char list[DETAIL_TEXT_SIZE] = "";

    member_detail_list_addresses(d, list, sizeof list);
    return wordlist_has(list, address) && !may_list(d->withheld, address);
}

unsigned member_detail_differences(const struct member_detail *a, const struct member_detail *b)
{
    unsigned bits = 0;

    for (unsigned i = 0; i < SETTINGS; i++)
        if (a->settings[i].known && b->settings[i].known &&
            strcmp(a->settings[i].text, b->settings[i].text) != 0)
            bits |= 1U << i;
    if (member_setting_identity(&a->settings[SETTING_CONTROLLER]) &&
        member_setting_identity(&b->settings[SETTING_CONTROLLER]))
        bits &= ~(1U << SETTING_CONTROLLER);
    return bits;
}
