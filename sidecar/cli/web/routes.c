#include "cli/web/routes.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#include "cli/site/site_findings.h"
#include "cli/web/merged_metrics.h"
#include "daemon/web/relay_protocol.h"
#include "optional/web/http/dashboard.h"
#include "optional/web/http/metrics.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/heap.h"
#include "util/macro.h"

#define RELAY_WAIT_NS NS_PER_S        /* a relay only reads memory, so it is late only if it is frozen */
#define READ_EVERY_NS (2 * NS_PER_S)  /* at most, for all clients together */
#define READ_WAIT_NS  NS_PER_S        /* a reply waits this long for a new read */
#define READ_VALID_NS (75 * NS_PER_S) /* then the last read must do, also for a slow scraper */

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @r
#define ROUTES_FOREACH(r, all)                                                                               \
    for (struct route *r = (all)->list; (r) && (r) < (all)->list + (all)->count; (r)++)
// NOLINTEND(bugprone-macro-parentheses)

/* ---------------------------------------------------------------- the leases */

static struct route *find_route(const struct routes *all, const char *name, size_t length)
{
    ROUTES_FOREACH (r, all)
        if (strlen(r->lease.name) == length && strncmp(r->lease.name, name, length) == 0)
            return r;
    return NULL;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct route *)a)->lease.name, ((const struct route *)b)->lease.name);
}

static void remove_route(struct routes *all, struct route *r)
{
    closep(&r->fd);
    free(r->status);
    free(r->metrics);
    *r = all->list[--all->count];
}

static void store_text(char **field, const char *text)
{
    free(*field);
    *field = text[0] ? heap_format("%s", text) : NULL;
}

void routes_apply(struct routes *all, const struct front_message *m, const char *text, int fd)
{
    struct route *r = find_route(all, m->name, strlen(m->name));

    if (m->kind == FRONT_START) {
        snprintf(all->url, sizeof all->url, "%s", text);
        strcpy(all->host, m->lease);
    } else if (m->kind == FRONT_LEASE || m->kind == FRONT_GONE) {
        if (r)
            remove_route(all, r);
        if (m->kind == FRONT_LEASE)
            *HEAP_ADD(all->list, all->count) = (struct route){.lease = *m, .fd = fd};
        if (all->count > 0)
            qsort(all->list, all->count, sizeof *all->list, compare_names);
    } else if (r) {
        store_text(m->kind == FRONT_STATUS ? &r->status : &r->metrics, text);
        r->read_ns = m->kind == FRONT_METRICS ? clocks_boot_ns() : r->read_ns;
    }
}

/* ---------------------------------------------------------------- a lease for commands */

bool routes_claim_read(struct routes *all)
{
    bool wants_read = all->wants_read;

    all->wants_read = false;
    return wants_read;
}

static bool awaits_read(struct routes *all, const struct route *r)
{
    uint64_t now_ns = clocks_boot_ns();

    if (!r->lease.is_for_commands)
        return false;
    if (now_ns - all->read_wanted_ns >= READ_EVERY_NS) {
        all->read_wanted_ns = now_ns;
        all->wants_read = true;
    }
    return r->read_ns < all->read_wanted_ns && now_ns - all->read_wanted_ns < READ_WAIT_NS;
}

/* NULL: it is not known. */
static const char *read_text(const struct route *r, const char *path)
{
    if (clocks_boot_ns() - r->read_ns > READ_VALID_NS)
        return NULL;
    return strcmp(path, "/metrics") == 0 ? r->metrics : r->status;
}

static bool respond_for_commands(struct routes *all, const struct route *r, const char *path,
                                 struct handler_reply *reply)
{
    bool is_metrics = strcmp(path, "/metrics") == 0;

    if (!is_metrics && strcmp(path, "/status.json") != 0) {
        handler_reply_text(reply, 404, "this lease is for commands. Its paths: / /status.json /metrics");
        return true;
    }
    if (awaits_read(all, r))
        return false;
    const char *text = read_text(r, path);

    if (!text) {
        handler_reply_text(reply, 503, "this lease cannot be read from the database");
        return true;
    }
    reply->status = 200;
    reply->type = is_metrics ? METRICS_TYPE : "application/json";
    strbuf_add(&reply->body, "%s", text);
    return true;
}

/* ---------------------------------------------------------------- a relay */

/* False: it has not come. The result is valid until the next call. */
static bool take_reply(struct route *r, uint64_t until_ns, struct handler_reply *ret)
{
    static char buffer[RELAY_REPLY_MAX];

    poll(&(struct pollfd){r->fd, POLLIN}, 1, (int)(clocks_until_ns(until_ns) / NS_PER_MS));
    int error = relay_receive_reply(r->fd, buffer, ret);

    r->owes_reply = error == -EAGAIN;
    if (error < 0 && !r->owes_reply) {
        shutdown(r->fd, SHUT_RDWR); /* so the supervisor connects again */
        closep(&r->fd);
    }
    return error == 0;
}

