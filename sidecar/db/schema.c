#include "db/schema.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "schema_files.h"
#include "db/schema_plan.h"
#include "db/schema_survey.h"
#include "db/statement.h"
#include "util/clocks.h"
#include "util/macro.h"
#include "util/utf8.h"

#define CONFLICT_MAX 20 /* attempts of one statement */
#define POLL_NS      (100 * LEASE_NS_PER_MS)

const char *schema_file(unsigned index, const char **ret_name)
{
    if (index >= ARRAY_SIZE(schema_files))
        return NULL;
    if (ret_name)
        *ret_name = schema_files[index].name;
    return schema_files[index].text;
}

void schema_nap(void)
{
    clocks_sleep(POLL_NS);
}

/* All statements of a plan may be repeated. A duplicate: another init has just made the same row. */
static bool repeatable(const struct blocking_error *error)
{
    return blocking_conflict(error) || error->error == ER_DUP_ENTRY;
}

int sink_statement(struct sink *sink, const char *step, const char *sql)
{
    if (sink->file)
        return fprintf(sink->file, "%s;\n", sql) < 0 ? -EIO : 0;
    utf8_copy(sink->step, SCHEMA_STEP_SIZE, step);
    for (unsigned attempt = 1;; attempt++) {
        int r = sink->lock ? schema_lock_renew(sink->lock, sink->error) : BLOCKING_OK;

        if (r == BLOCKING_OK && sink->lock && !sink->lock->held)
            return SCHEMA_LOCK_LOST;
        if (r == BLOCKING_OK)
            r = blocking_exec(sink->db, sql, NULL, sink->error);
        if (r != BLOCKING_FAILED || !repeatable(sink->error) || attempt == CONFLICT_MAX)
            return r <= 0 ? r : SCHEMA_FAILED;
        schema_nap();
    }
}

/* The length of a line. In our schema files, a statement always ends at the end of a line. */
static size_t line_length(const char *text)
{
    return strcspn(text, "\n");
}

static bool line_skipped(const char *line, size_t length, const char *statement)
{
    return length == 0 || (!*statement && strncmp(line, "--", 2) == 0);
}

/* Calls @each for every statement of a file, until it returns non-zero. */
static int split(const char *name, const char *text, schema_each_fn each, void *context)
{
    char sql[WORKER_SQL_MAX] = "", delimiter[8] = ";", step[SCHEMA_STEP_SIZE];
    size_t used = 0;
    unsigned number = 0;

    while (*text) {
        size_t length = line_length(text);
        const char *line = text;
        text += length + (text[length] == '\n');
        if (line_skipped(line, length, sql))
            continue;
        if (strncmp(line, "DELIMITER ", 10) == 0 && length - 10 < sizeof(delimiter)) {
            snprintf(delimiter, sizeof(delimiter), "%.*s", (int)(length - 10), line + 10);
            continue;
        }
        if (used + length + 2 > sizeof(sql))
            return -E2BIG;
        memcpy(sql + used, line, length);
        used += length;
        sql[used] = '\0';
        size_t mark = strlen(delimiter);
        if (used >= mark && strcmp(sql + used - mark, delimiter) == 0) {
            sql[used - mark] = '\0';
            snprintf(step, sizeof(step), "%s, statement %u", name, ++number);
            int r = each(context, step, sql);
            if (r != 0)
                return r;
            used = 0;
            sql[0] = '\0';
        } else {
            strcpy(sql + used++, "\n");
        }
    }
    return used == 0 ? 0 : -EINVAL; /* the file ends inside a statement */
}

int schema_file_each(unsigned index, schema_each_fn each, void *context)
{
    const char *name = "", *text = schema_file(index, &name);

    return text ? split(name, text, each, context) : 0;
}

static int to_sink(void *context, const char *step, const char *sql)
{
    return sink_statement(context, step, sql);
}

int sink_file(struct sink *sink, unsigned index)
{
    return schema_file_each(index, to_sink, sink);
}

