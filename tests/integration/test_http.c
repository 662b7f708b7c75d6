/* The HTTP server on loopback, and clients that are slow, numerous, or send invalid requests. */
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "optional/web/http/server.h"

#define STALLED_COUNT 500
#define IDLE_NS       LEASE_NS_PER_S

static struct http_server *server;
static struct http_config config;
static pthread_t thread;
static struct http_counts last_counts;
static atomic_uint postponed;
static atomic_bool late_reply_ready; /* /late has its reply */
static char listen_text[32];
static struct sockaddr_in server_address;

static bool echo_path(void *userdata, const char *path, const struct http_counts *counts,
                      struct handler_reply *reply)
{
    (void)userdata;
    last_counts = *counts;
    if (strcmp(path, "/late") == 0 && !late_reply_ready) {
        postponed++;
        return false;
    }
    reply->status = strcmp(path, "/hop") == 0 ? 307 : 200;
    reply->type = "text/plain";
    if (reply->status == 307)
        strcpy(reply->location, "http://elsewhere/");
    strbuf_add(&reply->body, "you asked for %s\n", path);
    return true;
}

static void *serve(void *userdata)
{
    while (http_server_iterate(server, 1000))
        ;
    return userdata;
}

/* Finds a port that is free now. */
static int find_port(void)
{
    socklen_t size = sizeof server_address;
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    server_address = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    assert_int_equal(bind(fd, (struct sockaddr *)&server_address, size), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&server_address, &size), 0);
    close(fd);
    return ntohs(server_address.sin_port);
}

static int open_server(void **state)
{
    (void)state;
    snprintf(listen_text, sizeof listen_text, "127.0.0.1:%d", find_port());
    config = (struct http_config){.stop_fd = eventfd(0, 0), .idle_ns = IDLE_NS, .handler = echo_path};
    late_reply_ready = false;
    postponed = 0;
    assert_int_equal(http_server_listen(listen_text, &config.listen_fd), 0);
    assert_int_equal(http_server_new(&config, &server), 0);
    assert_int_equal(http_server_start(server, "no certificate", "no key"), -EKEYREJECTED);
    assert_int_equal(http_server_start(server, NULL, NULL), 0);
    return pthread_create(&thread, NULL, serve, NULL);
}

static int close_server(void **state)
{
    (void)state;
    eventfd_write(config.stop_fd, 1);
    pthread_join(thread, NULL);
    server = http_server_free(server);
    close(config.listen_fd);
    close(config.stop_fd);
    return 0;
}

static int connect_to_server(void)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_true(fd >= 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&server_address, sizeof server_address), 0);
    return fd;
}

static void send_text(int fd, const char *text)
{
    assert_int_equal(send(fd, text, strlen(text), MSG_NOSIGNAL), strlen(text));
}

/* Reads until the server closes, is silent for @timeout_ms, or has sent @last. */
static const char *read_until(int fd, int timeout_ms, const char *last)
{
    static char buf[8192];
    size_t size = 0;

    while (size < sizeof buf - 1 && poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, timeout_ms) == 1) {
        ssize_t n = read(fd, buf + size, sizeof buf - 1 - size);

        if (n <= 0)
            break;
        size += (size_t)n;
        buf[size] = '\0';
        if (last && strstr(buf, last))
            break;
    }
    buf[size] = '\0';
    return buf;
}

static const char *read_all(int fd, int timeout_ms)
{
    return read_until(fd, timeout_ms, NULL);
}

/* The reply to one request on a connection of its own. */
static const char *send_request(const char *request)
{
    int fd = connect_to_server();

    send_text(fd, request);
    const char *reply = read_all(fd, 2000);

    close(fd);
    return reply;
}

static void assert_contains(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("\"%s\" is not in: %s", part, text);
}

