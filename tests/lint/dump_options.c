/* Prints the table of options as JSON, for check-options. */
#include <jansson.h>

#include "config/options.h"
#include "lease/core/lease.h"
#include "util/format.h"

static json_t *range_json(const struct option_row *o)
{
    if (o->max == 0 || option_is_list(o))
        return json_null();
    if (o->type == OPTION_NUMBER)
        return json_sprintf("%u to %u", o->min, o->max);
    return json_sprintf("%s to %s", FORMAT_DURATION(o->min * LEASE_NS_PER_MS),
                        FORMAT_DURATION(o->max * LEASE_NS_PER_MS));
}

static json_t *rows_json(const struct option_row *rows, size_t count)
{
    json_t *list = json_array();

    for (const struct option_row *o = rows; o < rows + count; o++)
        json_array_append_new(list, json_pack("{s:s, s:s, s:o, s:s?, s:b, s:b, s:b, s:s?, s:s?}", "name",
                                              o->name, "help", o->help, "range", range_json(o), "follows",
                                              o->derived_from, "required", o->flags & OPTION_REQUIRED, "hook",
                                              o->flags & OPTION_HOOK, "reload", o->flags & OPTION_RELOADABLE,
                                              "flag", o->flag.name, "argument", o->flag.argument));
    return list;
}

int main(void)
{
    json_auto_t *all = json_pack("{s:o, s:o}", "options", rows_json(option_rows, option_row_count), "webhook",
                                 rows_json(option_webhook_rows, option_webhook_row_count));

    return json_dumpf(all, stdout, 0) != 0;
}
