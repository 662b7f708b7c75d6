#include "db/schema_part.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#include "util/format.h"
#include "util/macro.h"

#define SHA256_SIZE 32
#define GRANT_MAX   4096 /* enough for the names of all privileges */

static const char *after(const char *text, const char *start)
{
    size_t length = strlen(start);

    return strncmp(text, start, length) == 0 ? text + length : NULL;
}

/* Takes the kind and the name from a text like "VIEW galera_lease.leader AS". */
static bool name_code(const char *sql, struct schema_part *ret)
{
    static const char *const kinds[] = {"VIEW", "PROCEDURE", "FUNCTION", "TRIGGER"};
    const char *dot = strstr(sql, " galera_lease."); /* the dot excludes galera_lease_owner */

    ret->kind = SCHEMA_PART_CODE;
    for (size_t i = 0; dot && i < ARRAY_SIZE(kinds); i++) {
        size_t length = strlen(kinds[i]);

        if ((size_t)(dot - sql) < length || strncmp(dot - length, kinds[i], length) != 0)
            continue;
        dot += strlen(" galera_lease.");
        snprintf(ret->name, sizeof ret->name, "%s %.*s", kinds[i], (int)strcspn(dot, " (\n"), dot);
        return true;
    }
    return false;
}

/* "UPDATE ON galera_lease.lease TO galera_lease_sidecar": without the columns. */
static void name_grant(const char *rest, struct schema_part *ret)
{
    size_t length = strcspn(rest, "("), close = length + strcspn(rest + length, ")");

    ret->kind = SCHEMA_PART_GRANT;
    if (rest[length] == '(')
        close += 1 + strspn(rest + close + 1, " \n");
    snprintf(ret->name, sizeof ret->name, "%.*s%s", (int)length, rest, rest + close);
}

bool schema_part_read(const char *sql, struct schema_part *ret)
{
    static const struct {
        const char *start, *name;
        enum schema_part_kind kind;
    } shapes[] = {
        {"SET SESSION ", "", SCHEMA_PART_SESSION},
        {"CREATE DATABASE IF NOT EXISTS ", "DATABASE ", SCHEMA_PART_DATABASE},
        {"CREATE TABLE IF NOT EXISTS galera_lease.", "TABLE ", SCHEMA_PART_TABLE},
        {"ALTER TABLE galera_lease.", "COLUMNS ", SCHEMA_PART_COLUMNS},
        {"CREATE INDEX IF NOT EXISTS ", "INDEX ", SCHEMA_PART_INDEX},
        {"CREATE USER IF NOT EXISTS ", "USER ", SCHEMA_PART_ACCOUNT},
        {"CREATE ROLE IF NOT EXISTS ", "ROLE ", SCHEMA_PART_ACCOUNT},
        {"INSERT IGNORE INTO galera_lease.", "ROWS ", SCHEMA_PART_ROWS},
        {"REPLACE INTO galera_lease.", "ROWS ", SCHEMA_PART_ROWS},
    };

    if (after(sql, "CREATE OR REPLACE "))
        return name_code(sql, ret);
    if (after(sql, "GRANT ")) {
        name_grant(after(sql, "GRANT "), ret);
        return true;
    }
    for (size_t i = 0; i < ARRAY_SIZE(shapes); i++) {
        const char *rest = after(sql, shapes[i].start);

        if (!rest)
            continue;
        ret->kind = shapes[i].kind;
        snprintf(ret->name, sizeof ret->name, "%s%.*s", shapes[i].name, (int)strcspn(rest, " \n"), rest);
        return true;
    }
    return false;
}

/* A column has its own line, indented by four, and starts in lowercase. Keys start in uppercase. */
bool schema_part_column(const char **at, char *ret_name, size_t name_size, const char **ret_text,
                        size_t *ret_length)
{
    while ((*at = strchr(*at, '\n'))) {
        const char *line = after(++*at, "    ");

        if (!line || *line < 'a' || *line > 'z')
            continue;
        *ret_text = line;
        *ret_length = strcspn(line, "\n");
        if (line[*ret_length - 1] == ',')
            --*ret_length;
        snprintf(ret_name, name_size, "%.*s", (int)strcspn(line, " "), line);
        return true;
    }
    return false;
}

