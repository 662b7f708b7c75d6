/* Prints and parses a whole state as one line, and prints a short summary. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "trace/fields.h"
#include "util/build_version.h"
#include "util/macro.h"

/* The same program version has the same layout. A state from another version is refused. */
static void print_layout(struct strbuf *line)
{
    strbuf_add(line, "state build=%s size=%zu bytes=", build_version, sizeof(struct lease));
}

int trace_state_print(const struct lease *l, char *buf, size_t size)
{
    const uint8_t *bytes = (const uint8_t *)l;
    struct strbuf line;

    strbuf_init(&line, buf, size);
    print_layout(&line);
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
    return strbuf_end(&line);
}

static int digit(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* "~120~": so many zero bytes, which are there already. */
static bool skip_zeros(const char **text, size_t *at)
{
    size_t zeros = 0;

    for ((*text)++; digit(**text) >= 0 && digit(**text) < 10 && zeros <= sizeof(struct lease); (*text)++)
        zeros = zeros * 10 + (size_t)digit(**text);
    if (**text != '~' || zeros > sizeof(struct lease) - *at)
        return false;
    (*text)++;
    *at += zeros;
    return true;
}

int trace_state_parse(const char *line, struct lease *ret, struct trace_error *ret_error)
{
    char layout[256];
    struct strbuf expected;
    uint8_t *bytes = (uint8_t *)ret;
    size_t at = 0;

    strbuf_init(&expected, layout, sizeof layout);
    print_layout(&expected);
    if (strncmp(line, layout, (size_t)expected.length) != 0)
        return fields_fail(line, line, "this state is of another build", ret_error);
    const char *text = line + expected.length;

    memset(ret, 0, sizeof *ret);
    while (*text && at < sizeof *ret) {
        if (*text == '~') {
            if (!skip_zeros(&text, &at))
                return fields_fail(line, text, "more zeros than the state has bytes", ret_error);
            continue;
        }
        int high = digit(text[0]), low = high < 0 ? -1 : digit(text[1]);

        if (low < 0)
            return fields_fail(line, text, "this is no hex", ret_error);
        bytes[at++] = (uint8_t)(high << 4 | low);
        text += 2;
    }
    if (*text || at != sizeof *ret)
        return fields_fail(line, text, "the state has another size", ret_error);
    return 0;
}

int trace_summary_print(const struct lease *l, char *buf, size_t size)
{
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
    if (l->claim.open)
        strbuf_add(&line, " claim");
    if (l->writes.unsettled)
        strbuf_add(&line, " unsettled");
    if (l->guardian.fencing)
        strbuf_add(&line, " fencing");
    if (l->controller.stopped)
        strbuf_add(&line, " stopped");
    if (l->regression)
        strbuf_add(&line, " regression");
    if (l->shutting_down)
        strbuf_add(&line, " ending");
    return strbuf_end(&line);
}
