#pragma once
/*
 * The *site* is all leases of this host, or all that one login to the database can see. Leases that share an
 * endpoint are in the same database, and make a *group*. A group is read through one connection.
 */
#include "cli/session.h"

struct site_lease {
    /* Without a file, it is made from the lease's row. It then has the login of its group, if any. */
    struct config config;
    char name[CONFIG_PATH_MAX];     /* as --lease takes it */
    char path[CONFIG_PATH_MAX];     /* empty: it has no file here */
    const struct site_lease *group; /* its first lease. NULL: the configuration has errors */
    int code;                       /* the last result for this lease */
    bool is_skipped;                /* by site_read() */
    bool lists_member, has_run;     /* from site_add_leases_of() */
};

struct site {
    struct session *session; /* the verb's. With cli_names_login(), it has the one connection */
    struct site_lease **leases;
    size_t count;
};

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @lease
#define SITE_FOREACH(lease, site)                                                                            \
    for (size_t lease##_index = 0; lease##_index < (site)->count; lease##_index++)                           \
        for (struct site_lease *lease = (site)->leases[lease##_index]; lease; lease = NULL)
// NOLINTEND(bugprone-macro-parentheses)

/*
 * Loads the configuration that the options name, or else all of this host. The errors in one give that lease
 * the code CLI_USAGE, and are printed unless @is_quiet. CLI_OK, or an exit code after a message.
 */
[[nodiscard]] int site_load_files(struct session *session, bool is_quiet, struct site *ret);

/* The same for the verbs that only read the database. With cli_names_login(), the leases come from there. */
[[nodiscard]] int site_load(struct session *session, struct site *ret);

/* Finds out which leases know @member, and adds those that have no file here. */
[[nodiscard]] int site_add_leases_of(struct site *site, const char *member);

void site_deinit(struct site *site);

/* From now on, messages and advice name @lease. NULL: none. */
void site_speak_of(const struct site_lease *lease);

/*
 * Calls @read for each lease, with a session that is connected, and stores the result in the lease. If the
 * database does not answer, that is said once, and the rest of the group gets the same code. Returns the
 * highest code.
 */
typedef int (*site_read_fn)(struct session *session, struct site_lease *lease, void *context);
int site_read(struct site *site, site_read_fn read, void *context);

int site_worst_code(const struct site *site);

/* Takes the verb's @result for @lease, which may be NULL. Adds the fields "lease" and "exit". */
json_t *site_result_json(const struct site_lease *lease, json_t *result);

/* Prints that for all leases, as a list. The object @results has them by name. CLI_OK or CLI_FAILED. */
int site_print_json(const struct site *site, const json_t *results);
