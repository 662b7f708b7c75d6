#pragma once
/* Detects asynchronous replicas of the database, and prints the statements that a filtered replica needs. */
#include <stdio.h>

#include "database/blocking/blocking.h"

/* Evidence that a replica exists, from the weakest to the strongest. */
enum replica_sign {
    REPLICA_NO_SIGN,
    REPLICA_UNKNOWN,    /* this account cannot see the accounts of others */
    REPLICA_BINARY_LOG, /* this server writes a binary log */
    REPLICA_ACCOUNT,    /* a replication account exists: another node may have a replica */
    REPLICA_CONNECTED,  /* a replica is connected to this server */
};

/* The result is valid only if blocking_failed_read() reports no failed query afterwards. */
enum replica_sign replicas_read_sign(struct blocking *db);

/* Prints the statements to run on a replica. Each line begins with @prefix. */
void replicas_print_step(FILE *file, enum server server, const char *prefix);
