#include "util/service.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "util/cleanup.h"
#include "util/macro.h"
#include "util/strbuf.h"

/* Not sent yet. A newer status replaces an older one. */
static char unsent[256], unsent_status[512];

/* False: try again later. */
static bool send_variables(const char *variables)
{
    const char *path = getenv("NOTIFY_SOCKET");
    struct sockaddr_un to = {.sun_family = AF_UNIX};

    if (!path || strlen(path) >= sizeof to.sun_path)
        return true;
    _cleanup_(closep) int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    memcpy(to.sun_path, path, strlen(path));
    if (to.sun_path[0] == '@')
        to.sun_path[0] = '\0'; /* an abstract name */
    return fd >= 0 && sendto(fd, variables, strlen(variables), MSG_NOSIGNAL, (struct sockaddr *)&to,
                             (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(path))) >= 0;
}

void service_send_pending(void)
{
    if (unsent[0] && send_variables(unsent))
        unsent[0] = '\0';
    if (!unsent[0] && unsent_status[0] && send_variables(unsent_status))
        unsent_status[0] = '\0';
}

void service_notify(const char *variables)
{
    if (starts_with(variables, "STATUS="))
        snprintf(unsent_status, sizeof unsent_status, "%s", variables);
    else
        strbuf_append_or_cut(unsent, sizeof unsent, "%s%s", unsent[0] ? "\n" : "", variables);
    service_send_pending();
}
