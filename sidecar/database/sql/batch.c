#include "database/sql/batch.h"

#include <errno.h>
#include <string.h>

#include "database/sql/pulse.h"
#include "database/sql/statement.h"
#include "util/format.h"

#define SELECT "SELECT "
#define LIMIT  " LIMIT "

/* The server reads the inner query once. LIKE keeps it from opening our other tables. */
#define PULSE_OF_COLUMN_SQL                                                                                  \
    "(SELECT p.pulse FROM (SELECT CAST(UNHEX(SUBSTRING(table_name, 7)) AS BINARY(16)) AS digest, "           \
    "auto_increment AS pulse FROM information_schema.tables WHERE table_schema = 'galera_lease' AND "        \
    "table_name LIKE 'pulse%%' LIMIT 1000000) p WHERE p.digest = UNHEX(MD5(%.*s)))"

/* The LIMIT at the end of @sql, or else its end. */
static const char *find_limit(const char *sql)
{
    for (const char *limit = sql; (limit = strstr(limit, LIMIT)); limit++)
        if (!limit[strlen(LIMIT) + strspn(limit + strlen(LIMIT), "0123456789")])
            return limit;
    return sql + strlen(sql);
}

int batch_statement(char *buffer, size_t size, const char *sql, const char *lease, const char *names)
{
    const char *test = FORMAT(128, " = '%s'", lease), *pulse_read = FORMAT(256, PULSE_READ_SQL, lease);
    const char *at = strstr(sql, test), *pulse = strstr(sql, pulse_read), *rest = sql + strlen(SELECT);
    struct strbuf s;

    if (!at || strstr(at + 1, test) || (pulse && pulse > at))
        return -EINVAL;
    const char *column = (const char *)memrchr(sql, ' ', (size_t)(at - sql)) + 1, *after = at + strlen(test);

    strbuf_init(&s, buffer, size);
    strbuf_add(&s, SELECT "%.*s, ", (int)(at - column), column);
    if (pulse) {
        strbuf_add(&s, "%.*s" PULSE_OF_COLUMN_SQL, (int)(pulse - rest), rest, (int)(at - column), column);
        rest = pulse + strlen(pulse_read);
    }
    strbuf_add(&s, "%.*s IN (%s)%.*s" LIMIT "%d", (int)(at - rest), rest, names,
               (int)(find_limit(after) - after), after, TABLE_ROWS_MAX);
    return statement_end(&s);
}
