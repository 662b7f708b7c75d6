/* Webhooks: the JSON, the signature, and what each answer of a real HTTP receiver means. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <sys/wait.h>

#include <cmocka.h>

#include "optional/web/http/client.h"
#include "optional/web/notify/webhook.h"
#include "util/clocks.h"

#define MS UINT64_C(1000000)

static pid_t receiver;
static unsigned port;
static char log_path[] = "/tmp/test_webhook.XXXXXX";

static const struct notice notice = {.number = 7,
                                     .text = "cmon: node1 leads",
                                     .at_ms = UINT64_C(1767225599123),
                                     .epoch = 42,
                                     .what = "role",
                                     .from = "promoting",
                                     .role = "leader",
                                     .reason = "free \"\\\n"};

static int start_receiver(void **state)
{
    char line[16] = "";
    int out[2], log = mkstemp(log_path);

    (void)state;
    if (log < 0 || pipe(out) < 0)
        return -1;
    close(log);
    receiver = fork();
    if (receiver == 0) {
        dup2(out[1], 1);
        close(out[0]);
        execl("/usr/bin/python3", "/usr/bin/python3", RECEIVER, log_path, NULL);
        _exit(127);
    }
    close(out[1]);
    FILE *output = fdopen(out[0], "r");

    if (!output || !fgets(line, sizeof line, output)) /* the whole line: it may come in pieces */
        return -1;
    fclose(output);
    port = (unsigned)atoi(line);
    return http_client_init();
}

static int end_receiver(void **state)
{
    (void)state;
    kill(receiver, SIGKILL);
    waitpid(receiver, NULL, 0);
    unlink(log_path);
    return 0;
}

static void test_body_has_all_fields(void **state)
{
    struct webhook w = {.lease = "cmon", .member = "node1"};
    struct notice alarm = notice;
    char *body = webhook_format_body(&w, &notice);

    (void)state;
    assert_string_equal(body, "{\"version\":1,\"lease\":\"cmon\",\"member\":\"node1\",\"event\":\"role\","
                              "\"from\":\"promoting\",\"role\":\"leader\",\"reason\":\"free \\\"\\\\\\n\","
                              "\"epoch\":42,\"alarm\":false,\"number\":7,\"at\":\"2025-12-31T23:59:59.123Z\","
                              "\"text\":\"cmon: node1 leads\"}");
    free(body);
    alarm.alarm = true;
    body = webhook_format_body(&w, &alarm);
    assert_non_null(strstr(body, "\"alarm\":true"));
    free(body);
}

/* RFC 4231, test case 2. */
static void test_signature_matches_rfc_4231(void **state)
{
    char signature[WEBHOOK_SIGNATURE_MAX + 1];

    (void)state;
    assert_int_equal(webhook_sign("Jefe", "what do ya want for nothing?", signature), 0);
    assert_string_equal(signature, "sha256=5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
}

static void test_only_http_urls_without_credentials_are_accepted(void **state)
{
    static const struct {
        const char *url, *reason;
    } cases[] = {
        {"http://h", NULL},
        {"https://h:8443/a/b?c=d", NULL},
        {"HTTPS://[::1]/", NULL},
        {"file:///etc/passwd", "is not an address: write http://host/path or https://host/path"},
        {"ftp://h/", "is neither http nor https"},
        {"gopher://h/", "is neither http nor https"},
        {"h/path", "is not an address: write http://host/path or https://host/path"},
        {"http://", "is not an address: write http://host/path or https://host/path"},
        {"http://h:99999/", "is not an address: write http://host/path or https://host/path"},
        {"http://me@h/", "contains a user name or password, which would be shown with the URL"},
        {"http://me:secret@h/", "contains a user name or password, which would be shown with the URL"},
    };
    char reason[128];

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        reason[0] = '\0';
        assert_int_equal(http_client_url_check(cases[i].url, reason, sizeof reason), cases[i].reason != NULL);
        if (cases[i].reason)
            assert_string_equal(reason, cases[i].reason);
    }
}

