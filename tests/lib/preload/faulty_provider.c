/*
 * A wsrep provider that loads the real Galera, and breaks one of its services while a file "fault-NAME"
 * exists in the server's data directory. So a real MariaDB behaves like a server that galera-lease must not
 * trust.
 */
#include <dlfcn.h>
#include <stddef.h>
#include <unistd.h>

/* As in version 26 of the wsrep API, whose header Debian does not ship. */
enum { STATUS_OK = 0, STATUS_NOT_ALLOWED = 10 };
enum { KEY_REFERENCE = 1 }; /* the stronger types are for changed rows */

struct buffer {
    const void *bytes;
    size_t size;
};

struct key {
    const struct buffer *parts; /* schema, table, row */
    size_t count;
};

struct provider {
    void *before[15];
    int (*abort_certification)(void *self, long seqno, unsigned long victim, long *ret_seqno);
    void *rollback;
    int (*append_key)(void *self, void *set, const struct key *keys, size_t count, int type, bool copy);
    int (*append_data)(void *self, void *set, const struct buffer *data, size_t count, int type, bool copy);
    int (*sync_wait)(void *self, void *until, int timeout, void *ret_gtid);
};

const char *wsrep_interface_version = "26";
static struct provider real;

static bool is_on(const char *fault)
{
    return access(fault, F_OK) == 0;
}

static int abort_certification(void *self, long seqno, unsigned long victim, long *ret_seqno)
{
    return is_on("fault-abort") ? STATUS_NOT_ALLOWED
                                : real.abort_certification(self, seqno, victim, ret_seqno);
}

/* A key that names this process in place of its table matches no key of another node. */
static int append_key(void *self, void *set, const struct key *keys, size_t count, int type, bool copy)
{
    if (count != 1 || keys->count != 3 ||
        !is_on(type <= KEY_REFERENCE ? "fault-foreign-keys" : "fault-row-keys"))
        return real.append_key(self, set, keys, count, type, copy);
    pid_t pid = getpid();
    const struct buffer parts[] = {keys->parts[0], {&pid, sizeof pid}, keys->parts[2]};

    return real.append_key(self, set, &(struct key){parts, 3}, 1, type, true);
}

/* The write gets its GTID, but has no rows. */
static int append_data(void *self, void *set, const struct buffer *data, size_t count, int type, bool copy)
{
    return is_on("fault-rows") ? STATUS_OK : real.append_data(self, set, data, count, type, copy);
}

static int sync_wait(void *self, void *until, int timeout, void *ret_gtid)
{
    return is_on("fault-sync-wait") ? STATUS_OK : real.sync_wait(self, until, timeout, ret_gtid);
}

int wsrep_loader(struct provider *provider);

int wsrep_loader(struct provider *provider)
{
    void *galera = dlopen("/usr/lib/galera/libgalera_smm.so", RTLD_NOW);
    int (*load)(struct provider *) = galera ? dlsym(galera, "wsrep_loader") : NULL;

    if (!load || load(provider) != 0)
        return 1;
    real = *provider;
    provider->abort_certification = abort_certification;
    provider->append_key = append_key;
    provider->append_data = append_data;
    provider->sync_wait = sync_wait;
    return 0;
}
