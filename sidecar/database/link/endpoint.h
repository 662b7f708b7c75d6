#pragma once
/*
 * How to reach and enter a database: endpoints and the password file. Opens no connection.
 *
 * An endpoint is written "unix:/absolute/path", "host:port", "host" (port 3306) or "[v6-address]:port".
 * Thread: any.
 */
#include <stddef.h>
#include <stdint.h>

#define ENDPOINT_TEXT_MAX     255 /* bytes of the text, without the NUL */
#define ENDPOINT_PASSWORD_MAX 255
/* Such a file belongs to the user of command_user. The verbs of root read it, too. */
#define ENDPOINT_COMMAND_PASSWORD_SUFFIX ".run-password"
#define ENDPOINT_USER_MAX                80
#define ENDPOINT_PORT_DEFAULT            3306

#define ENDPOINT_FINGERPRINT_SIZE    128
#define ENDPOINT_FINGERPRINT_COMMAND "openssl x509 -noout -fingerprint -sha1 -in server-cert.pem"
#define ENDPOINT_FINGERPRINT_RULE    "must be 20 bytes like 0A:1B:..., from " ENDPOINT_FINGERPRINT_COMMAND

struct endpoint {
    char text[ENDPOINT_TEXT_MAX + 1]; /* as written, for display */
    char socket[108];                 /* path; empty: TCP */
    char host[ENDPOINT_TEXT_MAX + 1];
    uint16_t port;
};

/*
 * TLS for connections to other hosts. Loopback uses it only with a fingerprint, with experimental_pxc, or if
 * the connector is too old to protect the password without TLS.
 */
#define ENDPOINT_PATH_MAX 256
struct endpoint_tls {
    char ca[ENDPOINT_PATH_MAX];                           /* the trusted CA; empty: none */
    char cert[ENDPOINT_PATH_MAX], key[ENDPOINT_PATH_MAX]; /* client certificate; empty: none */
    /* The fingerprint of the server's certificate. If it is empty, the certificate must name the host. */
    char fingerprint[ENDPOINT_FINGERPRINT_SIZE];
    char proof_for[ENDPOINT_USER_MAX + 1]; /* with by_password, this user has a proof account */
    bool by_password;                      /* in place of a CA (password_tls.h) */
    bool is_off; /* the user has asked for no TLS. With none of the three, other hosts are refused */
};

/* Is @text a SHA-1 fingerprint, as OpenSSL prints it? Connectors before 3.4 know no other hash. */
bool endpoint_fingerprint_ok(const char *text);

enum endpoint_result {
    ENDPOINT_OK = 0,
    ENDPOINT_MALFORMED,  /* endpoint: not one of the shapes above */
    ENDPOINT_UNREADABLE, /* password file: does not exist, or we cannot read it; see errno */
    ENDPOINT_EXPOSED,  /* password file: not a regular file of root's or ours, or group or others may read or
                        write it */
    ENDPOINT_NOT_TEXT, /* password file: UTF-16, or binary */
    ENDPOINT_UNSUITABLE, /* password file: empty, too long, or holds control characters */
};

/* ENDPOINT_OK or ENDPOINT_MALFORMED. */
int endpoint_parse(const char *text, struct endpoint *ret_endpoint);

/* The first unix socket among @endpoints; all empty if there is none. */
struct endpoint endpoint_first_socket(const struct endpoint *endpoints, size_t count);

/* Does the text name another host? False for sockets, localhost, 127.0.0.0/8 and ::1. */
bool endpoint_is_remote(const struct endpoint *endpoint);

/*
 * Reads the first line of @path into @ret_password (ENDPOINT_PASSWORD_MAX + 1 bytes). Strips a byte-order
 * mark and the line end (LF or CRLF). Checks the mode after opening, so the file cannot be swapped in
 * between. Returns an enum endpoint_result.
 */
int endpoint_password_read(const char *path, char *ret_password);

/* Like endpoint_password_read(), and sets @ret_warning to a warning about a likely typo, or to NULL. */
int endpoint_password_read_and_check(const char *path, char *ret_password, const char **ret_warning);

/* A sentence for an operator; never NULL. */
const char *endpoint_result_text(int result);
