/* What init takes for missing or outdated: the statements of sql/ against what a database may show. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

#include "db/schema.h"
#include "db/schema_survey.h"

/* A result of up to four columns, with the cells in order. */
#define TABLE(columns_, ...)                                                                                 \
    &(struct table)                                                                                          \
    {                                                                                                        \
        .rows = sizeof((struct table_cell[]){__VA_ARGS__}) / sizeof(struct table_cell) / (columns_),         \
        .columns = (columns_), .cells = (struct table_cell[])                                                \
        {                                                                                                    \
            __VA_ARGS__                                                                                      \
        }                                                                                                    \
    }
#define CELL(text)                                                                                           \
    {                                                                                                        \
        (text), sizeof(text) - 1                                                                             \
    }

static int read_one(void *context, const char *step, const char *sql)
{
    unsigned *kinds = context;
    struct schema_part part;

    if (!schema_part_read(sql, &part))
        fail_msg("%s is no statement that init knows: %s", step, sql);
    kinds[part.kind]++;
    return 0;
}

static void test_every_statement_is_known(void **state)
{
    unsigned kinds[SCHEMA_PART_ROWS + 1] = {0};
    (void)state;

    for (unsigned i = 0; schema_file(i, NULL); i++)
        assert_int_equal(schema_file_each(i, read_one, kinds), 0);
    for (size_t i = 0; i <= SCHEMA_PART_ROWS; i++)
        assert_true(kinds[i] > 0);
    assert_true(kinds[SCHEMA_PART_CODE] > 25);
    assert_null(schema_file(SCHEMA_FILE_LOG + 1, NULL));
}

static void test_names(void **state)
{
    static const struct {
        const char *sql, *name;
    } cases[] = {
        {"CREATE OR REPLACE DEFINER = galera_lease_owner@localhost SQL SECURITY DEFINER VIEW "
         "galera_lease.leader AS\nSELECT 1",
         "VIEW leader"},
        {"CREATE OR REPLACE DEFINER = galera_lease_owner@localhost PROCEDURE galera_lease.hold(IN a TEXT)\n",
         "PROCEDURE hold"},
        {"CREATE OR REPLACE DEFINER = galera_lease_owner@localhost TRIGGER galera_lease.moves AFTER UPDATE "
         "ON "
         "galera_lease.lease",
         "TRIGGER moves"},
        {"GRANT UPDATE (a, b)\n    ON galera_lease.lease TO x", "UPDATE ON galera_lease.lease TO x"},
        {"CREATE USER IF NOT EXISTS galera_lease_owner@localhost\n    IDENTIFIED",
         "USER galera_lease_owner@localhost"},
    };
    struct schema_part part;
    (void)state;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_true(schema_part_read(cases[i].sql, &part));
        assert_string_equal(part.name, cases[i].name);
    }
    assert_false(schema_part_read("DROP TABLE galera_lease.lease", &part));
}

static void test_columns(void **state)
{
    const char *at =
                   "CREATE TABLE IF NOT EXISTS galera_lease.x (\n    a INT NOT NULL COMMENT 'one, two',\n"
                   "    b  TEXT,\n    PRIMARY KEY (a),\n    CONSTRAINT c FOREIGN KEY (a)\n        references "
                   "y\n) ENGINE = InnoDB",
               *text;
    char name[8];
    size_t length;
    (void)state;

    assert_true(schema_part_column(&at, name, sizeof name, &text, &length));
    assert_string_equal(name, "a");
    assert_int_equal(length, strlen("a INT NOT NULL COMMENT 'one, two'"));
    assert_true(schema_part_column(&at, name, sizeof name, &text, &length));
    assert_string_equal(name, "b");
    assert_false(schema_part_column(&at, name, sizeof name, &text, &length));
}

static void test_grant_is_found_in_show_grants(void **state)
{
    const struct table *lines = TABLE(
        1, CELL("GRANT USAGE ON *.* TO `r`"), CELL("GRANT `reader` TO `r`"),
        CELL("GRANT SELECT, UPDATE (`b`, `a`, `long`) ON `galera_lease`.`lease` TO `r`"),
        CELL("GRANT INSERT, DELETE ON `galera\\_lease`.* TO `o`@`localhost` IDENTIFIED BY PASSWORD 'x'"),
        CELL("GRANT EXECUTE ON PROCEDURE `galera_lease`.`ask` TO `r`"));
    static const struct {
        const char *sql;
        bool given;
    } cases[] = {
        {"GRANT SELECT ON galera_lease.lease TO r", true},
        {"GRANT UPDATE (a, b)\n    ON galera_lease.lease TO r", true},
        {"GRANT UPDATE (a), SELECT ON galera_lease.lease TO r", true},
        {"GRANT UPDATE (a, lon) ON galera_lease.lease TO r", false},
        {"GRANT UPDATE ON galera_lease.lease TO r", false},
        {"GRANT SELECT, INSERT ON galera_lease.lease TO r", false},
        {"GRANT SELECT ON galera_lease.lease TO reader", false},
        {"GRANT SELECT ON galera_lease.leases TO r", false},
        {"GRANT INSERT, DELETE ON galera_lease.* TO o@localhost", true},
        {"GRANT EXECUTE ON PROCEDURE galera_lease.ask TO r", true},
        {"GRANT EXECUTE ON FUNCTION galera_lease.ask TO r", false},
        {"GRANT reader TO r", true},
        {"GRANT reader TO o", false},
    };
    (void)state;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        if (schema_grants_include(cases[i].sql, lines) != cases[i].given)
            fail_msg("%s", cases[i].sql);
    assert_false(schema_grants_include(cases[0].sql, NULL));
}

