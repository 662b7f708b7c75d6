#include "cli/site/site_findings.h"

#include <ctype.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "cli/inspect/json_field.h"
#include "util/cleanup.h"
#include "util/macro.h"
#include "util/problem.h"
#include "util/wordlist.h"

#define SAME_TIME_S 30.0 /* the heartbeats of a host, or the steps of --all, lie so far apart */
#define NAME_CHARS  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"
#define LEASE_FLAG  " --lease "
#define CONFIG_FLAG " --config "
#define PROGRAM     "galera-lease "

/* In the findings with these codes, each time says when the cause began. */
#define TIMED_CODES "not-seen hold stopped outage write-stall node-behind"

/* The length of "@prefix@lease" at the start of @text, or 0. */
static size_t mention_length(const char *text, const char *prefix, const char *lease)
{
    size_t length = strlen(prefix) + strlen(lease);

    return starts_with(text, prefix) && starts_with(text + strlen(prefix), lease) &&
                   strspn(text + length, NAME_CHARS) == 0
               ? length
               : 0;
}

static size_t any_mention_length(const char *text, const char *lease)
{
    if (starts_with(text, CONFIG_FLAG)) /* from a sidecar that was started with that flag */
        return strlen(CONFIG_FLAG) + strcspn(text + strlen(CONFIG_FLAG), " ");
    return mention_length(text, LEASE_FLAG, lease) ?: mention_length(text, "galera-lease@", lease);
}

/* Reads a date with its time, or an age such as "12.5s" or "7 s". Returns its end, or NULL. */
static const char *read_time(const char *text, double *ret_s, double *ret_precision_s)
{
    static const char units[] = "smhd";
    static const double seconds[] = {1, 60, 3600, 86400};
    struct tm tm = {};
    char *end = isdigit((unsigned char)*text) ? strptime(text, "%F %T", &tm) : NULL;

    *ret_precision_s = 0;
    if (end) {
        *ret_s = (double)timegm(&tm);
        return end + strspn(end, ".0123456789");
    }
    if (!isdigit((unsigned char)*text))
        return NULL;
    *ret_s = strtod(text, &end);
    end += *end == ' ';
    const char *unit = *end && !isalnum((unsigned char)end[1]) ? strchr(units, *end) : NULL;

    if (!unit)
        return NULL;
    *ret_precision_s = seconds[unit - units];
    *ret_s *= *ret_precision_s;
    return end + 1;
}

static bool skip_close_times(const char **a, const char **b)
{
    double a_s, b_s, precision_s;
    const char *a_end = read_time(*a, &a_s, &precision_s), *b_end = read_time(*b, &b_s, &precision_s);

    if (!a_end || !b_end || fabs(a_s - b_s) > SAME_TIME_S + precision_s)
        return false;
    *a = a_end;
    *b = b_end;
    return true;
}

static bool says_the_same(const char *a, const char *a_lease, const char *b, const char *b_lease,
                          bool is_timed)
{
    for (bool begins_word = true; *a || *b;) {
        size_t a_length = any_mention_length(a, a_lease), b_length = any_mention_length(b, b_lease);

        if (a_length > 0 && b_length > 0 && *a == *b) {
            a += a_length;
            b += b_length;
        } else if (!is_timed || !begins_word || !skip_close_times(&a, &b)) {
            begins_word = *a == ' ';
            if (*a++ != *b++)
                return false;
        }
    }
    return true;
}

/* One drain reaches the leases through their own accounts, and those that the host joins only later. */
static const char *cause_of(const char *text, const char *code)
{
    const char *since = code && strcmp(code, "drained") == 0 ? strstr(text, " since ") : NULL;

    return since ? strstr(since, ": ") ?: text : text; /* the remedy names the member */
}

static bool has_same_cause(const struct check_finding *a, const char *a_lease, const struct check_finding *b,
                           const char *b_lease)
{
    return a->level == b->level && strcmp(a->topic, b->topic) == 0 && strcmp(a->where, b->where) == 0 &&
           says_the_same(cause_of(a->text, b->code), a_lease, cause_of(b->text, b->code), b_lease,
                         b->code && wordlist_has(TIMED_CODES, b->code)) &&
           says_the_same(a->remedy, a_lease, b->remedy, b_lease, false);
}

