#pragma once
/* Asynchronous replicas of the database: the signs of them, and the step that a filtered one needs. */
#include <stdio.h>

#include "database/blocking/blocking.h"

/* From the weakest to the strongest. */
enum replica_sign {
    REPLICA_NO_SIGN,
    REPLICA_UNKNOWN,    /* this account cannot see the accounts of others */
    REPLICA_BINARY_LOG, /* this server has one */
    REPLICA_ACCOUNT,    /* the only sign of a replica of another node */
    REPLICA_CONNECTED,  /* to this server */
};

/* Ask blocking_failed_read() afterwards. */
enum replica_sign replicas_read_sign(struct blocking *db);

/* Prints the statements to run on a replica. Each line begins with @prefix. */
void replicas_print_step(FILE *file, enum server server, const char *prefix);
