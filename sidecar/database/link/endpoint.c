#include "database/link/endpoint.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <arpa/inet.h>
#include <netinet/in.h>
#include <strings.h>
#include <unistd.h>

#include "util/fsio.h"
#include "util/macro.h"
#include "util/parse.h"
#include "util/unreadable.h"
#include "util/utf8.h"

static bool host_ok(const char *host, size_t size, bool v6)
{
    if (size == 0)
        return false;
    for (size_t i = 0; i < size; i++) {
        unsigned char c = (unsigned char)host[i];
        if (c <= ' ' || c >= 0x7f || strchr("/\\'\"`;,@[]", c) || (c == ':' && !v6))
            return false;
    }
    return true;
}

static bool parse_port(const char *text, uint16_t *ret_port)
{
    uint64_t value;

    if (strlen(text) > 5 || parse_u64(text, &value) < 0 || value == 0 || value > UINT16_MAX)
        return false;
    *ret_port = (uint16_t)value;
    return true;
}

static bool parse_socket(const char *path, struct endpoint *endpoint)
{
    if (path[0] != '/' || strlen(path) >= sizeof(endpoint->socket))
        return false;
    for (const char *c = path; *c; c++)
        if ((unsigned char)*c < ' ' || (unsigned char)*c >= 0x7f)
            return false;
    strcpy(endpoint->socket, path);
    return true;
}

static bool parse_tcp(const char *text, struct endpoint *endpoint)
{
    const char *host = text, *end, *port = NULL;
    bool v6 = text[0] == '[';

    if (v6) {
        host = text + 1;
        end = strchr(host, ']');
        if (!end || (end[1] != '\0' && end[1] != ':'))
            return false;
        if (end[1] == ':')
            port = end + 2;
    } else {
        end = strchr(text, ':');
        if (end)
            port = end + 1;
        else
            end = text + strlen(text);
    }
    size_t size = (size_t)(end - host);
    if (!host_ok(host, size, v6))
        return false;
    memcpy(endpoint->host, host, size);
    endpoint->host[size] = '\0';
    endpoint->port = ENDPOINT_PORT_DEFAULT;
    return !port || parse_port(port, &endpoint->port);
}

int endpoint_parse(const char *text, struct endpoint *ret_endpoint)
{
    struct endpoint endpoint = {};

    if (!text || strlen(text) > ENDPOINT_TEXT_MAX)
        return ENDPOINT_MALFORMED;
    strcpy(endpoint.text, text);
    bool ok = strncmp(text, "unix:", 5) == 0 ? parse_socket(text + 5, &endpoint) : parse_tcp(text, &endpoint);
    if (!ok)
        return ENDPOINT_MALFORMED;
    *ret_endpoint = endpoint;
    return ENDPOINT_OK;
}

struct endpoint endpoint_first_socket(const struct endpoint *endpoints, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (endpoints[i].socket[0])
            return endpoints[i];
    return (struct endpoint){};
}

bool endpoint_is_remote(const struct endpoint *endpoint)
{
    struct in6_addr v6;
    struct in_addr v4;

    if (endpoint->socket[0] || strcasecmp(endpoint->host, "localhost") == 0)
        return false;
    if (inet_pton(AF_INET, endpoint->host, &v4) == 1)
        return ntohl(v4.s_addr) >> IN_CLASSA_NSHIFT != IN_LOOPBACKNET;
    return inet_pton(AF_INET6, endpoint->host, &v6) != 1 || !IN6_IS_ADDR_LOOPBACK(&v6);
}

#define BUFFER_MAX (UTF8_BOM_SIZE + ENDPOINT_PASSWORD_MAX + 3) /* ... and a line end, and the NUL */

/* Finds no-break spaces and zero-width marks, as in text from a website, and bytes that are not UTF-8. */
static bool has_invisible_char(const char *text)
{
    for (size_t step; *text; text += step) {
        step = utf8_printable_length(text);
        if (step == 0 || strncmp(text, "\xc2\xa0", 2) == 0)
            return true;
    }
    return false;
}

