#pragma once
/* The versions of the schema and of the server. Thread: any. */
#include <stdbool.h>

/*
 * The version of the tables. Every released sidecar refuses any other number. So it never changes, and tables
 * only gain columns that have defaults.
 */
#define SCHEMA_VERSION 1
/*
 * The revision rises with every change of the files in sql/ (tests/lint/check-schema). It keeps an older
 * `galera-lease init` from replacing views and routines that a newer one has installed.
 */
#define SCHEMA_REVISION 24
/* That of 0.7.0. Only init works on an earlier one. */
#define SCHEMA_REVISION_OLDEST 23
#define SCHEMA_VERSION_SQL     "SELECT MAX(version) FROM galera_lease.schema_version"

#define VERSION_MINIMUM "10.5.28" /* the oldest MariaDB release that we support */

enum version_result {
    VERSION_OK = 0,
    VERSION_TOO_OLD, /* MariaDB, below the minimum of its series */
    VERSION_FOREIGN, /* another product, or a text that cannot be read */
};

/*
 * Checks the result of `SELECT VERSION()`, like "10.11.14-MariaDB-0+deb12u2-log". With VERSION_TOO_OLD,
 * @ret_wanted is the next version that has no known bug. @ret_wanted may be NULL.
 */
enum version_result version_check(const char *text, const char **ret_wanted);

#define SCHEMA_REVISION_FOR_PULSES      7
#define SCHEMA_REVISION_FOR_RESTART     10
#define SCHEMA_REVISION_FOR_SYNC        10
#define SCHEMA_REVISION_FOR_SELFTEST    11
#define SCHEMA_REVISION_FOR_DETAILS     12
#define SCHEMA_REVISION_FOR_DRILL       12
#define SCHEMA_REVISION_FOR_DUMPS       16
#define SCHEMA_REVISION_FOR_PLAIN       17
#define SCHEMA_REVISION_FOR_FENCES      18
#define SCHEMA_REVISION_FOR_EVENT_CODES 19
#define SCHEMA_REVISION_FOR_TIMERS      22

/*
 * From MariaDB 12.3 on, SET PATH is a statement. That breaks file_drift() in a schema before this revision,
 * which sets a variable named `path`.
 */
#define SCHEMA_REVISION_FOR_SET_PATH 8
bool version_has_set_path(const char *text);

/*
 * R30.6. MariaDB 11 parses the statements of a procedure again after DDL. 11.8.9 crashes if Galera aborts the
 * transaction meanwhile. We know of no release that has fixed that. From this revision on, our procedures
 * keep no statement that it would parse again.
 */
#define SCHEMA_REVISION_FOR_REPARSE 21
bool version_crashes_in_reparse(const char *text);

/*
 * From this patch release of 8.4 on, Percona XtraDB Cluster (PXC) replicates CREATE ROLE even while
 * validate_password is installed.
 */
#define VERSION_PXC_ROLES_PATCH 10
bool version_pxc_replicates_roles(const char *text);

/* Do our own tests run a cluster of this series? */
bool version_is_tested(const char *text);

bool version_same_series(const char *a, const char *b);
