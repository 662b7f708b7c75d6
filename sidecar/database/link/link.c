#include "database/link/link.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/utf8.h"

void link_init(struct link *link, const struct worker_config *config)
{
    *link = (struct link){.config = config, .cancel_fd = -1};
    pthread_mutex_init(&link->lock, NULL);
}

void link_deinit(struct link *link)
{
    link_close(link);
    pthread_mutex_destroy(&link->lock);
}

void link_cancel(struct link *link)
{
    pthread_mutex_lock(&link->lock);
    link->cancelled = true;
    if (link->cancel_fd >= 0)
        shutdown(link->cancel_fd, SHUT_RDWR);
    pthread_mutex_unlock(&link->lock);
}

void link_clear_cancel(struct link *link)
{
    pthread_mutex_lock(&link->lock);
    link->cancelled = false;
    pthread_mutex_unlock(&link->lock);
}

void link_exchange(struct link *link, struct link *other)
{
    pthread_mutex_lock(&link->lock);
    if (!link->cancelled) {
        MYSQL *mysql = link->mysql;
        int cancel_fd = link->cancel_fd;

        link->mysql = other->mysql;
        link->cancel_fd = other->cancel_fd;
        other->mysql = mysql;
        other->cancel_fd = cancel_fd;
    }
    pthread_mutex_unlock(&link->lock);
}

void link_close(struct link *link)
{
    pthread_mutex_lock(&link->lock);
    if (link->cancel_fd >= 0)
        close(link->cancel_fd);
    link->cancel_fd = -1;
    pthread_mutex_unlock(&link->lock);
    if (link->mysql)
        mysql_close(link->mysql);
    link->mysql = NULL;
}

static bool fill_error(struct worker_result *result, enum lease_result outcome, unsigned error,
                       const char *text)
{
    result->outcome = outcome;
    result->error = error;
    result->non_primary = answer_non_primary(error);
    utf8_copy(result->text, sizeof(result->text), text);
    return false;
}

bool link_set_refused(struct worker_result *result, unsigned error, const char *format, ...)
{
    char text[2 * sizeof result->text]; /* utf8_copy() cuts it between two characters */
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    return fill_error(result, LEASE_RESULT_REFUSED, error, text);
}

bool link_set_error(struct link *link, enum answer_stage stage, struct worker_result *result)
{
    unsigned error = mysql_errno(link->mysql);
    enum lease_result outcome = answer_classify(link->facts.server, stage, error);

    if (error == 0)
        return fill_error(result, outcome, CR_SERVER_LOST, "connection lost");
    if (error == ER_ACCESS_DENIED_ERROR && stage == ANSWER_STAGE_READ) /* we are logged in already */
        return fill_error(
            result, outcome, ER_NO_SUCH_USER,
            "the account galera_lease_owner@localhost is missing: the views run with its rights");
    /* A statement that was interrupted while it opened the table can leave this error in one node's cache. */
    if (error == ER_PARSE_ERROR && strstr(mysql_error(link->mysql), "has an error in its body"))
        error = WORKER_ERROR_BROKEN_TRIGGER;
    return fill_error(result, outcome, error, mysql_error(link->mysql));
}

bool link_ignore_error(struct worker_result *result)
{
    *result = (struct worker_result){.id = result->id, .kind = result->kind, .outcome = LEASE_RESULT_OK};
    return true;
}

/* Reads one result set. NULL: it is too large, memory ran out, or the connection broke. */
static struct table *fetch_table(MYSQL_RES *res, bool *ret_broken, const struct link *link)
{
    struct table *table = table_new(mysql_num_fields(res));
    MYSQL_ROW row;

    if (!table)
        return NULL;
    table->bulk = link->config->bulk;
    while ((row = mysql_fetch_row(res)))
        if (!table_add_row(table, row, mysql_fetch_lengths(res)))
            return table_free(table);
    *ret_broken = mysql_errno(link->mysql) != 0;
    return *ret_broken ? table_free(table) : table;
}

/* Reads one statement's result. False: the connection broke, and @result has the error. */
static bool read_result(struct link *link, enum answer_stage stage, struct worker_result *result,
                        struct table **first, bool *malformed)
{
    MYSQL_RES *res = mysql_use_result(link->mysql);
    bool broken = false;

    if (!res) {
        my_ulonglong changed = mysql_affected_rows(link->mysql);

        if (mysql_field_count(link->mysql) == 0 && !*first)
            result->changed_rows = changed == (my_ulonglong)-1 ? 0 : changed;
        return true;
    }
    _cleanup_(table_freep) struct table *table = *malformed ? NULL : fetch_table(res, &broken, link);

    *malformed = !table;
    if (broken)
        link_set_error(link, stage, result);
    mysql_free_result(res);
    if (!*first)
        *first = steal_ptr(table);
    return !broken;
}

bool link_run_submitted(struct link *link, enum answer_stage stage, const char *sql,
                        struct worker_result *result, struct table **ret_table)
{
    _cleanup_(table_freep) struct table *first = NULL;
    bool malformed = false;
    int next;

    if (mysql_real_query(link->mysql, sql, strlen(sql)) != 0)
        return link_set_error(link, stage, result);
    do {
        if (!read_result(link, stage, result, &first, &malformed))
            return false;
        next = mysql_next_result(link->mysql);
    } while (next == 0);
    if (next > 0)
        return link_set_error(link, stage, result);
    if (malformed || (ret_table && !first))
        return fill_error(result, answer_classify(link->facts.server, stage, WORKER_ERROR_MALFORMED),
                          WORKER_ERROR_MALFORMED, "the answer has an unexpected format");
    /* write_lease answers 1 if it has changed the row. */
    if (first && result->kind == WORKER_LEASE_WRITE && stage == ANSWER_STAGE_WRITE)
        result->changed_rows = table_equals(first, 0, 0, "1");
    if (ret_table)
        *ret_table = steal_ptr(first);
    return true;
}

bool link_run_auxiliary(struct link *link, const char *sql, struct worker_result *result,
                        struct table **ret_table)
{
    bool ok = link_run_submitted(link, ANSWER_STAGE_CONNECT, sql, result, ret_table);

    if (link->login_step_ns != 0)
        link->login_step_ns = clocks_boot_ns();
    return ok;
}