static bool is_quoted(const char *text, size_t length)
{
    static const char *const pairs[][2] = {{"\"", "\""}, {"'", "'"}, {"“", "”"}, {"„", "“"}, {"‘", "’"}};

    for (size_t i = 0; i < ARRAY_SIZE(pairs); i++) {
        size_t width = strlen(pairs[i][0]);

        if (length > 2 * width && strncmp(text, pairs[i][0], width) == 0 &&
            strcmp(text + length - width, pairs[i][1]) == 0)
            return true;
    }
    return false;
}

/* Returns a warning if the password is accepted but probably has a typo. */
static const char *password_warning(const char *password, const char *rest)
{
    size_t length = strlen(password);

    if (rest[strspn(rest, " \t\r\n")])
        return "has more than one line: only the first is used";
    if (password[0] == ' ' || password[length - 1] == ' ')
        return "begins or ends with a space: the space counts as part of the password";
    if (is_quoted(password, length))
        return "has quotes around the password: they count as part of it";
    if (has_invisible_char(password))
        return "has a character that is invisible or not UTF-8: it counts as part of the password";
    return NULL;
}

static int read_password(const char *path, int fd, char *buffer, char *ret_password, const char **ret_warning)
{
    bool is_of_commands = strcmp(strrchr(path, '.') ?: "", ENDPOINT_COMMAND_PASSWORD_SUFFIX) == 0;
    int private = is_of_commands && geteuid() == 0 ? fsio_is_private_to_owner(fd) : fsio_is_private(fd);

    if (private <= 0)
        return private < 0 ? ENDPOINT_UNREADABLE : ENDPOINT_EXPOSED;

    ssize_t size = read(fd, buffer, BUFFER_MAX - 1);
    if (size < 0)
        return ENDPOINT_UNREADABLE;
    buffer[size] = '\0';
    if (memchr(buffer, '\0', (size_t)size))
        return ENDPOINT_NOT_TEXT;
    const char *text = utf8_skip_bom(buffer);
    size_t length = strcspn(text, "\n"), end = length;
    if (length > 0 && text[length - 1] == '\r')
        length--;
    if (length == 0 || length > ENDPOINT_PASSWORD_MAX)
        return ENDPOINT_UNSUITABLE;
    for (size_t i = 0; i < length; i++)
        if ((unsigned char)text[i] < ' ' || text[i] == 0x7f)
            return ENDPOINT_UNSUITABLE;
    memcpy(ret_password, text, length);
    ret_password[length] = '\0';
    *ret_warning = password_warning(ret_password, text + end);
    return ENDPOINT_OK;
}

int endpoint_password_read_and_check(const char *path, char *ret_password, const char **ret_warning)
{
    char buffer[BUFFER_MAX];
    /* O_NONBLOCK: do not hang if the path is a FIFO. */
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    *ret_warning = NULL;
    int r = fd < 0 ? ENDPOINT_UNREADABLE : read_password(path, fd, buffer, ret_password, ret_warning);
    if (r == ENDPOINT_UNREADABLE)
        unreadable_note(path, errno);
    if (fd >= 0)
        close(fd);
    explicit_bzero(buffer, sizeof(buffer));
    return r;
}

int endpoint_password_read(const char *path, char *ret_password)
{
    const char *ignored;

    return endpoint_password_read_and_check(path, ret_password, &ignored);
}

const char *endpoint_result_text(int result)
{
    switch (result) {
    case ENDPOINT_OK: return "fine";
    case ENDPOINT_MALFORMED: return "is not an endpoint: write unix:/path, host:port or [v6-address]:port";
    case ENDPOINT_UNREADABLE: return "cannot be read: does it exist, and may this user read it?";
    case ENDPOINT_EXPOSED:
        return "is not private: it must be a regular file owned by root or this user, and no other user may "
               "read or change it (chmod 600)";
    case ENDPOINT_NOT_TEXT: return "is not plain text, but UTF-16 or a binary file: save it as UTF-8";
    case ENDPOINT_UNSUITABLE:
        return "contains no usable password: one line of at most 255 printable characters";
    default: return "is unusable";
    }
}

bool endpoint_fingerprint_ok(const char *text)
{
    for (int bytes = 20; bytes > 0; bytes--, text += 3)
        if (strspn(text, "0123456789ABCDEFabcdef") != 2 || text[2] != (bytes > 1 ? ':' : '\0'))
            return false;
    return true;
}
