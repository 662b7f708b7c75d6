/* What each path answers: pure, so every case is a view and a time. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "http/double_buffer.h"
#include "http/handler.h"
#include "http/view_json.h"

#define S LEASE_NS_PER_S

static struct view view;
static struct view_now now;
static struct handler_reply reply;
static char body[HISTOGRAM_BOUNDS * 8192];
static const struct view_site site = {
    .lease = "cmon", .member = "m1", .version = "1.2.3", .redirect_url = "https://{address}:{port}/ui"};

/* A leader at 1000 s by both clocks, with a ttl of 20 s renewed just now. */
static int make_leader(void **state)
{
    (void)state;
    memset(&view, 0, sizeof view);
    view.site = site;
    lease_timing_defaults(20 * S, &view.timing);
    view.at = (struct clocks){.fast_ns = 1000 * S, .slow_ns = 1000 * S};
    view.role = LEASE_LEADER;
    view.leads = view.guardian_up = true;
    view.deadline_fast_ns = 1020 * S;
    view.lead_until_fast_ns = view.deadline_fast_ns - lease_timing_demote_lead_ns(&view.timing);
    view.answered_fast_ns = 1000 * S;
    view.epoch = view.epoch_seen = 42;
    strcpy(view.leader_address, "10.0.0.1");
    view.leader_port = 9501;
    now = (struct view_now){.clocks = view.at};
    return 0;
}

static int make_follower(void **state)
{
    make_leader(state);
    view.role = LEASE_FOLLOWER;
    view.leads = false;
    view.deadline_fast_ns = view.lead_until_fast_ns = 0;
    view.row_known = view.holder_leads = true;
    view.row.state = LEASE_ROW_HELD;
    view.row_since_slow_ns = 1000 * S;
    view.row_ttl_ns = 20 * S;
    strcpy(view.leader_address, "10.0.0.2");
    return 0;
}

static void pass_ns(uint64_t ns)
{
    now.clocks.fast_ns += ns;
    now.clocks.slow_ns += ns;
}

/* The loop goes on meanwhile. */
static void run_loop_ns(uint64_t ns)
{
    pass_ns(ns);
    view.at = now.clocks;
}

static unsigned get(const char *path)
{
    strbuf_init(&reply.body, body, sizeof body);
    handler_respond(&view, &now, path, &reply);
    return reply.status;
}

static void assert_response(const char *path, unsigned status, const char *text)
{
    assert_int_equal(get(path), status);
    assert_string_equal(body, text);
}

/* ---------------------------------------------------------------- roles */

static void test_leader_answers_as_leader(void **state)
{
    (void)state;
    assert_response("/leader", 200, "leader\n");
    assert_response("/follower", 503, "not a follower\n");
    assert_response("/health", 200, "well\n");
    assert_int_equal(get("/redirect"), 307);
    assert_string_equal(reply.location, "https://10.0.0.1:9501/ui");
}

/* D+K+M before the deadline, to the nanosecond; whether the loop lives or not. */
static void test_leader_answers_as_leader_until_demote_point(void **state)
{
    uint64_t left = view.lead_until_fast_ns - now.clocks.fast_ns;

    (void)state;
    assert_int_equal(left, 12 * S);
    pass_ns(left - 1);
    assert_int_equal(get("/leader"), 200);
    pass_ns(1);
    assert_response("/leader", 503, "not the leader\n");
    view.at = now.clocks;
    assert_int_equal(get("/leader"), 503);
    assert_int_equal(get("/redirect"), 503);
}

static void test_fenced_or_leaving_leader_answers_503(void **state)
{
    (void)state;
    now.fencing = true;
    assert_int_equal(get("/leader"), 503);
    now.fencing = false;
    view.leads = false; /* it gives the lease away, the role is still the same */
    assert_int_equal(get("/leader"), 503);
}

static void test_follower_answers_as_follower(void **state)
{
    (void)state;
    assert_response("/follower", 200, "follower\n");
    assert_response("/leader", 503, "not the leader\n");
    view.guardian_up = false;
    assert_response("/follower", 503, "the guardian is not running\n");
}

/* ---------------------------------------------------------------- health */

