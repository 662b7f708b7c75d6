#include "database/schema/grants.h"

#include <stdio.h>
#include <string.h>

#define GRANT_MAX 4096 /* enough for the names of all privileges */

static const char *skip_prefix(const char *text, const char *start)
{
    size_t length = strlen(start);

    return strncmp(text, start, length) == 0 ? text + length : NULL;
}

/* Removes quotes and repeated spaces, so that our GRANTs can be compared with SHOW GRANTS. */
static bool normalise(const char *text, char ret[static GRANT_MAX])
{
    size_t length = 0;

    for (size_t skip = 0; *text; text++) {
        bool space = *text == ' ' || *text == '\n';

        if (skip_prefix(text, "@`%`")) /* drop the host that MySQL appends to a role */
            skip = strlen("@`%`");
        if (skip > 0) {
            skip--;
            continue;
        }
        if (strchr("`'\\", *text) || (space && length > 0 && ret[length - 1] == ' '))
            continue;
        if (length + 1 == GRANT_MAX)
            return false;
        ret[length++] = *text;
        if (space)
            ret[length - 1] = ' ';
    }
    ret[length] = '\0';
    return skip_prefix(ret, "GRANT "); /* MySQL also lists REVOKE */
}

struct privilege {
    const char *name, *columns;
    size_t name_length, columns_length; /* no columns: applies to the whole object */
};

/* Parses the next privilege of a list such as "UPDATE (a, b), INSERT ON ...". */
static bool next_privilege(const char **at, const char *end, struct privilege *ret)
{
    if (*at >= end)
        return false;
    *ret = (struct privilege){.name = *at, .name_length = strcspn(*at, ",(")};
    if (ret->name_length > (size_t)(end - *at))
        ret->name_length = (size_t)(end - *at);
    *at += ret->name_length;
    if (**at == '(') {
        ret->name_length--; /* drop the space before the parenthesis */
        ret->columns = ++*at;
        ret->columns_length = strcspn(*at, ")");
        *at += ret->columns_length + 1;
    }
    if (*at < end)
        *at += 1 + ((*at)[1] == ' '); /* a comma, mostly with a space */
    return true;
}

static bool has_column(const char *column, size_t length, const struct privilege *r)
{
    const char *at = r->columns, *end = r->columns + r->columns_length;

    for (; at < end; at += strcspn(at, ",)") + 2)
        if (strcspn(at, ",)") == length && strncmp(at, column, length) == 0)
            return true;
    return false;
}

static bool covers(const struct privilege *given, const struct privilege *wanted)
{
    if (strncmp(given->name, "ALL PRIVILEGES", given->name_length) == 0 && given->name_length == 14)
        return true;
    if (given->name_length != wanted->name_length ||
        strncmp(given->name, wanted->name, given->name_length) != 0)
        return false;
    if (!given->columns || !wanted->columns)
        return !given->columns;
    for (const char *at = wanted->columns; at < wanted->columns + wanted->columns_length;
         at += strcspn(at, ",)") + 2)
        if (!has_column(at, strcspn(at, ",)"), given))
            return false;
    return true;
}

static bool line_grants(const char *line, const char *wanted)
{
    const char *on = strstr(wanted, " ON "), *line_on = strstr(line, " ON ");
    const char *rest = skip_prefix(line_on ? line_on : line, on ? on : wanted);
    struct privilege need, have;

    if (!on != !line_on || !rest || (*rest && *rest != ' '))
        return false;
    if (!on)
        return true; /* the line grants a role */
    for (const char *at = wanted + strlen("GRANT "); next_privilege(&at, on, &need);) {
        bool found = false;

        for (const char *from = line + strlen("GRANT "); !found && next_privilege(&from, line_on, &have);)
            found = covers(&have, &need);
        if (!found)
            return false;
    }
    return true;
}

bool schema_grants_cover_statement(const char *sql, const struct table *lines)
{
    char wanted[GRANT_MAX], line[GRANT_MAX];

    for (size_t i = 0; lines && i < lines->rows; i++)
        if (normalise(sql, wanted) && normalise(table_text(lines, i, 0), line) && line_grants(line, wanted))
            return true;
    return false;
}

/* True if @object is "*.*" or a pattern that matches @schema. */
static bool object_covers_schema(const char *object, const char *schema)
{
    size_t length = strcspn(object, ".%");

    if (skip_prefix(object, "*.* "))
        return true;
    if (!schema || strncmp(object, schema, length) != 0)
        return false;
    return skip_prefix(object + length, "%.* ") ||
           (length == strlen(schema) && skip_prefix(object + length, ".* "));
}

enum grant_scope schema_grant_scope(const char *text, char ret_object[static GRANT_OBJECT_SIZE])
{
    char line[GRANT_MAX];
    const char *on = normalise(text, line) ? strstr(line, " ON ") : NULL;

    ret_object[0] = '\0';
    if (!on)
        return GRANT_ELSEWHERE; /* the line grants a role */
    on += strlen(" ON ");
    if (object_covers_schema(on, "galera_lease"))
        return object_covers_schema(on, NULL) ? GRANT_ON_ALL : GRANT_ON_SCHEMA;
    bool routine = skip_prefix(on, "PROCEDURE ") || skip_prefix(on, "FUNCTION ");
    const char *name = skip_prefix(routine ? on + strcspn(on, " ") + 1 : on, "galera_lease.");

    if (!name)
        return GRANT_ELSEWHERE;
    snprintf(ret_object, GRANT_OBJECT_SIZE, "%.*s", (int)strcspn(name, " "), name);
    return routine ? GRANT_ON_ROUTINE : GRANT_ON_TABLE;
}

bool schema_grant_includes(const char *text, const char *privilege, const char *column)
{
    struct privilege need = {privilege, column, strlen(privilege), column ? strlen(column) : 0}, have;
    char line[GRANT_MAX];
    const char *on = normalise(text, line) ? strstr(line, " ON ") : NULL;

    if (!on || strcmp(privilege, "GRANT OPTION") == 0)
        return on && strstr(on, " WITH GRANT OPTION");
    for (const char *at = line + strlen("GRANT "); next_privilege(&at, on, &have);)
        if (covers(&have, &need))
            return true;
    return false;
}

bool schema_grants_have_privilege(const char *privilege, const char *schema, const struct table *lines)
{
    char line[GRANT_MAX];

    for (size_t i = 0; lines && i < lines->rows; i++) {
        const char *on = normalise(table_text(lines, i, 0), line) ? strstr(line, " ON ") : NULL;

        if (on && object_covers_schema(on + strlen(" ON "), schema) &&
            schema_grant_includes(line, privilege, NULL))
            return true;
    }
    return false;
}