/* Removes quotes and repeated spaces, so that our GRANTs can be compared with SHOW GRANTS. */
static bool plain(const char *text, char ret[static GRANT_MAX])
{
    size_t length = 0;

    for (; *text; text++) {
        bool space = *text == ' ' || *text == '\n';

        if (strchr("`'\\", *text) || (space && length > 0 && ret[length - 1] == ' '))
            continue;
        if (length + 1 == GRANT_MAX)
            return false;
        ret[length++] = *text;
        if (space)
            ret[length - 1] = ' ';
    }
    ret[length] = '\0';
    return true;
}

struct right {
    const char *name, *columns;
    size_t name_length, columns_length; /* no columns: applies to the whole object */
};

/* "UPDATE (a, b), INSERT ON ..." */
static bool next_right(const char **at, const char *end, struct right *ret)
{
    if (*at >= end)
        return false;
    *ret = (struct right){.name = *at, .name_length = strcspn(*at, ",(")};
    if (ret->name_length > (size_t)(end - *at))
        ret->name_length = (size_t)(end - *at);
    *at += ret->name_length;
    if (**at == '(') {
        ret->name_length--; /* the space before it */
        ret->columns = ++*at;
        ret->columns_length = strcspn(*at, ")");
        *at += ret->columns_length + 1;
    }
    if (*at < end)
        *at += 2; /* ", " */
    return true;
}

static bool column_in(const char *column, size_t length, const struct right *r)
{
    const char *at = r->columns, *end = r->columns + r->columns_length;

    for (; at < end; at += strcspn(at, ",)") + 2)
        if (strcspn(at, ",)") == length && strncmp(at, column, length) == 0)
            return true;
    return false;
}

static bool covers(const struct right *given, const struct right *wanted)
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
        if (!column_in(at, strcspn(at, ",)"), given))
            return false;
    return true;
}

static bool line_gives(const char *line, const char *wanted)
{
    const char *on = strstr(wanted, " ON "), *line_on = strstr(line, " ON ");
    const char *rest = after(line_on ? line_on : line, on ? on : wanted);
    struct right need, have;

    if (!on != !line_on || !rest || (*rest && *rest != ' '))
        return false;
    if (!on)
        return true; /* a role */
    for (const char *at = wanted + strlen("GRANT "); next_right(&at, on, &need);) {
        bool found = false;

        for (const char *from = line + strlen("GRANT "); !found && next_right(&from, line_on, &have);)
            found = covers(&have, &need);
        if (!found)
            return false;
    }
    return true;
}

bool schema_grants_include(const char *sql, const struct table *lines)
{
    char wanted[GRANT_MAX], line[GRANT_MAX];

    for (size_t i = 0; lines && i < lines->rows; i++)
        if (plain(sql, wanted) && plain(table_text(lines, i, 0), line) && line_gives(line, wanted))
            return true;
    return false;
}

/* True if @object is "*.*" or a pattern that matches @schema. */
static bool on_schema(const char *object, const char *schema)
{
    size_t length = strcspn(object, ".%");

    if (after(object, "*.* "))
        return true;
    if (!schema || strncmp(object, schema, length) != 0)
        return false;
    return after(object + length, "%.* ") || (length == strlen(schema) && after(object + length, ".* "));
}

bool schema_grants_allow(const char *right, const char *schema, const struct table *lines)
{
    struct right need = {.name = right, .name_length = strlen(right)}, have;
    char line[GRANT_MAX];

    for (size_t i = 0; lines && i < lines->rows; i++) {
        const char *on = plain(table_text(lines, i, 0), line) ? strstr(line, " ON ") : NULL;

        if (!on || !on_schema(on + strlen(" ON "), schema))
            continue;
        if (strcmp(right, "GRANT OPTION") == 0 && strstr(on, " WITH GRANT OPTION"))
            return true;
        for (const char *at = line + strlen("GRANT "); next_right(&at, on, &have);)
            if (covers(&have, &need) && strcmp(right, "GRANT OPTION") != 0)
                return true;
    }
    return false;
}

bool schema_part_digest(const char *sql, char ret[static SCHEMA_DIGEST_MAX])
{
    unsigned char digest[SHA256_SIZE];

    if (EVP_Digest(sql, strlen(sql), digest, NULL, EVP_sha256(), NULL) != 1)
        return false;
    format_hex(digest, (SCHEMA_DIGEST_MAX - 1) / 2, ret);
    return true;
}