static void test_health_fails_on_a_hung_loop_or_silent_database(void **state)
{
    (void)state;
    pass_ns(VIEW_STALE_NS);
    assert_int_equal(get("/health"), 200);
    pass_ns(1);
    assert_response("/health", 503, "the sidecar's loop hangs\n");
    view.at = now.clocks;
    assert_int_equal(get("/health"), 200);
    run_loop_ns(12 * S - VIEW_STALE_NS - 1);
    assert_int_equal(get("/health"), 200);
    run_loop_ns(1);
    assert_response("/health", 503, "the database does not answer\n");
    view.answered_fast_ns = now.clocks.fast_ns;
    assert_int_equal(get("/health"), 200);
    view.answered_fast_ns = 0;
    assert_response("/health", 503, "the database does not answer\n");
}

/* No view was posted yet. The member is neither healthy nor leader, and nothing crashes. */
static void test_empty_view_answers_503(void **state)
{
    static const char *const paths[] = {"/leader", "/follower", "/health", "/status", "/redirect"};

    (void)state;
    memset(&view, 0, sizeof view);
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
        assert_int_equal(get(paths[i]), 503);
    assert_int_equal(get("/metrics"), 200);
    assert_int_equal(get("/"), 200); /* the page is static, and polls for its data */
    assert_int_equal(get("/leader/"), 404);
}

static void test_page_has_a_strict_policy(void **state)
{
    (void)state;
    assert_int_equal(get("/"), 200);
    assert_string_equal(reply.type, "text/html; charset=utf-8");
    assert_memory_equal(reply.policy, "default-src 'none'; ", 20);
    assert_null(strstr(reply.policy, "unsafe"));
    assert_non_null(strstr(body, "</html>"));
    assert_int_equal(get("/health"), 200);
    assert_null(reply.policy);
}

/* ---------------------------------------------------------------- redirect */

static void test_follower_redirects_to_a_live_leader(void **state)
{
    (void)state;
    assert_int_equal(get("/redirect"), 307);
    assert_string_equal(reply.location, "https://10.0.0.2:9501/ui");
    view.holder_leads = false;
    assert_response("/redirect", 503, "nobody leads right now\n");
    view.holder_leads = true;
    view.row.state = LEASE_ROW_HANDOVER;
    assert_int_equal(get("/redirect"), 503);
    view.row.state = LEASE_ROW_HELD;
    /* If the row is unchanged for this long, its holder is about to be stopped. */
    view.answered_fast_ns += 100 * S;
    run_loop_ns(12 * S - 1);
    assert_int_equal(get("/redirect"), 307);
    run_loop_ns(1);
    assert_response("/redirect", 503, "nobody leads right now\n");
    view.row_ttl_ns = 600 * S; /* a hold */
    assert_int_equal(get("/redirect"), 307);
}

static void test_redirect_rejects_an_invalid_address(void **state)
{
    static const char *const bad[] = {"10.0.0.2/evil?", "a b",  "x\r\nSet-Cookie: y",
                                      "user@host",      "\xff", "a\"b"};

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        strcpy(view.leader_address, bad[i]);
        assert_response("/redirect", 503, "the leader's address is no host name or address\n");
        assert_string_equal(reply.location, "");
    }
    strcpy(view.leader_address, "");
    assert_response("/redirect", 503, "the leader's address or controller_port is not configured there\n");
    strcpy(view.leader_address, "fd00::2");
    assert_int_equal(get("/redirect"), 307);
    assert_string_equal(reply.location, "https://[fd00::2]:9501/ui");
    view.leader_port = 0;
    assert_int_equal(get("/redirect"), 503);
}

static void test_redirect_templates_are_checked_and_filled(void **state)
{
    static const char *const good[] = {"http://{address}:{port}/", "https://{address}/x?y=%20&z",
                                       "http://ui.example/"};
    static const char *const bad[] = {"",          "ftp://{address}/",  "{address}",   "http://{host}/",
                                      "http://{/", "http://{address}}", "http://a/\"", "http://a b/",
                                      "HTTP://a/", "javascript:http://"};
    static const struct {
        const char *given;
        uint16_t port;
        const char *url;
    } addresses[] = {
        {"10.0.0.1:9501", 9501, "http://10.0.0.1:9501/"}, {"10.0.0.1:9502", 9501, "http://10.0.0.1:9501/"},
        {"10.0.0.1:9501", 0, "http://10.0.0.1:9501/"},    {"db.example:443", 0, "http://db.example:443/"},
        {"fd00::1", 9501, "http://[fd00::1]:9501/"},      {"[fd00::1]", 9501, "http://[fd00::1]:9501/"},
        {"[fd00::1]:9501", 0, "http://[fd00::1]:9501/"},  {"db.example", 1, "http://db.example:1/"}};
    char url[REDIRECT_URL_MAX];

    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++)
        assert_int_equal(redirect_check(good[i]), 0);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_int_equal(redirect_check(bad[i]), -EINVAL);
    assert_int_equal(redirect_url("http://{address}/", "host.example", 0, url, sizeof url), 0);
    assert_string_equal(url, "http://host.example/");
    assert_int_equal(redirect_url("http://{address}/", "host.example", 0, url, 20), -EINVAL);
    for (size_t i = 0; i < sizeof addresses / sizeof addresses[0]; i++) {
        assert_int_equal(
            redirect_url("http://{address}:{port}/", addresses[i].given, addresses[i].port, url, sizeof url),
            0);
        assert_string_equal(url, addresses[i].url);
    }
    assert_int_equal(redirect_url("http://{address}:{port}/", "db:x", 0, url, sizeof url), -ENOENT);
}

