#pragma once
/* Parses untrusted text. 0, or -EINVAL or -ERANGE; nothing is written on error. */
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

/* Decimal digits only: no sign, no space. */
int parse_u64(const char *text, uint64_t *ret);

/* "500ms", "20s", "1m30s", "1h", "1d": whole numbers, each with its unit. */
int parse_duration_ns(const char *text, uint64_t *ret_ns);

/* Suggests a valid spelling for "90" or "10 min" in @buf, such as "\"10m\"". NULL: no suggestion. */
const char *parse_suggest_duration(const char *text, char *buf, size_t size);

/* Lease and member names: 1..63 of [A-Za-z0-9._-], not beginning with '-' or '.'. They become paths and
 * identifiers. */
bool parse_name_valid(const char *text);

int parse_hex(const char *text, uint8_t *ret, size_t size);

/* "127.0.0.1:8008" or "[::1]:8008": a numeric address, no name, and a port that is not 0. */
int parse_socket_address(const char *text, struct sockaddr_storage *ret, socklen_t *ret_size);
