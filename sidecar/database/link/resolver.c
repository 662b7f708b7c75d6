#include "database/link/resolver.h"

#include <arpa/inet.h>
#include <dlfcn.h>
#include <inttypes.h>
#include <netdb.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "database/link/link.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/thread.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

#define ADDRESSES_SIZE 512
#define PATIENCE_NS    (250 * NS_PER_MS)

/* One host name. It is never freed, because its lookup thread cannot be cancelled and may still use it. */
struct name {
    struct name *next;
    char host[ENDPOINT_TEXT_MAX + 1];
    char run_dir[ENDPOINT_PATH_MAX]; /* empty: nothing is stored */
    char addresses[ADDRESSES_SIZE];  /* a word list; empty: none is known */
    int error;                       /* getaddrinfo()'s result in the last finished lookup */
    uint64_t lookup_began_ns;        /* 0: no lookup runs */
};

static pthread_mutex_t names_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t lookup_ended = PTHREAD_COND_INITIALIZER;
static struct name *names;

/* The connect that this thread has begun. */
static thread_local struct {
    const char *host;
    char addresses[ADDRESSES_SIZE];
} connecting;

/*
 * Overrides the C library's function, to give the connector the stored addresses. We may chain the results of
 * several calls, because glibc's freeaddrinfo() frees each entry separately.
 */
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): glibc's names are reserved
int getaddrinfo(const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **ret)
{
    typeof(getaddrinfo) *real = (typeof(getaddrinfo) *)dlsym(RTLD_NEXT, "getaddrinfo");
    struct addrinfo **end = ret, *found;

    if (!connecting.host || !host || strcmp(host, connecting.host) != 0)
        return real(host, service, hints, ret);
    *ret = NULL;
    WORDLIST_FOREACH (address, connecting.addresses)
        if (real(address.word, service, hints, &found) == 0)
            for (*end = found; *end;)
                end = &(*end)->ai_next;
    return *ret ? 0 : EAI_NONAME;
}

/* ------------------------------------------------------------------ the record in run_dir */

#define RECORD_PATH(name)                                                                                    \
    FSIO_PATH((name)->run_dir, FORMAT(32, RUN_ADDRESSES_PREFIX "%016" PRIx64, hash_text((name)->host)))

/*
 * Only the owner of run_dir uses the file with the stored addresses. Root must not trust or write a file of
 * an unprivileged sidecar.
 */
static bool owns_run_dir(const struct name *name)
{
    struct stat st;

    return stat(name->run_dir, &st) == 0 && st.st_uid == geteuid();
}

static void load_record(const struct name *name, char ret[ADDRESSES_SIZE])
{
    if (!owns_run_dir(name) || fsio_read(RECORD_PATH(name), ret, ADDRESSES_SIZE, NULL) < 0)
        ret[0] = '\0';
}

static void store_record(const struct name *name, const char *addresses)
{
    char stored[ADDRESSES_SIZE];

    load_record(name, stored);
    /* A failed write is ignored: it must not prevent a login. */
    if (owns_run_dir(name) && strcmp(stored, addresses) != 0)
        fsio_replace(RECORD_PATH(name), addresses, strlen(addresses), 0644, false);
}

/* ------------------------------------------------------------------ lookups */

static void *look_up(void *userdata)
{
    struct name *name = userdata;
    struct addrinfo *found = NULL;
    char addresses[ADDRESSES_SIZE] = "", text[INET6_ADDRSTRLEN + 20];
    int error = getaddrinfo(name->host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found);

    for (const struct addrinfo *a = found; error == 0 && a; a = a->ai_next)
        if (getnameinfo(a->ai_addr, a->ai_addrlen, text, sizeof text, NULL, 0, NI_NUMERICHOST) == 0)
            wordlist_add(addresses, sizeof addresses, text);
    if (error == 0) {
        freeaddrinfo(found);
        store_record(name, addresses);
    }
    pthread_mutex_lock(&names_lock);
    if (error == 0)
        strcpy(name->addresses, addresses);
    name->error = error;
    name->lookup_began_ns = 0;
    pthread_cond_broadcast(&lookup_ended);
    pthread_mutex_unlock(&names_lock);
    return NULL;
}

static struct name *find_name(const char *host)
{
    struct name *name = names;

    while (name && strcmp(name->host, host) != 0)
        name = name->next;
    return name;
}

/* Starts a lookup in a thread, unless one runs for this name already. NULL: there is no memory. */
static struct name *begin_lookup(const struct worker_config *config)
{
    pthread_mutex_lock(&names_lock);
    struct name *name = find_name(config->endpoint.host);

    if (!name && (name = calloc(1, sizeof *name))) {
        strcpy(name->host, config->endpoint.host);
        strcpy(name->run_dir, config->backoff_dir);
        name->next = names;
        names = name;
    }
    bool begins = name && name->lookup_began_ns == 0;

    if (begins)
        name->lookup_began_ns = clocks_boot_ns();
    pthread_mutex_unlock(&names_lock);
    if (begins && thread_start_detached(look_up, name, THREAD_DEFAULT_STACK) < 0)
        look_up(name);
    return name;
}

/* Waits for the lookup, and returns its error. Without old addresses, that may take any time. */
static int await_addresses(struct name *name, char ret[ADDRESSES_SIZE])
{
    load_record(name, ret);
    pthread_mutex_lock(&names_lock);
    if (!name->addresses[0])
        strcpy(name->addresses, ret);
    while (name->lookup_began_ns != 0) {
        uint64_t left_ns =
            name->addresses[0] ? clocks_until_ns(name->lookup_began_ns + PATIENCE_NS) : THREAD_FOREVER;
        const struct timespec until = thread_time_in(left_ns);

        if (left_ns == 0)
            break;
        thread_wait_until(&lookup_ended, &names_lock, &until);
    }
    int error = name->error;

    strcpy(ret, name->addresses);
    pthread_mutex_unlock(&names_lock);
    return error;
}

bool resolver_begin_connect(const struct worker_config *config, struct worker_result *result)
{
    const char *host = config->endpoint.host;
    struct in_addr v4;

    if (config->endpoint.socket[0] || strchr(host, ':') || inet_pton(AF_INET, host, &v4) == 1)
        return true;
    struct name *name = begin_lookup(config);
    int error = name ? await_addresses(name, connecting.addresses) : EAI_MEMORY;

    if (!name || !connecting.addresses[0])
        return link_set_refused(result, CR_UNKNOWN_HOST, "the name %s cannot be resolved: %s", host,
                                gai_strerror(error));
    connecting.host = host;
    return true;
}

void resolver_end_connect(void)
{
    connecting.host = NULL;
}

const char *resolver_failure(const char *host)
{
    pthread_mutex_lock(&names_lock);
    const struct name *name = find_name(host);
    int error = name && name->addresses[0] ? name->error : 0;

    pthread_mutex_unlock(&names_lock);
    return error ? gai_strerror(error) : NULL;
}

bool resolver_is_waiting(const char *host, bool has_addresses)
{
    pthread_mutex_lock(&names_lock);
    const struct name *name = find_name(host);
    bool waits = name && name->lookup_began_ns != 0 && (name->addresses[0] != '\0') == has_addresses;

    pthread_mutex_unlock(&names_lock);
    return waits;
}
