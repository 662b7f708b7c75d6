#pragma once
/*
 * The certificates that a proof account has proved to this process. The sidecars' account logs in only to
 * those, so a later login costs no second connection.
 *
 * An endpoint may have several: a load balancer leads to several servers. They count only for the proof
 * account that has proved them, so a new password ends all trust that rests on the old one.
 *
 * Thread: any.
 */

#include "database/link/proof_account.h"

/*
 * @fingerprint: a SHA-256 in hex. @unexpired: the proof account could run a statement. False: the fingerprint
 * is malformed, or there is no memory.
 */
bool pins_add(const struct endpoint *endpoint, const struct proof_account *account, const char *fingerprint,
              bool unexpired);

/* That value of the endpoint's last pins_add(). */
bool pins_account_was_unexpired(const struct endpoint *endpoint);

void pins_forget(const struct endpoint *endpoint);

/* Opens a file with one fingerprint a line. Returns its descriptor, -ENOENT if there is none, or -errno. */
int pins_open(const struct endpoint *endpoint, const struct proof_account *account);
