/* Tests /status and the status file. */
#include <stdlib.h>
#include <string.h>

#include "report/view_json.h"
#include "fixture.h"

static void test_status_times_are_computed_at_request(void **state)
{
    (void)state;
    assert_int_equal(get("/status"), 503);
    view.details.written_s = 990;
    strcpy(view.details.last_error, "a \"quote\"");
    now.wall_s = 995;
    pass_ns(5 * S);
    assert_int_equal(get("/status"), 200);
    assert_string_equal(reply.type, "application/json");
    assert_non_null(strstr(body, "\n  \"written\": 990,\n"));
    assert_non_null(strstr(body, "\n  \"last_error\": \"a \\\"quote\\\"\",\n"));
    assert_non_null(strstr(body, "\n  \"time_left_ms\": 15000,\n"));
    assert_non_null(strstr(body, "\n  \"source\": \"sidecar\",\n  \"age_s\": 5,\n  \"answers\": false\n}\n"));
}

/* Users' programs read these fields. */
static void test_status_file_has_all_released_fields(void **state)
{
    struct view_details *d = &view.details;

    (void)state;
    view.stall_cover = LEASE_COVER_READY;
    view.constants.has_health_url = d->watchdog.configured = true;
    d->adoption.state = LEASE_ADOPTION_DONE;
    d->database.endpoint_count = d->receiver_count = 1;
    strcpy(d->reload.waits_for_restart, "ttl user ");
    json_auto_t *json = view_json(&view);
    char *text = json_dumps(json, JSON_COMPACT);

    for (char *quote = text; (quote = strchr(quote, '"'));)
        *quote = '\'';
    assert_string_equal(
        text,
        "{'lease':'cmon','member':'m1','pid':0,'written':0,'role':'leader','reason':'none',"
        "'why_not_leader':'','epoch':42,'time_left_ms':20000,'hold_left_ms':0,'takeover_ms':null,'holder':'',"
        "'holder_known':true,'guardian':true,"
        "'regression':false,'last_error':'','guardian_pid':0,'loop_stall_max_us':0,"
        "'endpoints':[{'endpoint':'','in_use':false,'failures':0,'error':''}],'loop_stall_own_max_us':0,"
        "'containment':'session','receivers':[{'name':'','put':0,'delivered':0,'failed':0,'dropped':0,"
        "'retries':0,'waiting':0,'error':''}],"
        "'reload':{'at':0,'mistake':'','waits_for_restart':['ttl','user']},'action':'','starting':false,"
        "'name_confirmed':false,'rank':0,'last_error_at':0,'drift':'','units':'','write_stall':null,"
        "'stall_protection':'ready','warnings':[],'more_warnings':false,'notes':[],"
        "'health_url':{'state':'not asked','why':''},"
        "'adoption':{'done':true,'restarted':false,'stopped':false,"
        "'refusal':null,'watch_left_ms':0},"
        "'watchdog':{'device':'','armed':false,'fault':'','advice':''}}");
    free(text);
}

int status_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_status_times_are_computed_at_request, make_leader),
        cmocka_unit_test_setup(test_status_file_has_all_released_fields, make_leader),
    };

    return cmocka_run_group_tests_name("status", tests, NULL, NULL);
}
