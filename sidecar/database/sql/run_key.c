#include "database/sql/run_key.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "database/sql/rows.h"
#include "database/sql/statement.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/parse.h"
#include "util/utf8.h"

enum { LATER_PERIODS, STATE, OWNER, MEMBER, EPOCH, STATUS };

#define NAME_MAX_BYTES 255

static const char *const states[] = {"free", "taken", "running", "ended", "killed"};

/* As bytes: two keys that differ in any way must not become the same. */
static void add_name(struct strbuf *s, const char *name)
{
    char hex[2 * NAME_MAX_BYTES + 1];

    format_hex((const uint8_t *)name, strlen(name), hex);
    strbuf_add(s, "x'%s'", hex);
}

static bool is_valid(const struct run_key_id *id)
{
    return rows_name_ok(id->lease) && strlen(id->name) <= NAME_MAX_BYTES;
}

int run_key_read_statement(char *buffer, size_t size, const struct run_key_id *id)
{
    struct strbuf s;

    if (!is_valid(id))
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(&s,
               "SELECT later.periods, k.state, HEX(k.owner), k.member, k.epoch, k.exit_status "
               "FROM (SELECT COUNT(*) AS periods FROM galera_lease.run_key WHERE lease = '%s' AND name = ",
               id->lease);
    add_name(&s, id->name);
    strbuf_add(&s,
               " AND period > %" PRIu64 ") later LEFT JOIN galera_lease.run_key k ON k.lease = '%s' "
               "AND k.period = %" PRIu64 " AND k.name = ",
               id->period ?: UINT64_MAX, id->lease, id->period);
    add_name(&s, id->name);
    return statement_end(&s);
}

int run_key_write_statement(char *buffer, size_t size, const struct run_key_id *id, const struct run_key *key,
                            uint32_t keep_s)
{
    struct strbuf s;

    if (!is_valid(id) || key->state >= ARRAY_SIZE(states))
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(&s, "CALL galera_lease.write_key('%s', ", id->lease);
    add_name(&s, id->name);
    strbuf_add(&s, ", %" PRIu64 ", ", id->period);
    statement_add_nonce(&s, &key->owner);
    statement_add_text(&s, key->member, LEASE_NAME_MAX);
    strbuf_add(&s, ", %" PRIu64 ", %s, '%s', %s", key->epoch,
               keep_s ? FORMAT(12, "%" PRIu32, keep_s) : "NULL", states[key->state],
               key->state == RUN_KEY_ENDED ? FORMAT(12, "%u", key->status) : "NULL");
    return statement_end_with_commit(&s);
}

bool run_key_decode(const struct table *t, struct run_key *ret)
{
    uint64_t later, status = 0;

    *ret = (struct run_key){};
    if (!table_u64(t, 0, LATER_PERIODS, &later))
        return false;
    if (later >= RUN_KEY_PERIODS_KEPT)
        ret->state = RUN_KEY_FORGOTTEN;
    if (ret->state == RUN_KEY_FORGOTTEN || !table_cell(t, 0, STATE))
        return true;
    for (size_t i = RUN_KEY_TAKEN; i < ARRAY_SIZE(states); i++)
        if (table_equals(t, 0, STATE, states[i]))
            ret->state = (enum run_key_state)i;
    utf8_copy(ret->member, sizeof ret->member, table_text(t, 0, MEMBER));
    if (ret->state == RUN_KEY_ENDED && (!table_u64(t, 0, STATUS, &status) || status > UINT8_MAX))
        return false;
    ret->status = (unsigned)status;
    return ret->state != RUN_KEY_FREE && table_u64(t, 0, EPOCH, &ret->epoch) &&
           parse_hex(table_text(t, 0, OWNER), ret->owner.bytes, LEASE_NONCE_SIZE) == 0;
}
