#include "database/facts/lease_summary.h"

#include "util/utf8.h"

bool open_alarms_have(const struct open_alarms *alarms, const char *what)
{
    for (size_t i = 0; i < alarms->kind_count; i++)
        if (strcmp(alarms->kinds[i].what, what) == 0)
            return true;
    return false;
}

void open_alarms_decode(const struct table *table, struct open_alarms *ret)
{
    *ret = (struct open_alarms){};
    for (size_t i = 0; table && i < table->rows; i++) {
        uint64_t count = 1;

        table_u64(table, i, 1, &count);
        ret->total += count;
        if (ret->kind_count == OPEN_ALARM_KINDS_MAX)
            continue;
        utf8_copy(ret->kinds[ret->kind_count].what, sizeof ret->kinds[0].what, table_text(table, i, 0));
        ret->kinds[ret->kind_count++].count = count;
    }
}
