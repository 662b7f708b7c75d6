#pragma once
/*
 * Says how a member's files differ from the leader's. Each member publishes a *digest* of its files: a list
 * like "PATH:HASH,PATH:HASH". We compare them in C, because DDL can hang when it aborts a query that runs a
 * stored function (R30). Pure.
 */
#include <stddef.h>

/* No digest contains this separator. */
#define FILE_DRIFT_SEPARATOR ",,"

/* The digests of member m and of holder h, in one cell. Empty if there is nothing to compare. */
#define FILE_DRIFT_DIGESTS_SQL                                                                               \
    "IF(m.digest IN ('', h.digest), '', CONCAT_WS('" FILE_DRIFT_SEPARATOR "', m.digest, h.digest))"

/* @digests: see FILE_DRIFT_DIGESTS_SQL. @text is cut to fit, not sanitised; empty: no known difference. */
void file_drift_describe(const char *digests, char *text, size_t size);
