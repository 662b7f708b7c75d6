#pragma once
/* The versions of the schema and of the server. Thread: any. */

/*
 * The version of the tables. Every released sidecar refuses any other number. So it never changes, and tables
 * only gain columns that have defaults.
 */
#define SCHEMA_VERSION 1
/*
 * The revision rises with every change of the files in sql/ (tests/lint/check-schema). It keeps an older
 * `galera-lease init` from replacing views and routines that a newer one has installed.
 */
#define SCHEMA_REVISION 29
/* That of 0.7.0. Only init works on an earlier one. */
#define SCHEMA_REVISION_OLDEST 23
#define SCHEMA_VERSION_SQL     "SELECT MAX(version) FROM galera_lease.schema_version"

/* How old the schema is. Only database/link/schema_age.h finds that out. */
enum schema_age {
    SCHEMA_AGE_UNKNOWN,  /* it could not be read, or none is recorded */
    SCHEMA_AGE_CURRENT,  /* SCHEMA_REVISION or later */
    SCHEMA_AGE_PREVIOUS, /* usable, but what needs SCHEMA_REVISION is off until init has run */
    SCHEMA_AGE_TOO_OLD,  /* unusable: before SCHEMA_REVISION_OLDEST */
    SCHEMA_AGE_TRIGGERS, /* unusable: the lease table has triggers */
};

static inline bool schema_age_is_unusable(enum schema_age age)
{
    return age == SCHEMA_AGE_TOO_OLD || age == SCHEMA_AGE_TRIGGERS;
}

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

/* Do our own tests run a cluster of this series? */
bool version_is_tested(const char *text);

bool version_same_series(const char *a, const char *b);