static void test_only_get_head_and_options_are_allowed(void **state)
{
    (void)state;
    const char *reply = send_request("GET /x HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");

    assert_contains(reply, "HTTP/1.1 200 ");
    assert_contains(reply, "Cache-Control: no-store\r\n");
    assert_contains(reply, "\r\n\r\nyou asked for /x\n");
    reply = send_request("HEAD /x HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
    assert_contains(reply, "HTTP/1.1 200 ");
    assert_contains(reply, "Content-Length: 17\r\n");
    assert_null(strstr(reply, "you asked"));
    reply = send_request("OPTIONS /x HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
    assert_contains(reply, "HTTP/1.1 204 ");
    assert_contains(reply, "Allow: GET, HEAD, OPTIONS\r\n");
    const char *const others[] = {"POST", "PUT", "DELETE", "TRACE", "PATCH", "CONNECT", "get", "BREW"};

    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        char request[128];

        /* The body never comes: the answer does not wait for it. */
        snprintf(request, sizeof request, "%s /x HTTP/1.1\r\nHost: h\r\nContent-Length: 1000\r\n\r\n",
                 others[i]);
        reply = send_request(request);
        assert_contains(reply, "HTTP/1.1 405 ");
        assert_contains(reply, "Allow: GET, HEAD, OPTIONS\r\n");
    }
    assert_contains(send_request("GET /hop HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"),
                    "Location: http://elsewhere/\r\n");
}

/* One connection serves many requests, even with unwanted bodies. */
static void test_connection_serves_many_requests(void **state)
{
    int fd = connect_to_server();

    (void)state;
    for (unsigned i = 0; i < 100; i++) {
        send_text(fd, "GET /a HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\n\r\nhello");
        assert_contains(read_until(fd, 2000, "/a\n"), "you asked for /a\n");
    }
    send_text(fd, "GET /b HTTP/1.1\r\nHost: h\r\n\r\nGET /c HTTP/1.1\r\nHost: h\r\n\r\n");
    const char *both = read_until(fd, 2000, "/c\n");

    assert_contains(both, "you asked for /b\n");
    assert_contains(both, "you asked for /c\n");
    close(fd);
}

static void test_oversized_request_is_rejected(void **state)
{
    char request[3 * HTTP_CONNECTION_MEMORY] = "GET /x HTTP/1.1\r\nHost: h\r\nX-Long: ";

    (void)state;
    memset(request + strlen(request), 'a', 2 * HTTP_CONNECTION_MEMORY);
    strcat(request, "\r\n\r\n");
    assert_contains(send_request(request), "HTTP/1.1 431 ");
    strcpy(request, "GET /");
    memset(request + strlen(request), 'a', 2 * HTTP_CONNECTION_MEMORY);
    strcpy(request + 5 + 2 * HTTP_CONNECTION_MEMORY, " HTTP/1.1\r\nHost: h\r\n\r\n");
    assert_contains(send_request(request), " 414 URI Too Long");
    assert_contains(send_request("no request at all\r\n\r\n"),
                    "HTTP/1.1 40"); /* 400, or 405 in older versions */
    assert_contains(send_request("GET /x HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"), "200");
}

/* Stalled clients with half a request occupy all slots. A new client is still answered at once. */
static void test_stalled_clients_do_not_block_a_new_one(void **state)
{
    static int stalled[STALLED_COUNT];
    struct timespec begin, end;
    unsigned open = 0;

    (void)state;
    for (unsigned i = 0; i < STALLED_COUNT; i++) {
        stalled[i] = connect_to_server();
        send(stalled[i], "GET /leader HT", 14, MSG_NOSIGNAL);
        if (i % 100 == 99)
            poll(NULL, 0, 50); /* the backlog holds 128: a connect beyond it waits for a second */
    }
    for (unsigned i = 0; i < 20; i++) {
        clock_gettime(CLOCK_MONOTONIC, &begin);
        assert_contains(send_request("GET /x HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"),
                        "you asked for /x\n");
        clock_gettime(CLOCK_MONOTONIC, &end);
        int64_t took_ms = (end.tv_sec - begin.tv_sec) * 1000 + (end.tv_nsec - begin.tv_nsec) / 1000000;
        assert_in_range(took_ms, 0, 999);
    }
    for (unsigned i = 0; i < STALLED_COUNT; i++) {
        open += poll(&(struct pollfd){.fd = stalled[i], .events = POLLIN}, 1, 0) == 0;
        close(stalled[i]);
    }
    /* Most have been closed: there are few slots. */
    assert_in_range(open, 1, HTTP_CONNECTIONS_MAX);
    assert_in_range(last_counts.dropped, STALLED_COUNT - HTTP_CONNECTIONS_MAX, STALLED_COUNT);
    assert_in_range(last_counts.connections, 1, HTTP_CONNECTIONS_MAX + 8);
}

static void test_no_client_is_dropped_while_all_fit(void **state)
{
    struct pollfd idle[HTTP_CONNECTIONS_MAX - 1];
    unsigned count = HTTP_CONNECTIONS_MAX - 1;

    (void)state;
    for (unsigned i = 0; i < count; i++)
        idle[i] = (struct pollfd){.fd = connect_to_server(), .events = POLLIN};
    poll(NULL, 0, 100); /* so that the last client is accepted by itself */
    assert_contains(send_request("GET /x HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"),
                    "you asked for /x\n");
    assert_int_equal(poll(idle, count, 0), 0);
    for (unsigned i = 0; i < count; i++)
        close(idle[i].fd);
}

/* A client that sends a byte now and then gets the same timeout as a silent one. */
static void test_slow_client_is_disconnected(void **state)
{
    int fd = connect_to_server();
    time_t begin = time(NULL);

    (void)state;
    while (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 100) == 0) {
        assert_true(time(NULL) - begin < 6);
        send(fd, "G", 1, MSG_NOSIGNAL);
    }
    assert_in_range(time(NULL) - begin, 1, 6);
    close(fd);
}

