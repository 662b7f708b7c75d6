#pragma once
/*
 * What the option files of the mariadb client, such as ~/.my.cnf, say about a login. Only the administrator's
 * login on a local socket uses this. No connection reads these files, so nothing else in them has an effect.
 *
 * Thread: any.
 */
#include "database/link/endpoint.h"

/* A value is empty if no file has it, or if it is too long. */
struct option_files {
    char socket[sizeof((struct endpoint){}.socket)];
    char user[ENDPOINT_USER_MAX + 1];
    char password[ENDPOINT_PASSWORD_MAX + 1];
};

void option_files_read(struct option_files *ret);