/* ---------------------------------------------------------------- status, metrics */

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
    view.site.has_health_url = d->watchdog.configured = true;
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
        "'why_not_leader':'','epoch':42,'time_left_ms':20000,'hold_left_ms':0,'holder':'','guardian':true,"
        "'regression':false,'last_error':'','guardian_pid':0,'loop_stall_max_us':0,"
        "'endpoints':[{'endpoint':'','in_use':false,'failures':0,'error':''}],'loop_stall_own_max_us':0,"
        "'containment':'session','receivers':[{'name':'','put':0,'delivered':0,'failed':0,'dropped':0,"
        "'retries':0,'waiting':0,'error':''}],"
        "'reload':{'at':0,'mistake':'','waits_for_restart':['ttl','user']},'action':'','starting':false,"
        "'name_confirmed':false,'rank':0,'last_error_at':0,'drift':'','units':'','write_stall':null,"
        "'stall_protection':'ready','health_url':{'state':'not asked','why':''},"
        "'adoption':{'done':true,'refusal':null,'watch_left_ms':0},"
        "'watchdog':{'device':'','armed':false,'fault':'','advice':''}}");
    free(text);
}

static void assert_line(const char *line)
{
    char with_ends[512];

    snprintf(with_ends, sizeof with_ends, "\n%s\n", line);
    if (!strstr(body, with_ends))
        fail_msg("no line \"%s\" in:\n%s", line, body);
}

