#pragma once
/*
 * All differences between the versions of our libraries. The oldest are those of Debian 11.
 * meson.build tests for each feature, and sets HAVE_* to 0 or 1.
 */
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#if !HAVE_CLOSE_RANGE /* glibc 2.34 */
static inline int close_range(unsigned first, unsigned last, int flags)
{
    return (int)syscall(__NR_close_range, first, last, flags);
}
#endif

#if !HAVE_UNDERSCORE_FORK /* glibc 2.34 */
/* Calls clone directly: fork() would take the locks of malloc and stdio, and the event loop must not wait. */
static inline pid_t _Fork(void)
{
#ifdef __s390__ /* the stack comes before the flags */
    return (pid_t)syscall(SYS_clone, 0L, (long)SIGCHLD, 0L, 0L, 0L);
#else
    return (pid_t)syscall(SYS_clone, (long)SIGCHLD, 0L, 0L, 0L, 0L);
#endif
}
#endif

#if HAVE_CURL_PROTOCOLS_STR /* curl 7.85, which also deprecates the other option */
#define COMPAT_CURL_PROTOCOLS  CURLOPT_PROTOCOLS_STR
#define COMPAT_CURL_HTTP_HTTPS "http,https"
#else
#define COMPAT_CURL_PROTOCOLS  CURLOPT_PROTOCOLS
#define COMPAT_CURL_HTTP_HTTPS (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS)
#endif

/*
 * All versions of Connector/C 3 have the same soname, so the library may be older or newer than its headers.
 * Only the result of mysql_options() shows whether it knows this option.
 */
#if !HAVE_RESTRICTED_AUTH /* Connector/C 3.3 */
#define MARIADB_OPT_RESTRICTED_AUTH ((enum mysql_option)7026)
#endif
#if !HAVE_TLS_VERIFY_STATUS /* Connector/C 3.4 */
typedef struct {
    int version;
    char *issuer, *subject;
    char fingerprint[129];
} MARIADB_X509_INFO; /* its beginning */
#define MARIADB_TLS_PEER_CERT_INFO ((enum mariadb_value)36)
#define MARIADB_TLS_VERIFY_STATUS  ((enum mariadb_value)37)
#define MARIADB_TLS_VERIFY_TRUST   1
#endif
