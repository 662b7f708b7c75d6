#include "util/journal.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define ENTRY_MAX 4096 /* a message is at most 2 KB, see log.c */

static char lease_name[64];
static struct sockaddr_un journal_address = {.sun_family = AF_UNIX};
static int journal_fd = -1;

/* One field per line; log.c replaces newlines. Each send has the address: the journal may restart. */
static bool send_to_journal(enum log_level level, const char *event, const char *message)
{
    static const int priorities[] = {3, 4, 6, 7};
    char entry[ENTRY_MAX];
    int n = snprintf(entry, sizeof entry,
                     "MESSAGE=%s %s\nPRIORITY=%d\nSYSLOG_IDENTIFIER=galera-lease\nGALERA_LEASE_NAME=%s\n"
                     "GALERA_LEASE_EVENT=%s\n",
                     event, message, priorities[level], lease_name, event);

    return n < (int)sizeof entry && sendto(journal_fd, entry, (size_t)n, MSG_DONTWAIT | MSG_NOSIGNAL,
                                           (struct sockaddr *)&journal_address, sizeof journal_address) == n;
}

void journal_init(const char *lease, const char *socket_path)
{
    const char *stream = getenv("JOURNAL_STREAM");
    unsigned long long device, inode;
    struct stat st;

    snprintf(lease_name, sizeof lease_name, "%s", lease);
    snprintf(journal_address.sun_path, sizeof journal_address.sun_path, "%s", socket_path);
    if (!stream || sscanf(stream, "%llu:%llu", &device, &inode) != 2 || fstat(STDERR_FILENO, &st) < 0 ||
        st.st_dev != device || st.st_ino != inode)
        return;
    if (journal_fd < 0)
        journal_fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (journal_fd >= 0)
        log_set_backend(send_to_journal);
}