static void test_metrics_show_the_counters(void **state)
{
    struct counters *c = &view.counters;

    (void)state;
    counters_write_sent(c, LEASE_WRITE_ACQUIRE, S);
    counters_write_answered(c, LEASE_RESULT_OK, 2 * S); /* no renewal */
    counters_write_sent(c, LEASE_WRITE_RENEW, 2 * S);
    counters_write_answered(c, LEASE_RESULT_OK, 2 * S + 2 * LEASE_NS_PER_MS);
    counters_write_sent(c, LEASE_WRITE_RENEW, 4 * S);
    counters_write_timed_out(c);
    counters_write_answered(c, LEASE_RESULT_OK, 9 * S); /* after its timeout */
    counters_on_note(c, LEASE_NOTE_ACQUIRED, LEASE_ACQUIRING, false);
    counters_on_note(c, LEASE_NOTE_ROLE, LEASE_LEADER, false);
    counters_on_note(c, LEASE_NOTE_REGRESSION, LEASE_FOLLOWER, true);
    counters_on_note(c, LEASE_NOTE_LOST, LEASE_FOLLOWER, false); /* for a reason that is no alarm */
    counters_hook_started(c, COUNTERS_PROMOTE, S);
    counters_hook_ended(c, COUNTERS_PROMOTE, true, S + 30 * LEASE_NS_PER_MS);
    counters_hook_ended(c, COUNTERS_PROMOTE, true, 9 * S); /* it had ended */
    counters_set_fencing(c, true, S);
    counters_set_fencing(c, true, 2 * S);
    counters_set_fencing(c, false, 3 * S);
    counters_set_fencing(c, true, 4 * S);
    c->guardian_starts = 3;
    view.details.database.endpoint_count = 1;
    strcpy(view.details.database.endpoints[0].text, "unix:/a\"b\\c\nd");
    view.details.receiver_count = 1;
    strcpy(view.details.receivers[0].name, "notify");
    view.details.receivers[0].failed = 7;
    c->unhealthy = 5;
    view.health = VIEW_UNHEALTHY;
    view.unstopped = now.old_build = true;
    pass_ns(S / 2);
    assert_int_equal(get("/metrics"), 200);
    assert_string_equal(reply.type, "text/plain; version=0.0.4; charset=utf-8");
    assert_line("galera_lease_build_info{lease=\"cmon\",version=\"1.2.3\",member=\"m1\"} 1");
    assert_line("galera_lease_old_build{lease=\"cmon\"} 1");
    assert_line("galera_lease_unstopped{lease=\"cmon\"} 1");
    assert_line("galera_lease_clock_seconds{lease=\"cmon\"} 1000.500000000");
    assert_line("galera_lease_role{lease=\"cmon\",role=\"leader\"} 1");
    assert_line("galera_lease_role{lease=\"cmon\",role=\"follower\"} 0");
    assert_line("galera_lease_epoch{lease=\"cmon\"} 42");
    assert_line("galera_lease_remaining_seconds{lease=\"cmon\"} 19.500000000");
    assert_line("galera_lease_renewals_total{lease=\"cmon\",outcome=\"confirmed\"} 1");
    assert_line("galera_lease_renewals_total{lease=\"cmon\",outcome=\"silent\"} 1");
    assert_line("galera_lease_renewal_duration_seconds_bucket{lease=\"cmon\",le=\"0.001\"} 0");
    assert_line("galera_lease_renewal_duration_seconds_bucket{lease=\"cmon\",le=\"0.0025\"} 1");
    assert_line("galera_lease_renewal_duration_seconds_bucket{lease=\"cmon\",le=\"+Inf\"} 1");
    assert_line("galera_lease_renewal_duration_seconds_sum{lease=\"cmon\"} 0.002000000");
    assert_line("galera_lease_elections_total{lease=\"cmon\"} 1");
    assert_line("galera_lease_alarms_total{lease=\"cmon\",alarm=\"regression\"} 1");
    assert_line("galera_lease_alarms_total{lease=\"cmon\",alarm=\"lost\"} 0");
    assert_line("galera_lease_hook_failures_total{lease=\"cmon\",hook=\"promote\"} 1");
    assert_line("galera_lease_hook_duration_seconds_bucket{lease=\"cmon\",hook=\"promote\",le=\"0.05\"} 1");
    assert_line("galera_lease_hook_duration_seconds_sum{lease=\"cmon\",hook=\"fence\"} 2.000000000");
    assert_line("galera_lease_guardian_fences_total{lease=\"cmon\"} 2"); /* and one is under way */
    assert_line("galera_lease_guardian_restarts_total{lease=\"cmon\"} 2");
    assert_line("galera_lease_controller_healthy{lease=\"cmon\"} 0");
    assert_line("galera_lease_health_answers_total{lease=\"cmon\",outcome=\"healthy\"} 0");
    assert_line("galera_lease_health_answers_total{lease=\"cmon\",outcome=\"unhealthy\"} 5");
    assert_line("galera_lease_watchdog_armed{lease=\"cmon\"} 0");
    assert_line("galera_lease_endpoint_in_use{lease=\"cmon\",endpoint=\"unix:/a\\\"b\\\\c\\nd\"} 0");
    assert_line("galera_lease_notices_total{lease=\"cmon\",receiver=\"notify\",outcome=\"failed\"} 7");
    view.health = VIEW_HEALTH_UNKNOWN;
    assert_int_equal(get("/metrics"), 200);
    assert_null(strstr(body, "\ngalera_lease_controller_healthy{"));
    /* A reply that does not fit is an error. */
    strbuf_init(&reply.body, body, 1000);
    handler_respond(&view, &now, "/metrics", &reply);
    assert_int_equal(reply.status, 500);
}

static void test_histogram_bounds_are_inclusive(void **state)
{
    struct histogram h = {0};

    (void)state;
    histogram_add(&h, 0);
    histogram_add(&h, histogram_bounds_ns[0]);
    histogram_add(&h, histogram_bounds_ns[0] + 1);
    histogram_add(&h, histogram_bounds_ns[HISTOGRAM_BOUNDS - 1] + 1);
    assert_int_equal(h.counts[0], 2);
    assert_int_equal(h.counts[1], 1);
    assert_int_equal(h.counts[HISTOGRAM_BOUNDS], 1);
    for (unsigned i = 1; i < HISTOGRAM_BOUNDS; i++)
        assert_true(histogram_bounds_ns[i] > histogram_bounds_ns[i - 1]);
}