static void test_listen_fails_on_a_used_or_invalid_address(void **state)
{
    int fd;

    (void)state;
    assert_int_equal(http_server_listen(listen_text, &fd), -EADDRINUSE);
    assert_int_equal(http_server_listen("localhost:80", &fd), -EINVAL);
}

static int request_late(void)
{
    int fd = connect_to_server();

    send_text(fd, "GET /late HTTP/1.1\r\nHost: h\r\n\r\n");
    return fd;
}

/* More requests wait than there are slots. Others are answered meanwhile. */
static void test_postponed_replies_do_not_block_others(void **state)
{
    int waiting[2 * HTTP_CONNECTIONS_MAX];

    (void)state;
    for (unsigned i = 0; i < 2 * HTTP_CONNECTIONS_MAX; i++)
        waiting[i] = request_late();
    assert_contains(send_request("GET /x HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"),
                    "you asked for /x\n");
    for (unsigned i = 0; i < 2 * HTTP_CONNECTIONS_MAX; i++)
        close(waiting[i]);
    int fd = request_late();

    assert_string_equal(read_all(fd, 50), "");
    assert_true(postponed > 0);
    late_reply_ready = true;
    assert_contains(read_until(fd, 2000, "/late\n"), "you asked for /late\n");
    close(fd);
}

/* The library aborts if it is stopped with a suspended connection. */
static void test_server_ends_with_a_postponed_request(void **state)
{
    int fd = request_late();

    (void)state;
    for (unsigned i = 0; i < 2000 && postponed == 0; i++)
        poll(NULL, 0, 1);
    assert_true(postponed > 0);
    close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_only_get_head_and_options_are_allowed, open_server,
                                        close_server),
        cmocka_unit_test_setup_teardown(test_connection_serves_many_requests, open_server, close_server),
        cmocka_unit_test_setup_teardown(test_oversized_request_is_rejected, open_server, close_server),
        cmocka_unit_test_setup_teardown(test_stalled_clients_do_not_block_a_new_one, open_server,
                                        close_server),
        cmocka_unit_test_setup_teardown(test_no_client_is_dropped_while_all_fit, open_server, close_server),
        cmocka_unit_test_setup_teardown(test_slow_client_is_disconnected, open_server, close_server),
        cmocka_unit_test_setup_teardown(test_listen_fails_on_a_used_or_invalid_address, open_server,
                                        close_server),
        cmocka_unit_test_setup_teardown(test_postponed_replies_do_not_block_others, open_server,
                                        close_server),
        cmocka_unit_test_setup_teardown(test_server_ends_with_a_postponed_request, open_server, close_server),
    };
    struct rlimit files = {4096, 4096};

    setrlimit(RLIMIT_NOFILE, &files);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
