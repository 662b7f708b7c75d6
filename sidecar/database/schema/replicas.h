#pragma once
/*
 * Finds signs of an asynchronous replica. One that filters by table skips our CREATE DATABASE, but not our
 * routines, and stops at the first of them (R29).
 *
 * A result is valid only if blocking_has_failed() is false afterwards.
 */
#include <stdio.h>

#include "database/blocking/blocking.h"

#define REPLICAS_ACCOUNT_SIZE 400

struct replica_source {
    bool has_replica; /* one is connected, or has been since the server's start */
    bool has_binary_log;
};

/* Needs no privilege on MariaDB, and PROCESS on MySQL. */
struct replica_source replicas_read_source(struct blocking *db);

/*
 * Finds an account or role that is made for a replica; "": there is none. All nodes have the same accounts.
 * False: our account may not read them.
 */
bool replicas_find_account(struct blocking *db, char ret[static REPLICAS_ACCOUNT_SIZE]);

/* Prints an SQL condition with the same tests, for a script that sees only its own node. */
void replicas_print_test(FILE *file, enum server server);

/* Prints the statements to run on a replica. Each line begins with @prefix. */
void replicas_print_step(FILE *file, enum server server, const char *prefix);