/* An administrator's rights, also through a role: on all schemas, on ours, or by a pattern. */
static void test_privilege_is_found_through_roles_and_patterns(void **state)
{
    const struct table *one = TABLE(1, CELL("GRANT `dba` TO `alice`@`%`"),
                                    CELL("GRANT CREATE USER, SET USER ON *.* TO `dba`"),
                                    CELL("GRANT SELECT, CREATE ROUTINE ON `galera\\_lease`.* TO `dba`"),
                                    CELL("GRANT TRIGGER ON `galera%`.* TO `dba` WITH GRANT OPTION"),
                                    CELL("GRANT DROP ON `galera`.* TO `dba`"),
                                    CELL("GRANT ALL PRIVILEGES ON `app`.* TO `dba`")),
                       *schema = TABLE(1, CELL("GRANT ALL PRIVILEGES ON `galera_lease`.* TO `dba`")),
                       *all = TABLE(1, CELL("GRANT ALL PRIVILEGES ON *.* TO `root`@`localhost` WITH GRANT "
                                            "OPTION"));
    static const char *const given[] = {"SELECT", "CREATE ROUTINE", "TRIGGER", "GRANT OPTION"},
                             *const lacking[] = {"CREATE", "DROP", "ALTER"};
    (void)state;

    for (size_t i = 0; i < sizeof given / sizeof given[0]; i++)
        assert_true(schema_grants_allow(given[i], "galera_lease", one) &&
                    schema_grants_allow(given[i], "galera_lease", all));
    for (size_t i = 0; i < sizeof lacking / sizeof lacking[0]; i++)
        assert_true(!schema_grants_allow(lacking[i], "galera_lease", one) &&
                    schema_grants_allow(lacking[i], "galera_lease", schema));
    assert_true(schema_grants_allow("SET USER", NULL, one) && schema_grants_allow("SET USER", NULL, all));
    assert_false(schema_grants_allow("SET USER", NULL, schema));
    assert_false(schema_grants_allow("GRANT OPTION", "galera_lease", schema));
}

/* Code is replaced if its text differs or was edited, but never if a later revision wrote it. */
static void test_differing_code_is_replaced_unless_newer(void **state)
{
    static const char sql[] =
        "CREATE OR REPLACE DEFINER = galera_lease_owner@localhost VIEW galera_lease.v AS "
        "SELECT 1";
    char source[SCHEMA_DIGEST_MAX], now[16], later[16];
    struct schema_part part;
    (void)state;

    assert_true(schema_part_digest(sql, source) && schema_part_read(sql, &part));
    snprintf(now, sizeof now, "%u", (unsigned)SCHEMA_REVISION);
    snprintf(later, sizeof later, "%u", (unsigned)SCHEMA_REVISION + 1);
    const struct {
        const char *revision, *source, *shown;
        enum schema_need need;
    } cases[] = {
        {now, source, "s", SCHEMA_PRESENT},    {now, "other", "s", SCHEMA_DIFFERS},
        {now, source, "t", SCHEMA_DIFFERS},    {later, "other", "s", SCHEMA_PRESENT},
        {later, "other", "t", SCHEMA_PRESENT}, {"0", source, "s", SCHEMA_PRESENT},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct schema_survey survey = {.known = true,
                                             .objects = TABLE(2, CELL("VIEW v"), CELL("s")),
                                             .code = TABLE(4, CELL("VIEW v"),
                                                           {cases[i].revision, strlen(cases[i].revision)},
                                                           {cases[i].source, strlen(cases[i].source)},
                                                           {cases[i].shown, strlen(cases[i].shown)})};

        if (schema_survey_need(&survey, &part, sql) != cases[i].need)
            fail_msg("case %zu", i);
    }
    const struct schema_survey old = {.known = true, .objects = TABLE(2, CELL("VIEW v"), CELL("s"))},
                               none = {0};

    assert_int_equal(schema_survey_need(&old, &part, sql), SCHEMA_DIFFERS);
    assert_int_equal(schema_survey_need(&none, &part, sql), SCHEMA_MISSING);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_statement_is_known),
        cmocka_unit_test(test_names),
        cmocka_unit_test(test_columns),
        cmocka_unit_test(test_grant_is_found_in_show_grants),
        cmocka_unit_test(test_privilege_is_found_through_roles_and_patterns),
        cmocka_unit_test(test_differing_code_is_replaced_unless_newer),
    };

    return cmocka_run_group_tests_name("schema", tests, NULL, NULL);
}
