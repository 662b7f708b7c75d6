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

void lease_summary_decode_stop(const struct table *t, struct lease_summary *s)
{
    enum { STOPPED_AT, STOPPED_BY, STOP_REASON, RETIRED_AT };

    utf8_copy(s->stopped_at, sizeof s->stopped_at, table_text(t, 0, STOPPED_AT));
    utf8_copy(s->stopped_by, sizeof s->stopped_by, table_text(t, 0, STOPPED_BY));
    utf8_copy(s->stop_reason, sizeof s->stop_reason, table_text(t, 0, STOP_REASON));
    utf8_copy(s->retired_at, sizeof s->retired_at, table_text(t, 0, RETIRED_AT));
}
