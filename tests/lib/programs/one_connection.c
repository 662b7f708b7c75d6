/*
 * one_connection KIND SOCKET USER PASSWORD: sends the lines of its input through one worker of that kind.
 *
 * A line that begins with SELECT is a causal read, and any other is a call. Each gets one line of output: the
 * error's number, and the first cell.
 */
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "database/link/worker.h"
#include "util/macro.h"

static void send_line(struct worker *worker, const char *sql)
{
    bool reads = starts_with(sql, "SELECT");
    struct pollfd answered = {.fd = worker_fd(worker), .events = POLLIN};
    struct worker_result result;

    worker_submit(worker, 0, reads ? WORKER_READ : WORKER_WRITE, reads, sql);
    while (!worker_take_result(worker, &result))
        poll(&answered, 1, -1);
    printf("%u %s\n", result.error, result.table ? table_text(result.table, 0, 0) : result.text);
    fflush(stdout);
    worker_result_deinit(&result);
}

int main(int argc, char **argv)
{
    static struct worker_config config = {
        .connect_timeout_s = 30, .io_timeout_s = 60, .require_lease_support = true};
    struct worker *worker;
    char line[WORKER_SQL_MAX];

    if (argc != 5)
        return 2;
    config.for_background_queue = strcmp(argv[1], "background") == 0;
    config.bulk = strcmp(argv[1], "files") == 0;
    config.for_command = strcmp(argv[1], "verb") == 0;
    config.for_rehearsal = strcmp(argv[1], "rehearsal") == 0;
    snprintf(config.endpoint.socket, sizeof config.endpoint.socket, "%s", argv[2]);
    snprintf(config.user, sizeof config.user, "%s", argv[3]);
    snprintf(config.password, sizeof config.password, "%s", argv[4]);
    if (worker_new(&config, &worker) < 0)
        return 1;
    while (fgets(line, sizeof line, stdin))
        send_line(worker, line);
    worker_free(worker);
    return 0;
}
