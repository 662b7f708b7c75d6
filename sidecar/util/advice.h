#pragma once
/*
 * Writes the commands that our messages advise, each with the lease of this process. So they can be pasted on
 * a host with several leases, from a terminal, JSON, the log or the dashboard.
 */
#include <stddef.h>

#include "util/problem.h"

#define ADVICE_CONFIG_DIR "/etc/galera-lease/"

/* Call one of these before any thread starts. Until then, commands name no lease. */
void advice_set_lease(const char *name);
void advice_set_config(const char *path);

/* The database user for "{accounts}". The same rule about threads applies. */
void advice_set_user(const char *user);

/* If @path is ADVICE_CONFIG_DIR/NAME.conf, writes NAME, as --lease takes it, to @buf. Otherwise false. */
bool advice_lease_of_config(const char *path, char *buf, size_t size);

/*
 * "run {alarm ack} --reason TEXT" gives "run galera-lease alarm ack --lease app --reason TEXT".
 * "{accounts}" gives the user's usual accounts, for ALTER USER. That result is no format.
 *
 * As for gettext(), @text is a constant of ours, and may be a format. Fill values in afterwards, so that
 * braces in a user's text are not expanded. The result is never freed. Keeps errno. Thread: any.
 */
[[gnu::format_arg(1), gnu::returns_nonnull]] const char *advise(const char *text);

/* A constant problem, with advise() applied to its remedy. The result is static. For one thread only. */
#define ADVISED_PROBLEM(constant)                                                                            \
    ({                                                                                                       \
        static struct problem advised;                                                                       \
        advice_fill_problem(&advised, &(constant));                                                          \
    })
const struct problem *advice_fill_problem(struct problem *kept, const struct problem *constant);
