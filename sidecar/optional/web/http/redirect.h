#pragma once
/* Builds the redirect URL from a template with the leader's {address} and {port}. Pure. */
#include <stddef.h>
#include <stdint.h>

#define REDIRECT_URL_MAX 768

/* Returns 0, or -EINVAL if the URL is not http or https, or has an unknown placeholder. */
int redirect_check_template(const char *url);

/*
 * Returns 0; -ENOENT if the address or a required port is missing; -EINVAL if the address (from the database)
 * is invalid. @url must have passed redirect_check_template(). If @port is 0, a port in the address is used.
 */
int redirect_format_url(const char *url, const char *address, uint16_t port, char *buf, size_t size);