/* ---------------------------------------------------------------- the double buffer */

static struct double_buffer *double_buffer;
static const struct double_buffer *reader_buffer;

static void create_buffer(void)
{
    int fd;

    assert_int_equal(double_buffer_create(&double_buffer, &fd), 0);
    assert_int_equal(double_buffer_map(fd, &reader_buffer), 0);
    assert_ptr_equal(mmap(NULL, 1, PROT_WRITE, MAP_SHARED, fd, 0), MAP_FAILED);
    close(fd);
}

static void test_double_buffer_gives_the_newest_copy_once(void **state)
{
    uint64_t version = 0;
    char seen[8] = "";

    (void)state;
    create_buffer();
    assert_false(double_buffer_read(reader_buffer, BUFFER_VIEW, &version, seen, sizeof seen));
    double_buffer_write(double_buffer, BUFFER_VIEW, "first", 6);
    double_buffer_write(double_buffer, BUFFER_VIEW, "second", 7);
    double_buffer_write(double_buffer, BUFFER_EVENTS, "other", 6);
    assert_true(double_buffer_read(reader_buffer, BUFFER_VIEW, &version, seen, sizeof seen));
    assert_string_equal(seen, "second");
    assert_false(double_buffer_read(reader_buffer, BUFFER_VIEW, &version, seen, sizeof seen));
}

/* Each post is one byte repeated. */
static _Noreturn void write_forever(char *data, size_t size)
{
    for (unsigned i = 0;; i++) {
        memset(data, (int)(i % 256), size);
        double_buffer_write(double_buffer, BUFFER_VIEW, data, size);
    }
}

static void test_double_buffer_gives_whole_copies(void **state)
{
    static char data[65536];
    uint64_t version = 0;
    unsigned mixed = 0;

    (void)state;
    create_buffer();
    pid_t writer = fork();

    assert_true(writer >= 0);
    if (writer == 0)
        write_forever(data, sizeof data);
    for (uint64_t end = clocks_boot_ns() + S / 2; version == 0 || clocks_boot_ns() < end;) {
        double_buffer_read(reader_buffer, BUFFER_VIEW, &(uint64_t){0}, data, sizeof data);
        mixed += memcmp(data, data + 1, sizeof data - 1) != 0;
        double_buffer_read(reader_buffer, BUFFER_VIEW, &version, data, 0);
    }
    kill(writer, SIGKILL);
    waitpid(writer, NULL, 0);
    assert_int_equal(mixed, 0);
}

/* The lease may have been started since, and an old value would silence the alert for no leader. */
static void test_stopped_metric_is_zero_while_database_is_silent(void **state)
{
    (void)state;
    view.row.stopped = true;
    assert_int_equal(get("/metrics"), 200);
    assert_line("galera_lease_stopped{lease=\"cmon\"} 1");
    run_loop_ns(60 * S);
    assert_int_equal(get("/metrics"), 200);
    assert_line("galera_lease_stopped{lease=\"cmon\"} 0");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_leader_answers_as_leader, make_leader),
        cmocka_unit_test_setup(test_leader_answers_as_leader_until_demote_point, make_leader),
        cmocka_unit_test_setup(test_fenced_or_leaving_leader_answers_503, make_leader),
        cmocka_unit_test_setup(test_follower_answers_as_follower, make_follower),
        cmocka_unit_test_setup(test_health_fails_on_a_hung_loop_or_silent_database, make_leader),
        cmocka_unit_test_setup(test_empty_view_answers_503, make_leader),
        cmocka_unit_test_setup(test_page_has_a_strict_policy, make_leader),
        cmocka_unit_test_setup(test_follower_redirects_to_a_live_leader, make_follower),
        cmocka_unit_test_setup(test_redirect_rejects_an_invalid_address, make_follower),
        cmocka_unit_test(test_redirect_templates_are_checked_and_filled),
        cmocka_unit_test_setup(test_status_times_are_computed_at_request, make_leader),
        cmocka_unit_test_setup(test_status_file_has_all_released_fields, make_leader),
        cmocka_unit_test_setup(test_metrics_show_the_counters, make_leader),
        cmocka_unit_test_setup(test_stopped_metric_is_zero_while_database_is_silent, make_follower),
        cmocka_unit_test(test_histogram_bounds_are_inclusive),
        cmocka_unit_test(test_double_buffer_gives_the_newest_copy_once),
        cmocka_unit_test(test_double_buffer_gives_whole_copies),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
