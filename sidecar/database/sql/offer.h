#pragma once
/*
 * The column lease.quick_offer (R15.17), as in "7 1234 <nonce> 3000 <node> <node> <node>": the epoch, counter
 * and nonce of the write that made the offer, the quick ttl in ms, and the instances of its nodes. Nonce and
 * instances are in hex. No write clears the column, because an offer counts only for its own version.
 *
 * Pure. Thread: any.
 */
#include "lease/core/lease.h"
#include "util/strbuf.h"

#define OFFER_COLUMN_SQL                                                                                     \
    "quick_offer VARCHAR(400) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT '' COMMENT 'epoch, "    \
    "counter and nonce of its write; the quick ttl in ms; its nodes'"

/* Has a row if the column exists. Unlike OFFER_HAS_COLUMN_SQL, it needs no lease. */
#define OFFER_FIND_COLUMN_SQL                                                                                \
    "SELECT 1 FROM information_schema.columns WHERE table_schema = 'galera_lease' "                          \
    "AND table_name = 'lease' AND column_name = 'quick_offer'"

/* The offer of the lease %s; NULL if the schema lacks the column. */
#define OFFER_READ_SQL                                                                                       \
    "(SELECT (SELECT quick_offer FROM galera_lease.lease WHERE name = '%s') FROM (SELECT NULL AS "           \
    "quick_offer) absent)"

#define OFFER_HAS_COLUMN_SQL "SELECT " OFFER_READ_SQL " IS NOT NULL"

/* The version of the lease %s, as an offer begins. */
#define OFFER_VERSION_SQL                                                                                    \
    "(SELECT CONCAT_WS(' ', epoch, counter, HEX(nonce)) FROM galera_lease.lease WHERE name = '%s')"

/* Adds the column's value, in quotes. */
void offer_add(struct strbuf *statement, const struct lease_offer *offer);

/* These give zeros for a malformed text. */
struct lease_offer offer_decode(const char *text);
struct lease_version offer_decode_version(const char *text);
