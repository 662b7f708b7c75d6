#include "cli/web/merged_metrics.h"

#include <string.h>

#include "util/format.h"
#include "util/macro.h"

#define HELP "# HELP "

static const char *next_line(const char *text)
{
    const char *end = strchrnul(text, '\n');

    return end + (*end != '\0');
}

void merged_metrics_add(json_t *merged, const char *text)
{
    while (starts_with(text, HELP)) {
        const char *name = FORMAT(128, "%.*s", (int)strcspn(text + strlen(HELP), " \n"), text + strlen(HELP));
        const char *samples = next_line(next_line(text)), *end = samples;
        json_t *pieces = json_object_get(merged, name);

        while (*end && !starts_with(end, HELP))
            end = next_line(end);
        if (pieces)
            text = samples;
        else
            json_object_set_new(merged, name, json_array());
        json_array_append_new(json_object_get(merged, name),
                              json_stringn_nocheck(text, (size_t)(end - text)));
        text = end;
    }
}

void merged_metrics_write(json_t *merged, struct strbuf *out)
{
    const char *name;
    json_t *pieces;

    json_object_foreach (merged, name, pieces)
        for (size_t i = 0; i < json_array_size(pieces); i++)
            strbuf_add(out, "%s", json_string_value(json_array_get(pieces, i)));
}
