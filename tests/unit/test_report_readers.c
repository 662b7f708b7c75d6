/* R22: each kind of finding reaches each reader. The kinds come from the enum, so a new one is tested, too.
 */
#include <stdlib.h>
#include <string.h>

#include "cli/listing.h"
#include "check/fixture.h"
#include "optional/web/http/metrics.h"
#include "report/view_json.h"
#include "util/cleanup.h"
#include "util/format.h"

#define TEXT   "The cause"
#define REMEDY "the remedy"

static struct view view;
static unsigned reports_made;

void __wrap_lease_report_make(const struct lease_facts *unused, struct lease_report *ret);
void __wrap_lease_report_make(const struct lease_facts *unused, struct lease_report *ret)
{
    (void)unused;
    reports_made++;
    *ret = view.report;
}

static void for_each_kind(bool (*reaches_reader)(const struct report_kind_info *info))
{
    for (enum report_kind kind = 0; kind < REPORT_KINDS; kind++)
        for (size_t whose = 0; whose < 3; whose++) { /* this member, another one, the whole lease */
            fixture_reset();
            view.report.count = 0;
            report_add(&view.report, kind, whose < 2 ? members[whose].member.name : NULL, REMEDY, TEXT);
            const struct report_kind_info *info = report_info(&view.report.list[0]);

            assert_true(info->code && info->topic);
            if (!reaches_reader(info))
                fail_msg("%s is missing", info->code);
        }
}

static bool reaches_check(const struct report_kind_info *info)
{
    reports_made = 0;
    check_all(&facts, &findings);
    const struct check_finding *f = &findings.list[0];

    assert_int_equal(reports_made, 1);
    assert_true(info->check_level != FINDING_STATE && info->level != FINDING_WARN_EXIT_0);
    assert_true(info->check_level > info->level ||
                strcmp(finding_level_name(info->check_level), finding_level_name(info->level)) == 0);
    return f->code == info->code && strcmp(f->remedy, REMEDY) == 0 && !strchr(f->text, '{') &&
           strcmp(finding_level_name(f->level), finding_level_name(info->check_level)) == 0;
}

/* Its table shows the leader, and it prints the alarms one by one. */
static bool reaches_list(const struct report_kind_info *info)
{
    const struct listing listing = {.facts = &(struct lease_facts){.summary = &(struct lease_summary){}},
                                    .report = &view.report,
                                    .alarms = &(struct table){}};
    enum report_kind kind = view.report.list[0].kind;
    _cleanup_(freep) char *text = NULL;
    size_t size;
    FILE *file = open_memstream(&text, &size);

    listing_print_notices(&listing, info->level < FINDING_STATE, file);
    fclose(file);
    return info->level == FINDING_OK || kind == REPORT_ALARMS || (strstr(text, TEXT) && strstr(text, REMEDY));
}

/* `status` and the dashboard print these two arrays. */
static bool reaches_json(const struct report_kind_info *info)
{
    json_auto_t *json = json_object();
    const char *code = "", *text = "", *action = "";

    view_json_add_report(json, &view.report, 1);
    json_unpack(json, "{s:[{s:s, s:s, s:s}]}", info->level >= FINDING_STATE ? "warnings" : "notes", "code",
                &code, "text", &text, "action", &action);
    return info->level == FINDING_OK ||
           (strcmp(code, info->code) == 0 && strstr(text, TEXT) && strstr(action, REMEDY));
}

static bool reaches_metrics(const struct report_kind_info *info)
{
    static char text[1 << 17];
    struct strbuf out;

    strbuf_init(&out, text, sizeof text);
    metrics_render(&view, &(struct view_now){}, &out);
    return info->level == FINDING_OK || strstr(text, FORMAT(64, "code=\"%s\"", info->code));
}

static void test_each_kind_reaches_check(void **state)
{
    (void)state;
    for_each_kind(reaches_check);
}

static void test_each_kind_reaches_list(void **state)
{
    (void)state;
    for_each_kind(reaches_list);
}

static void test_each_kind_reaches_json(void **state)
{
    (void)state;
    for_each_kind(reaches_json);
}

static void test_each_kind_reaches_metrics(void **state)
{
    (void)state;
    for_each_kind(reaches_metrics);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_kind_reaches_check),
        cmocka_unit_test(test_each_kind_reaches_list),
        cmocka_unit_test(test_each_kind_reaches_json),
        cmocka_unit_test(test_each_kind_reaches_metrics),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
