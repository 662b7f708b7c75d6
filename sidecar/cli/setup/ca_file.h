#pragma once
/*
 * Copies the CA certificates into the configuration directory, so that other hosts need nothing else. The
 * copy is world-readable, so it gets only the certificates, and no key from the same file.
 */
#include "cli/setup/plan.h"
#include "config/config.h"

/*
 * Plans the copy of @from as ca.pem in @directory, which ends with a slash. If that file has other
 * certificates, it may serve another lease: the copy is then LEASE-ca.pem. CLI_OK, or CLI_FAILED after a line
 * on stderr.
 */
int ca_file_plan(struct plan *plan, const char *directory, const char *lease, const char *from,
                 char ret_path[CONFIG_PATH_MAX]);

/* Do both files have certificates, and the same ones? */
bool ca_file_same(const char *a, const char *b);

/* Is it the CA that MySQL makes at its first start? */
bool ca_file_is_generated(const char *path);
