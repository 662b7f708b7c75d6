#include "cli/web/reader.h"

#include <poll.h>
#include <string.h>
#include <time.h>

#include "cli/lease_rows.h"
#include "cli/web/front.h"
#include "optional/web/http/metrics.h"
#include "util/build_version.h"
#include "util/format.h"

#define SEND_WAIT_MS 1000

struct reader {
    int front_fd;
    const struct site_lease *lease;
};

static void send_texts(const struct reader *r, const char *status, const char *metrics)
{
    struct front_message message = {FRONT_STATUS};

    snprintf(message.name, sizeof message.name, "%.*s", LEASE_NAME_MAX, r->lease->name);
    poll(&(struct pollfd){r->front_fd, POLLOUT}, 1, SEND_WAIT_MS);
    front_send(r->front_fd, &message, status, -1);
    message.kind = FRONT_METRICS;
    front_send(r->front_fd, &message, metrics, -1);
}

/* The JSON of `list`, with the fields that the dashboard needs. */
static bool send_lease(const struct listing *l, int, void *context)
{
    static char buffer[FRONT_TEXT_MAX];
    const struct reader *r = context;
    const char *member = r->lease->config.member;
    json_auto_t *json = listing_json(l);
    char now[FORMAT_TIME_SIZE];
    struct strbuf metrics;

    json_object_update_new(json,
                           json_pack("{s:s, s:s, s:s, s:s, s:i, s:i}", "state", "commands", "member", member,
                                     "version", build_version, "now", format_utc(time(NULL), "%F %T", now),
                                     "members_read_s", 0, "history_read_s", 0));
    _cleanup_(freep) char *status = json_dumps(json, JSON_COMPACT);

    strbuf_init(&metrics, buffer, sizeof buffer);
    metrics_render_commands(l->lease, member, l->facts->summary, l->report, &metrics);
    if (!status || strlen(status) > FRONT_TEXT_MAX || metrics.overflow)
        return false;
    send_texts(r, status, buffer);
    return true;
}

static int read_lease(struct session *s, struct site_lease *lease, void *context)
{
    struct reader *r = context;

    r->lease = lease;
    return lease_rows_show(s, send_lease, r);
}

void reader_run(struct site *site, int front_fd)
{
    struct reader r = {front_fd};

    SITE_FOREACH (lease, site)
        lease->is_skipped = !lease->group || !config_driver(&lease->config)->starts_once;
    site_read(site, read_lease, &r);
    SITE_FOREACH (lease, site) {
        r.lease = lease;
        if (!lease->is_skipped && lease->code != CLI_OK && lease->code != CLI_NO_LEADER)
            send_texts(&r, "", "");
    }
}