void site_findings_add(struct site_findings *f, const char *lease, const struct check_finding *one)
{
    size_t i = 0, count = f->merged.count;

    while (i < count && (strcmp(f->causes[i].first_lease, lease) == 0 ||
                         !has_same_cause(&f->merged.list[i], f->causes[i].first_lease, one, lease)))
        i++;
    if (i == count) {
        findings_add(&f->merged, one->level, one->topic, one->where, one->remedy, "%s", one->text);
        HEAP_ADD(f->causes, count)->first_lease = heap_printable(lease);
    }
    heap_append_item(&f->causes[i].leases, lease);
    f->causes[i].count++;
}

void site_findings_add_line(struct site_findings *f, const char *lease, enum finding_level level,
                            const char *code, const char *line, const char *remedy)
{
    _cleanup_(findings_deinit) struct findings own = {};
    struct check_finding *one = findings_add(&own, level, "", "", remedy, "%s", line);

    one->code = code;
    site_findings_add(f, lease, one);
}

void site_findings_add_json(struct site_findings *f, const char *lease, const json_t *warnings)
{
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        const json_t *one = json_array_get(warnings, i);
        const char *level = json_field_text(one, "level");

        site_findings_add_line(f, lease,
                               strcmp(level, "FAIL") == 0   ? FINDING_FAIL
                               : strcmp(level, "WARN") == 0 ? FINDING_WARN
                                                            : FINDING_STATE,
                               json_field_text(one, "code"), json_field_text(one, "text"),
                               json_field_text(one, "action"));
    }
}

/* What replaces the flag of one lease in the command that @text ends with. */
static const char *flag_for_several(const char *text)
{
    static const char *const flags[][2] = {
        {"status", ""},       {"check", ""},           {"history", ""},
        {"enable", " --all"}, {"alarm ack", " --all"}, {"forget", " --all"},
        {"hold", " --all"},   {"unhold", " --all"},    {"drill", " --all"}};
    const char *verb = "";

    for (const char *found = text; (found = strstr(found, PROGRAM)); found++)
        verb = found + strlen(PROGRAM);
    for (size_t i = 0; i < ARRAY_SIZE(flags); i++)
        if (starts_with(verb, flags[i][0]))
            return flags[i][1];
    return LEASE_FLAG "NAME";
}

static char *word_for(const char *text, const struct site_cause *cause)
{
    char *result = heap_format("%s", "");

    for (size_t length; *text; text += length ?: 1) {
        length = cause->count > 1 ? any_mention_length(text, cause->first_lease) : 0;
        if (length == 0)
            heap_append(&result, "%c", *text);
        else
            heap_append(&result, "%s", *text == ' ' ? flag_for_several(result) : "galera-lease@NAME");
    }
    return result;
}

static void print_one(const struct site_findings *f, size_t index, FILE *file)
{
    const struct check_finding *one = &f->merged.list[index];
    const struct site_cause *cause = &f->causes[index];
    _cleanup_(freep) char *text = word_for(one->text, cause);
    _cleanup_(freep) char *remedy = word_for(one->remedy, cause);

    fprintf(file, "%-4s  %s%s%s%s%s\n", finding_level_name(one->level), one->topic, one->where[0] ? " " : "",
            one->where, one->topic[0] ? ": " : "", text);
    if (cause->count > 1 && cause->count == f->lease_count)
        fprintf(file, "      leases: all %zu\n", cause->count);
    else
        fprintf(file, "      lease%s: %s\n", cause->count > 1 ? "s" : "", cause->leases);
    problem_print_remedy(file, "%s", remedy);
}

void site_findings_print(const struct site_findings *f, enum finding_level lowest, FILE *file)
{
    for (int level = FINDING_FAIL; level >= (int)lowest; level--)
        for (size_t i = 0; i < f->merged.count; i++)
            if ((int)f->merged.list[i].level == level)
                print_one(f, i, file);
}

json_t *site_findings_json(const struct site_findings *f)
{
    json_t *list = json_array();

    for (int level = FINDING_FAIL; level >= FINDING_OK; level--)
        FINDINGS_FOREACH (one, &f->merged) {
            const struct site_cause *cause = &f->causes[one - f->merged.list];

            if ((int)one->level != level)
                continue;
            _cleanup_(freep) char *text = word_for(one->text, cause);
            _cleanup_(freep) char *remedy = word_for(one->remedy, cause);

            json_array_append_new(list,
                                  json_pack("{s:s, s:s, s:s, s:s}", "level", finding_level_name(one->level),
                                            "text", text, "action", remedy, "leases", cause->leases));
        }
    return list;
}

void site_findings_deinit(struct site_findings *f)
{
    HEAP_FOREACH (cause, f->causes, f->merged.count) {
        free(cause->first_lease);
        free(cause->leases);
    }
    free(f->causes);
    findings_deinit(&f->merged);
    f->causes = NULL;
}
