/* Prints and parses a whole state as one line, and prints a short summary. */
#include <inttypes.h>
#include <string.h>

#include "lease/trace/fields.h"
#include "util/build_version.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/parse.h"

/* The same program version has the same layout. A state from another version is refused. */
#define LINE_PREFIX FORMAT(256, "state build=%s size=%zu bytes=", build_version, sizeof(struct lease))

int trace_state_print(const struct lease *l, char *buf, size_t size)
{
    const uint8_t *bytes = (const uint8_t *)l;
    struct strbuf line;

    strbuf_init(&line, buf, size);
    strbuf_add(&line, "%s", LINE_PREFIX);
    for (size_t i = 0; i < sizeof *l;) {
        size_t zeros = 0;

        while (i + zeros < sizeof *l && bytes[i + zeros] == 0)
            zeros++;
        if (zeros > 2) {
            strbuf_add(&line, "~%zu~", zeros);
            i += zeros;
        } else {
            strbuf_add_hex(&line, bytes + i++, 1);
        }
    }
    return strbuf_length_or_error(&line);
}

/* "~120~": skips that many bytes; the caller has zeroed them. */
static bool skip_zeros(const char **text, size_t *at)
{
    const char *end = *text + 1 + strspn(*text + 1, "0123456789");
    unsigned long long zeros = strtoull(*text + 1, NULL, 10);

    if (*end != '~' || zeros > sizeof(struct lease) - *at)
        return false;
    *text = end + 1;
    *at += (size_t)zeros;
    return true;
}

int trace_state_parse(const char *line, struct lease *ret, struct trace_error *ret_error)
{
    struct field_parser p = {.line = line, .at = line, .error = ret_error};
    const char *prefix = LINE_PREFIX;
    size_t at = 0;

    if (!starts_with(line, prefix))
        return fields_fail(&p, "this state is of another build");
    memset(ret, 0, sizeof *ret);
    for (p.at += strlen(prefix); *p.at && at < sizeof *ret;) {
        if (*p.at == '~') {
            if (!skip_zeros(&p.at, &at))
                return fields_fail(&p, "more zeros than the state has bytes");
            continue;
        }
        if (parse_hex((char[3]){p.at[0], p.at[1]}, (uint8_t *)ret + at++, 1) < 0)
            return fields_fail(&p, "this is no hex");
        p.at += 2;
    }
    return *p.at || at != sizeof *ret ? fields_fail(&p, "the state has another size") : 0;
}

int trace_summary_print(const struct lease *l, char *buf, size_t size)
{
    static const char *const tasks[] = {"", "prepare", "flush", "catch-up"};
    struct lease_sync_order order = lease_sync_order(l);
    struct strbuf line;

    strbuf_init(&line, buf, size);
    strbuf_add(&line, "%s", lease_role_name(l->role));
    if (l->holding || l->own.epoch != 0)
        strbuf_add(&line, " epoch=%" PRIu64 " counter=%" PRIu64, l->own.epoch, l->own.counter);
    if (l->deadline_ns != 0) {
        strbuf_add(&line, " left=");
        fields_print_ns(&line, sub_u64(l->deadline_ns, l->now.fast_ns));
    }
    if (lease_hold_left_ns(l) != 0) {
        strbuf_add(&line, " hold=");
        fields_print_ns(&line, lease_hold_left_ns(l));
    }
    if (lease_stalled(l))
        strbuf_add(&line, " stalled");
    if (order.task != LEASE_SYNC_NONE)
        strbuf_add(&line, " %s=%" PRIu32, tasks[order.task], order.id);
    if (order.healthy)
        strbuf_add(&line, " healthy");
    if (order.crashed_early && l->config.settings.syncs)
        strbuf_add(&line, " crashed-early");
    if (l->claim.open)
        strbuf_add(&line, " claim");
    if (l->writes.unresolved)
        strbuf_add(&line, " unresolved");
    if (l->guardian.fencing)
        strbuf_add(&line, " fencing");
    if (l->controller.stopped)
        strbuf_add(&line, " stopped");
    if (l->regression)
        strbuf_add(&line, " regression");
    if (l->shutting_down)
        strbuf_add(&line, " ending");
    return strbuf_length_or_error(&line);
}
