#include "cli/inspect/proxies.h"

#include <dirent.h>
#include <errno.h>
#include <netdb.h>
#include <string.h>
#include <sys/stat.h>
#include <systemd/sd-login.h>

#include "controller/systemd/unit_info.h"
#include "database/link/endpoint.h"
#include "util/address.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/unreadable.h"
#include "util/wordlist.h"

#define SYSTEMD_TIMEOUT_NS (10 * LEASE_NS_PER_S)
#define SOCKETS_SIZE       1024 /* a list of words, as the links in /proc/PID/fd have them */
#define LINE_SIZE          512
#define QUEUE_SIZE         32768
#define TCP_LISTENS        "0A"
#define UNIX_LISTENS       "00010000"

/* galera-lease@.service already has After= for these units. */
#define DATABASE_UNITS "mariadb.service mysql.service mysqld.service mysql@bootstrap.service"

/* ---------------------------------------------------------------- the sockets of an endpoint */

static FILE *open_table(const char *path)
{
    FILE *f = fopen(path, "re");

    if (!f)
        unreadable_note(path, errno);
    return f;
}

/*
 * Does a socket bound to @hex accept connections to @wanted? @hex has 32-bit words. All zeros: any address,
 * but 0.0.0.0 takes no IPv6.
 */
static bool accepts(const char *hex, const struct address *wanted)
{
    struct address bound = {.family = strlen(hex) == 8 ? AF_INET : AF_INET6};

    for (size_t i = 0; i < strlen(hex) / 8; i++) {
        uint32_t word = (uint32_t)strtoul(FORMAT(9, "%.8s", hex + 8 * i), NULL, 16);

        memcpy(bound.bytes + 4 * i, &word, sizeof word);
    }
    if (!hex[strspn(hex, "0")])
        return bound.family == AF_INET6 || wanted->family == AF_INET;
    return address_equal(&bound, wanted);
}

static void add_tcp(const char *table, const struct address *address, uint16_t port, char *sockets)
{
    _cleanup_(fclosep) FILE *f = open_table(table);
    char line[LINE_SIZE], hex[33], hex_port[5], state[3], inode[21];

    while (f && fgets(line, sizeof line, f))
        if (sscanf(line, "%*s %32[0-9A-F]:%4s %*s %2s %*s %*s %*s %*s %*s %20s", hex, hex_port, state,
                   inode) == 4 &&
            strcmp(state, TCP_LISTENS) == 0 && strtoul(hex_port, NULL, 16) == port && accepts(hex, address))
            wordlist_add(sockets, SOCKETS_SIZE, FORMAT(32, "socket:[%s]", inode));
}

/* False: the endpoint is on another host. */
static bool list_tcp_sockets(const struct endpoint *e, char *sockets)
{
    struct addrinfo *found = NULL;
    struct address a;
    bool local = false;

    if (getaddrinfo(e->host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found) != 0)
        return true;
    for (const struct addrinfo *i = found; i; i = i->ai_next) {
        if (!address_from_sockaddr(i->ai_addr, &a) ||
            !((a.family == AF_INET && a.bytes[0] == IN_LOOPBACKNET) || address_is_local(ADDRESS_TEXT(&a))))
            continue;
        local = true;
        add_tcp("/proc/net/tcp", &a, e->port, sockets);
        add_tcp("/proc/net/tcp6", &a, e->port, sockets);
    }
    freeaddrinfo(found);
    return local;
}

/*
 * /proc/net/unix shows the name used in bind(). HAProxy binds NAME.PID.tmp and renames it, so that matches,
 * too.
 */
static void list_unix_sockets(const char *path, char *sockets)
{
    _cleanup_(fclosep) FILE *f = open_table("/proc/net/unix");
    char line[LINE_SIZE], flags[9], inode[21], bound[128], wanted[PATH_MAX], real[PATH_MAX];

    if (!f || !realpath(path, wanted))
        return;
    const char *name = strrchr(wanted, '/');

    while (fgets(line, sizeof line, f)) {
        if (sscanf(line, "%*s %*s %*s %8s %*s %*s %20s %127[^\n]", flags, inode, bound) != 3 ||
            strcmp(flags, UNIX_LISTENS) != 0 || bound[0] != '/' || !starts_with(strrchr(bound, '/'), name))
            continue;
        char *suffix = strrchr(bound, '/') + strlen(name);

        if (suffix[0] == '.' && strstr(suffix, ".tmp"))
            suffix[0] = '\0';
        if (realpath(bound, real) && strcmp(real, wanted) == 0)
            wordlist_add(sockets, SOCKETS_SIZE, FORMAT(32, "socket:[%s]", inode));
    }
}

/* ---------------------------------------------------------------- the service of a socket */

