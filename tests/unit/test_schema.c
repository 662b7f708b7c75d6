/* Which parts of the schema init counts as missing or outdated, and the SQL that it prints. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "database/schema/grants.h"
#include "database/schema/schema.h"
#include "database/schema/survey.h"

/* A result of up to four columns, with the cells in order. */
#define TABLE(columns_, ...)                                                                                 \
    &(struct table){.rows =                                                                                  \
                        sizeof((struct table_cell[]){__VA_ARGS__}) / sizeof(struct table_cell) / (columns_), \
                    .columns = (columns_),                                                                   \
                    .cells = (struct table_cell[]){__VA_ARGS__}}
#define CELL(text) {(text), sizeof(text) - 1}

static void assert_parts_fit(enum server server, enum schema_file last)
{
    unsigned code = 0;
    enum schema_file file = SCHEMA_FILE_LOCK;

    SCHEMA_FOREACH_PART (part, server) {
        assert_in_range(part->file, file, file + 1);
        for (const char *const *sql = part->sql; *sql; sql++)
            assert_in_range(strlen(*sql), 1, WORKER_SQL_MAX);
        file = part->file;
        code += part->kind == SCHEMA_PART_CODE;
    }
    assert_true(code > 25);
    assert_int_equal(file, last);
}

static void test_parts_are_ordered_and_within_size_limit(void **state)
{
    (void)state;
    assert_parts_fit(SERVER_MARIADB, SCHEMA_FILE_LOG);
    assert_parts_fit(SERVER_MYSQL, SCHEMA_FILE_CLUSTER);
    assert_parts_fit(SERVER_PXC, SCHEMA_FILE_CLUSTER);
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
        bool granted;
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
        if (schema_grants_cover_statement(cases[i].sql, lines) != cases[i].granted)
            fail_msg("%s", cases[i].sql);
    assert_false(schema_grants_cover_statement(cases[0].sql, NULL));
}

/* An administrator's privileges, also through a role: on all schemas, on ours, or by a pattern. */
static void test_privilege_is_found_through_roles_and_patterns(void **state)
{
    const struct table *partial = TABLE(1, CELL("GRANT `dba` TO `alice`@`%`"),
                                        CELL("GRANT CREATE USER, SET USER ON *.* TO `dba`"),
                                        CELL("GRANT SELECT, CREATE ROUTINE ON `galera\\_lease`.* TO `dba`"),
                                        CELL("GRANT TRIGGER ON `galera%`.* TO `dba` WITH GRANT OPTION"),
                                        CELL("GRANT DROP ON `galera`.* TO `dba`"),
                                        CELL("GRANT ALL PRIVILEGES ON `app`.* TO `dba`")),
                       *schema = TABLE(1, CELL("GRANT ALL PRIVILEGES ON `galera_lease`.* TO `dba`")),
                       *all = TABLE(1, CELL("GRANT ALL PRIVILEGES ON *.* TO `root`@`localhost` WITH GRANT "
                                            "OPTION"));
    static const char *const granted[] = {"SELECT", "CREATE ROUTINE", "TRIGGER", "GRANT OPTION"},
                             *const lacking[] = {"CREATE", "DROP", "ALTER"};
    (void)state;

    for (size_t i = 0; i < sizeof granted / sizeof granted[0]; i++)
        assert_true(schema_grants_have_privilege(granted[i], "galera_lease", partial) &&
                    schema_grants_have_privilege(granted[i], "galera_lease", all));
    for (size_t i = 0; i < sizeof lacking / sizeof lacking[0]; i++)
        assert_true(!schema_grants_have_privilege(lacking[i], "galera_lease", partial) &&
                    schema_grants_have_privilege(lacking[i], "galera_lease", schema));
    assert_true(schema_grants_have_privilege("SET USER", NULL, partial) &&
                schema_grants_have_privilege("SET USER", NULL, all));
    assert_false(schema_grants_have_privilege("SET USER", NULL, schema));
    assert_false(schema_grants_have_privilege("GRANT OPTION", "galera_lease", schema));
}

/* Code is replaced if its text differs or was edited, but never if a later revision wrote it. */
static void test_differing_code_is_replaced_unless_newer(void **state)
{
    static const char source[] = "digest";
    const struct schema_part part = {.kind = SCHEMA_PART_CODE, .name = "VIEW v", .digest = source};
    char now[16], later[16];
    (void)state;

    snprintf(now, sizeof now, "%u", (unsigned)SCHEMA_REVISION);
    snprintf(later, sizeof later, "%u", (unsigned)SCHEMA_REVISION + 1);
    const struct {
        const char *revision, *source, *shown;
        enum schema_part_state need;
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

        if (schema_survey_part_state(&survey, &part) != cases[i].need)
            fail_msg("case %zu", i);
    }
    const struct schema_survey old = {.known = true, .objects = TABLE(2, CELL("VIEW v"), CELL("s"))},
                               none = {};

    assert_int_equal(schema_survey_part_state(&old, &part), SCHEMA_DIFFERS);
    assert_int_equal(schema_survey_part_state(&none, &part), SCHEMA_MISSING);
}

static void test_printed_sql_hides_the_password(void **state)
{
    struct schema_plan plan = {.lease = "cmon", .ttl_ms = 20000, .sidecar = {"gl", "10.0.0.%", "it's"}};
    char *text = NULL;
    size_t size = 0;
    (void)state;

    FILE *file = open_memstream(&text, &size);
    assert_int_equal(schema_print(&plan, SERVER_MARIADB, true, file), 0);
    fclose(file);
    assert_non_null(strstr(text, "CREATE TABLE IF NOT EXISTS galera_lease.lease"));
    /* Pasted unchanged, the statement fails. A quoted placeholder would become the password. */
    assert_non_null(strstr(text, "\n-- <password>: replace it with the sidecars' password, in "
                                 "quotes\nSET @galera_lease_password = <password>;"));
    assert_non_null(strstr(text, "CREATE USER IF NOT EXISTS ''gl''@''10.0.0.%''', @galera_lease_login"));
    assert_null(strstr(text, "ALTER USER")); /* a second run changes no password */
    assert_null(strstr(text, "it\\'s"));
    free(text);
    plan.sidecar.host = "x' OR '";
    assert_int_equal(schema_print(&plan, SERVER_MARIADB, true, stdout), SCHEMA_BAD_PLAN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_parts_are_ordered_and_within_size_limit),
        cmocka_unit_test(test_printed_sql_hides_the_password),
        cmocka_unit_test(test_grant_is_found_in_show_grants),
        cmocka_unit_test(test_privilege_is_found_through_roles_and_patterns),
        cmocka_unit_test(test_differing_code_is_replaced_unless_newer),
    };

    return cmocka_run_group_tests_name("schema", tests, NULL, NULL);
}