static enum delivery_result deliver(const char *path, uint64_t timeout_ns, bool (*is_cancelled)(void *),
                                    char *error)
{
    char url[128];
    struct webhook w = {
        .url = url, .lease = "l", .member = "m", .timeout_ns = timeout_ns, .is_cancelled = is_cancelled};

    snprintf(url, sizeof url, "http://127.0.0.1:%u%s", port, path);
    return webhook_deliver(&w, "geheim", &notice, error);
}

static void test_status_decides_the_retry(void **state)
{
    static const struct {
        const char *path;
        enum delivery_result result;
        const char *error;
    } cases[] = {
        {"/ok", DELIVERY_DONE, ""},
        {"/status/204", DELIVERY_DONE, ""},
        {"/drip", DELIVERY_DONE, ""},
        {"/status/500", DELIVERY_RETRY, "it answered 500"},
        {"/status/503", DELIVERY_RETRY, "it answered 503"},
        {"/status/429", DELIVERY_RETRY, "it answered 429"},
        {"/status/408", DELIVERY_RETRY, "it answered 408"},
        {"/status/400", DELIVERY_REFUSED, "it answered 400"},
        {"/status/404", DELIVERY_REFUSED, "it answered 404"},
        {"/redirect", DELIVERY_REFUSED, "it answered 302, and redirects are not followed"},
    };
    char error[WEBHOOK_ERROR_MAX + 1];

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(deliver(cases[i].path, 10000 * MS, NULL, error), cases[i].result);
        assert_string_equal(error, cases[i].error);
    }
}

/* No server listens on port 1 of loopback. The environment's proxy must not be used. */
static void test_refused_connection_is_retried(void **state)
{
    struct webhook w = {.url = "http://127.0.0.1:1/", .lease = "l", .member = "m", .timeout_ns = 10000 * MS};
    char error[WEBHOOK_ERROR_MAX + 1], proxy[64];

    (void)state;
    snprintf(proxy, sizeof proxy, "http://127.0.0.1:%u", port);
    setenv("http_proxy", proxy, 1);
    assert_int_equal(webhook_deliver(&w, NULL, &notice, error), DELIVERY_RETRY);
    unsetenv("http_proxy");
    assert_non_null(strstr(error, "Failed to connect"));
}

static void test_hanging_receiver_times_out(void **state)
{
    char error[WEBHOOK_ERROR_MAX + 1];
    uint64_t start = clocks_boot_ns();

    (void)state;
    assert_int_equal(deliver("/hang", 300 * MS, NULL, error), DELIVERY_RETRY);
    assert_true(clocks_boot_ns() - start >= 250 * MS && clocks_boot_ns() - start < 3000 * MS);
    assert_non_null(strstr(error, "timed out"));
}

static uint64_t cancel_at_ns;

static bool is_cancelled(void *userdata)
{
    (void)userdata;
    return clocks_boot_ns() >= cancel_at_ns;
}

static void test_hanging_delivery_can_be_cancelled(void **state)
{
    char error[WEBHOOK_ERROR_MAX + 1];

    (void)state;
    cancel_at_ns = clocks_boot_ns() + 200 * MS;
    assert_int_equal(deliver("/hang", 3600000 * MS, is_cancelled, error), DELIVERY_RETRY);
    assert_true(clocks_boot_ns() - cancel_at_ns < 2000 * MS);
    assert_string_equal(error, "the sidecar ended meanwhile");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_body_has_all_fields),
        cmocka_unit_test(test_signature_matches_rfc_4231),
        cmocka_unit_test(test_only_http_urls_without_credentials_are_accepted),
        cmocka_unit_test(test_status_decides_the_retry),
        cmocka_unit_test(test_refused_connection_is_retried),
        cmocka_unit_test(test_hanging_receiver_times_out),
        cmocka_unit_test(test_hanging_delivery_can_be_cancelled),
    };

    return cmocka_run_group_tests(tests, start_receiver, end_receiver);
}