/* A late reply is dropped: it was true for an earlier request. */
static bool send_request(const struct routes *all, struct route *r, const char *path)
{
    const struct relay_request request = {r->lease.lease,
                                          FORMAT(RELAY_REQUEST_MAX, "%s%s/", all->url, r->lease.name), path};

    if (r->fd >= 0 && r->owes_reply)
        take_reply(r, 0, &(struct handler_reply){});
    return r->fd >= 0 && !r->owes_reply && relay_send_request(r->fd, &request) == 0;
}

static bool respond_by_relay(const struct routes *all, struct route *r, const char *path,
                             struct handler_reply *reply)
{
    const struct strbuf body = reply->body;
    struct handler_reply given;

    if (!send_request(all, r, path) || !take_reply(r, clocks_boot_ns() + RELAY_WAIT_NS, &given)) {
        handler_reply_text(reply, 503, "no sidecar of this lease answers on this host");
        return true;
    }
    *reply = given;
    reply->body = body;
    strbuf_add(&reply->body, "%s", given.body.text);
    return given.status != 0;
}

/* ---------------------------------------------------------------- all leases */

/* @text NULL: that lease gives no answer. */
typedef void (*take_fn)(const struct route *route, const char *text, void *context);

/* False: no reply yet. All relays are asked before the first wait, so they share it. */
static bool ask_all(struct routes *all, const char *path, take_fn take, void *context)
{
    _cleanup_(freep) bool *is_asked = heap_new(all->count, sizeof *is_asked);
    uint64_t until_ns = clocks_boot_ns() + RELAY_WAIT_NS;
    struct handler_reply given;

    ROUTES_FOREACH (r, all)
        if (awaits_read(all, r))
            return false;
    ROUTES_FOREACH (r, all)
        is_asked[r - all->list] = send_request(all, r, path);
    ROUTES_FOREACH (r, all)
        take(r,
             r->lease.is_for_commands ? read_text(r, path)
             : is_asked[r - all->list] && take_reply(r, until_ns, &given) && given.status == 200
                 ? given.body.text
                 : NULL,
             context);
    return true;
}

static void take_metrics(const struct route *r, const char *text, void *merged)
{
    char buffer[1024];
    struct strbuf up;

    strbuf_init(&up, buffer, sizeof buffer);
    metrics_render_up(r->lease.lease, text != NULL, &up);
    merged_metrics_add(merged, buffer);
    merged_metrics_add(merged, text ?: "");
}

static bool respond_with_metrics(struct routes *all, struct handler_reply *reply)
{
    json_auto_t *merged = json_object();

    if (!ask_all(all, "/metrics", take_metrics, merged))
        return false;
    merged_metrics_write(merged, &reply->body);
    reply->status = reply->body.overflow ? 500 : 200;
    reply->type = METRICS_TYPE;
    return true;
}

struct overview {
    json_t *leases;
    struct site_findings findings;
};

static void take_summary(const struct route *r, const char *text, void *context)
{
    struct overview *v = context;
    json_t *summary = text ? json_loads(text, 0, NULL) : NULL;

    site_findings_add_json(&v->findings, r->lease.name, json_object_get(summary, "warnings"));
    json_array_append_new(v->leases, json_pack("{s:s, s:b, s:o?}", "name", r->lease.name, "for_commands",
                                               r->lease.is_for_commands, "summary", summary));
}

static bool respond_with_overview(struct routes *all, struct handler_reply *reply)
{
    struct overview v = {json_array(), {.lease_count = all->count}};
    bool is_ready = ask_all(all, DASHBOARD_SUMMARY_PATH, take_summary, &v);
    char now[FORMAT_TIME_SIZE];
    json_auto_t *json =
        json_pack("{s:s, s:s, s:o, s:o}", "host", all->host, "now", format_utc(time(NULL), "%F %T", now),
                  "leases", v.leases, "warnings", site_findings_json(&v.findings));

    site_findings_deinit(&v.findings);
    if (is_ready)
        handler_reply_json(reply, json, JSON_COMPACT);
    return is_ready;
}

bool routes_respond(struct routes *all, const char *path, struct handler_reply *reply)
{
    const char *name = path + (path[0] == '/'), *rest = strchrnul(name, '/');
    struct route *r = find_route(all, name, (size_t)(rest - name));

    if (strcmp(path, "/metrics") == 0)
        return respond_with_metrics(all, reply);
    if (strcmp(path, "/status.json") == 0)
        return respond_with_overview(all, reply);
    if (strcmp(path, "/") == 0 || (r && strcmp(rest, "/") == 0)) {
        handler_reply_page(reply, !r);
    } else if (!r) {
        handler_reply_text(reply, 404,
                           "paths: / /status.json /metrics, and for each lease /NAME/ /NAME/leader ...");
    } else if (!rest[0]) {
        snprintf(reply->location, sizeof reply->location, "%s/", r->lease.name);
        handler_reply_text(reply, 307, "the page of a lease ends with a slash");
    } else {
        return r->lease.is_for_commands ? respond_for_commands(all, r, rest, reply)
                                        : respond_by_relay(all, r, rest, reply);
    }
    return true;
}