/* A denied access is not noted as an error: even root may not inspect every process. */
static DIR *open_directory(const char *path)
{
    DIR *directory = opendir(path);

    if (!directory && errno != EACCES && errno != EPERM && errno != ESRCH)
        unreadable_note(path, errno);
    return directory;
}

static bool holds_one(pid_t pid, const char *sockets)
{
    DIR *directory = open_directory(FORMAT(32, "/proc/%d/fd", (int)pid));
    bool found = false;

    if (!directory)
        return false;
    for (const struct dirent *entry; !found && (entry = readdir(directory));) {
        char target[32] = "";

        found = readlinkat(dirfd(directory), entry->d_name, target, sizeof target - 1) > 0 &&
                wordlist_has(sockets, target);
    }
    closedir(directory);
    return found;
}

static bool find_service(const char *sockets, char ret[UNIT_NAME_SIZE])
{
    DIR *directory = sockets[0] ? open_directory("/proc") : NULL;

    ret[0] = '\0';
    if (!directory)
        return false;
    for (const struct dirent *entry; !ret[0] && (entry = readdir(directory));) {
        _cleanup_(freep) char *unit = NULL;
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

        if (pid > 1 && holds_one(pid, sockets) && sd_pid_get_unit(pid, &unit) >= 0 &&
            unit_name_has_type(unit, "service"))
            snprintf(ret, UNIT_NAME_SIZE, "%s", unit);
    }
    closedir(directory);
    return ret[0] != '\0';
}

/* ---------------------------------------------------------------- the order */

/* Will @u start after the sidecar? This goes by names: before the first enable, systemd lacks that order. */
static bool follows_sidecar(const struct config *c, const char *sidecar, const struct unit_info *u)
{
    WORDLIST_FOREACH (name, u->names)
        if (unit_name_is_listed(c->controller_unit, name.word))
            return true;
    return strcmp(u->id, sidecar) == 0 || strcmp(u->id, "multi-user.target") == 0;
}

/*
 * Searches the proxy's After= chain for a unit that starts after the sidecar. Ordering the sidecar after the
 * proxy would then make a cycle. systemd breaks one by skipping a start at boot, perhaps one of these two.
 */
static int find_obstacle(struct manager *m, const struct config *c, const char *sidecar, struct proxy *p)
{
    _cleanup_(unit_info_deinit) struct unit_info u = {};
    char queue[QUEUE_SIZE];

    strcpy(queue, p->unit);
    WORDLIST_FOREACH (name, queue) {
        int r = unit_info_read(m, name.word, &u);

        if (r < 0)
            return r;
        if (follows_sidecar(c, sidecar, &u)) {
            snprintf(p->obstacle, sizeof p->obstacle, "%s", u.id);
            return 0;
        }
        WORDLIST_FOREACH (earlier, u.after)
            if (!wordlist_has("sysinit.target basic.target", earlier.word) &&
                !wordlist_add(queue, sizeof queue, earlier.word))
                return -E2BIG;
    }
    return 0;
}

static void add_proxy(const struct config *c, const char *unit, struct proxies *all)
{
    _cleanup_(manager_close) struct manager m = {.deadline_ns = clocks_boot_ns() + SYSTEMD_TIMEOUT_NS};
    _cleanup_(unit_info_deinit) struct unit_info sidecar = {};
    struct proxy p = {};

    if (wordlist_has(DATABASE_UNITS, unit) || all->count == ARRAY_SIZE(all->list))
        return;
    snprintf(p.unit, sizeof p.unit, "%s", unit);
    int r = unit_info_read(&m, FORMAT(UNIT_NAME_SIZE, "galera-lease@%s.service", c->name), &sidecar);

    if (r == 0)
        r = find_obstacle(&m, c, sidecar.id, &p);
    if (r < 0 && r != -EHOSTDOWN)
        unreadable_note(unit, -r);
    if (r < 0)
        return;
    p.ordered = wordlist_has(sidecar.after, unit);
    all->list[all->count++] = p;
}

void proxies_find(const struct config *c, const char *earlier, struct proxies *ret)
{
    char units[2 * CONFIG_ENDPOINTS_MAX * UNIT_NAME_SIZE] = "", unit[UNIT_NAME_SIZE];
    bool complete = true;

    for (size_t i = 0; i < c->endpoint_count; i++) {
        char sockets[SOCKETS_SIZE] = "";
        struct endpoint e;

        endpoint_parse(c->endpoints[i], &e);
        if (e.socket[0])
            list_unix_sockets(e.socket, sockets);
        else if (!list_tcp_sockets(&e, sockets))
            continue;
        if (find_service(sockets, unit))
            wordlist_add(units, sizeof units, unit);
        else
            complete = false;
    }
    WORDLIST_FOREACH (name, complete ? "" : earlier)
        wordlist_add(units, sizeof units, name.word);
    ret->count = 0;
    WORDLIST_FOREACH (name, units)
        add_proxy(c, name.word, ret);
}
