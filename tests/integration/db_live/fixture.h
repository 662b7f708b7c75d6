/*
 * The database layer on a real single-node Galera that this test starts, on its own socket, ports and
 * directory. A missing mariadbd or galera library is a failure, not a skip. Needs to be root (the server runs
 * as mysql) or to be a normal user (the server runs as that user).
 */
#ifndef TEST_DB_LIVE_FIXTURE_H
#define TEST_DB_LIVE_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <cmocka.h>

#include "database/blocking/blocking.h"
#include "database/client/client.h"
#include "database/link/worker.h"

extern pid_t server_pid; /* 0: none runs */
extern struct endpoint root_endpoint;

uint64_t now_ns(void);

/* Starts an empty server, once for all tests. */
int fixture_setup(void **state);
int fixture_teardown(void **state);
/* Restarts the server with these options, and the same data. */
void restart_server(const char *options);

/* A blocking connection, as the verbs use it; NULL: see @ret_error. */
struct blocking *open_as(const char *user, const char *password, bool require_lease_support,
                         struct blocking_error *ret_error);
/* @sql must end with this error; 0: with none. */
void exec_expect(struct blocking *db, const char *sql, unsigned expected);

/* The calls of a client's callback: their count, the last answer, and the first member. */
struct answers {
    unsigned count;
    struct client_answer last;
    char text[256];
    struct lease_member member;
};

/* Waits for the worker's next result. */
void wait_worker(struct worker *worker, struct worker_result *ret_result);

/* The sidecar's client, as the member n1; its list has the server @endpoints times. */
struct client *client_open(struct answers *answers, size_t endpoints);
int client_send_heartbeat(struct client *client, const struct statement_heartbeat *beat);
int client_send_event(struct client *client, const struct statement_event *event);
/* Waits for exactly one more answer. */
void wait_answer(struct client *client, struct answers *answers);
/* The row that follows @from, held by n1; free if @nonce is 0. */
struct lease_row wanted_row(const struct lease_version *from, uint64_t epoch, uint8_t nonce);

/* The row as it is now. */
struct lease_row read_row(struct client *client, struct answers *answers);
enum lease_result write_row(struct client *client, struct answers *answers, enum lease_write kind,
                            const struct lease_version *from, const struct lease_row *to);
/* Takes the lease, even if it is held. Returns the new row. */
struct lease_row take_lease(struct client *client, struct answers *answers);

/* One function per test file. Each returns the number of failed tests. */
int db_live_schema(void);
int db_live_rows(void);
int db_live_takeover(void);
int db_live_replication(void);
int db_live_connection(void);
int db_live_session(void);
int db_live_pulse(void);
int db_live_previous(void);

#endif
