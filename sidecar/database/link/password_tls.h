#pragma once
/*
 * TLS without a CA, for the option tls_by_password. From 11.4 on, a MariaDB without a certificate makes its
 * own. At the end of a login it sends a digest of that certificate and of the account's password hash. The
 * connector checks this *proof*, which a proxy with another certificate cannot make.
 *
 * The connector skips the proof on loopback, and for most certificates of a CA. So we never use it on
 * loopback, and refuse a connection that needed none.
 *
 * Thread: any.
 */
#include <string.h>

/* A fake server gets the answer to its challenge, and can then try passwords offline. */
#define PASSWORD_TLS_LENGTH_MIN 32
#define PASSWORD_TLS_CONNECTOR  "3.4.4" /* the oldest Connector/C that we have tested */

struct link;
struct worker_result;

/* Is this host's Connector/C new enough? */
bool password_tls_is_supported(void);

/* Only commands refuse a short password. A sidecar must keep its lease. */
static inline bool password_tls_is_long_enough(const char *password)
{
    return strlen(password) >= PASSWORD_TLS_LENGTH_MIN;
}

/* Before the login. False: it cannot work, and @result says why. */
bool password_tls_may_log_in(const char *password, struct worker_result *result);

/*
 * While this is on, the connector loads no CAs of the system in this thread. We trust none of them, and they
 * take 3 MB for each connection. No option does that: with a CA of ours, the connector takes no proof. So
 * password_tls.c overrides a function of OpenSSL. All other calls reach that library.
 */
void password_tls_skip_system_cas(bool on);

/* After a login that has succeeded. False: the server has given no proof, and must get no statement. */
bool password_tls_confirm(struct link *link, struct worker_result *result);

/* The SHA-256 of the server's certificate in hex, or "". It is valid until the next statement. */
const char *password_tls_fingerprint(struct link *link);

/* After a login that has failed: replaces the connector's errors about the certificate by clearer ones. */
void password_tls_explain(struct worker_result *result);
