#include "cli/output.h"

int output_json(FILE *f, json_t *value)
{
    int r = value ? json_dumpf(value, f, JSON_INDENT(2)) : -1;

    json_decref(value);
    putc('\n', f);
    return r == 0 ? CLI_OK : CLI_FAILED;
}