bool schema_plan_ok(const struct schema_plan *plan)
{
    return (!plan->lease || (rows_name_ok(plan->lease) && plan->ttl_ms >= 1000 && plan->ttl_ms <= 3600000)) &&
           schema_account_ok(&plan->sidecar) && schema_account_ok(&plan->sidecar_local) &&
           schema_account_ok(&plan->operator_) && schema_account_ok(&plan->reader);
}

int sink_lease_row(struct sink *sink, const struct schema_plan *plan)
{
    char sql[512], step[SCHEMA_STEP_SIZE];
    struct strbuf s;

    if (!plan->lease)
        return 0;
    /* Not INSERT IGNORE: that would hide real errors. An existing row, held or not, is left alone. */
    strbuf_init(&s, sql, sizeof(sql));
    strbuf_add(&s,
               "INSERT INTO galera_lease.lease (name, ttl_ms) SELECT '%s', %" PRIu32
               " FROM DUAL WHERE NOT EXISTS (SELECT 1 FROM galera_lease.lease WHERE name = '%s')",
               plan->lease, plan->ttl_ms, plan->lease);
    snprintf(step, sizeof(step), "lease row %s", plan->lease);
    return statement_end(&s) < 0 ? statement_end(&s) : sink_statement(sink, step, sql);
}

static int note_one(void *context, const char *step, const char *sql)
{
    struct schema_part part;
    (void)step;

    if (schema_part_read(sql, &part) && part.kind == SCHEMA_PART_CODE)
        schema_note_add(context, &part, sql);
    return 0;
}

/* Records the revision and digests of the code, for the next init and for check. */
static int print_note(FILE *file, unsigned from, unsigned to)
{
    char sql[WORKER_SQL_MAX];
    struct strbuf s;
    int r = 0;

    strbuf_init(&s, sql, sizeof(sql));
    schema_note_begin(&s);
    for (unsigned i = from; r == 0 && i <= to; i++)
        r = schema_file_each(i, note_one, &s);
    schema_note_end(&s, true);
    if (r == 0 && statement_end(&s) < 0)
        r = statement_end(&s);
    if (r == 0 && fprintf(file, "-- which texts these are\n%s;\n\n", sql) < 0)
        r = -EIO;
    return r;
}

/* If a file has code, its revision is recorded first (see claim() in schema_work.c). */
static int print_file(FILE *file, unsigned index)
{
    char claim[WORKER_SQL_MAX];
    int r = index > SCHEMA_FILE_TABLES ? schema_note_claim(NULL, index, claim, sizeof claim) : 0;

    if (r < 0 || (r > 0 && fprintf(file, "%s;\n", claim) < 0) ||
        fprintf(file, "%s\n", schema_file(index, NULL)) < 0)
        return r < 0 ? r : -EIO;
    return 0;
}

/* Statements that need special privileges come last, because the client stops at the first error. */
int schema_print(const struct schema_plan *plan, bool hide_passwords, FILE *file)
{
    struct blocking_error error = {0};
    struct sink sink = {.error = &error, .file = file, .hide_passwords = hide_passwords};
    int r = 0;

    if (!schema_plan_ok(plan))
        return SCHEMA_BAD_PLAN;
    for (unsigned i = 0; r == 0 && i < SCHEMA_FILE_LOG; i++)
        r = print_file(file, i);
    if (r == 0 && fprintf(file, "-- the lease and the accounts\n") < 0)
        r = -EIO;
    if (r == 0)
        r = sink_lease_row(&sink, plan);
    if (r == 0)
        r = schema_pulse_create(&sink, plan);
    if (r == 0)
        r = schema_accounts_run(&sink, plan);
    if (r == 0 && fprintf(file, "\n") < 0)
        r = -EIO;
    if (r == 0)
        r = print_note(file, 0, SCHEMA_FILE_LOG - 1);
    if (r == 0)
        r = print_file(file, SCHEMA_FILE_LOG);
    return r == 0 ? print_note(file, SCHEMA_FILE_LOG, SCHEMA_FILE_LOG) : r;
}
