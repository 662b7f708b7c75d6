#include "optional/files/head.h"

#include "optional/files/wire.h"

#define FORMAT_VERSION 1

/*
 * The flags byte of an encoded struct sync_record. Older releases know fewer flags. They take any value that
 * they do not know to mean that the field `ran` is true.
 */
#define RAN_MASK      3u
#define RAN_AND_KEEPS 2u /* since 0.4.0 */
#define WITHHELD      4u /* this flag and those below: since 0.5.0 */
#define CAPTURED      8u
#define END_SHIFT     4

bool sync_position_before(struct sync_position a, struct sync_position b)
{
    return a.epoch != b.epoch ? a.epoch < b.epoch : a.number < b.number;
}

struct sync_position sync_lineage_end(const struct sync_lineage *l)
{
    return l->count > 0 ? l->last[l->count - 1] : (struct sync_position){};
}

uint32_t sync_writer_of(struct sync_id host)
{
    return (uint32_t)wire_get(&(struct wire){.data = host.bytes, .size = sizeof host.bytes}, 4);
}

void sync_lineage_extend(struct sync_lineage *l, struct sync_position position)
{
    if (l->count > 0 && sync_lineage_end(l).epoch == position.epoch)
        position.writer = l->last[--l->count].writer;
    if (l->count == SYNC_LINEAGE_MAX) {
        l->floor = l->last[0].epoch + 1;
        memmove(l->last, l->last + 1, --l->count * sizeof l->last[0]);
    }
    l->last[l->count++] = position;
}

bool sync_lineage_contains(const struct sync_lineage *l, struct sync_position position)
{
    for (uint32_t i = 0; i < l->count; i++)
        if (l->last[i].epoch == position.epoch)
            return position.writer == l->last[i].writer && position.number <= l->last[i].number;
    return position.epoch == 0 || position.epoch < l->floor;
}

uint64_t sync_lineage_inherited(const struct sync_lineage *lineage)
{
    for (uint32_t i = lineage->count; i > 0; i--)
        if (lineage->last[i - 1].writer != sync_lineage_end(lineage).writer)
            return lineage->last[i - 1].number;
    return 0;
}

bool sync_restore_pending(const struct sync_stored *s)
{
    return s->state == SYNC_HEAD_VALID && !s->closed && s->restore.number != 0 &&
           s->restore.epoch >= s->head.restore_epoch;
}

bool sync_record_owns(const struct sync_record *r, const struct sync_stored *s)
{
    struct sync_position head = sync_lineage_end(&s->head.lineage);

    return s->state == SYNC_HEAD_VALID && sync_id_equal(&s->head.owner, &r->host) &&
           !sync_position_before(r->sent, head) && !sync_position_before(head, sync_lineage_end(&r->stored));
}

/* ------------------------------------------------------------------ stored layouts */

static void put_position(struct wire *w, struct sync_position position)
{
    wire_put(w, position.epoch, 8);
    wire_put(w, position.number, 8);
    wire_put(w, position.writer, 4);
}

static void get_position(struct wire *w, struct sync_position *ret)
{
    ret->epoch = wire_get(w, 8);
    ret->number = wire_get(w, 8);
    ret->writer = wire_get(w, 4);
}

static void put_lineage(struct wire *w, const struct sync_lineage *l)
{
    wire_put(w, l->floor, 8);
    wire_put(w, l->count, 1);
    for (uint32_t i = 0; i < l->count; i++)
        put_position(w, l->last[i]);
}

static void get_lineage(struct wire *w, struct sync_lineage *ret)
{
    ret->floor = wire_get(w, 8);
    ret->count = (uint32_t)wire_get(w, 1);
    w->overrun = w->overrun || ret->count > SYNC_LINEAGE_MAX;
    for (uint32_t i = 0; i < ret->count && !w->overrun; i++)
        get_position(w, &ret->last[i]);
}

static struct wire begin_writing(uint8_t *data, size_t size)
{
    struct wire w = {.size = size};

    w.data = data;
    wire_put(&w, FORMAT_VERSION, 1);
    return w;
}

static struct wire begin_reading(const uint8_t *data, size_t size)
{
    struct wire w = {.data = (uint8_t *)data, .size = size};

    w.overrun = wire_get(&w, 1) != FORMAT_VERSION;
    return w;
}

size_t sync_head_encode(const struct sync_head *h, uint8_t ret[SYNC_HEAD_MAX])
{
    struct wire w = begin_writing(ret, SYNC_HEAD_MAX);

    wire_put_bytes(&w, &h->owner, SYNC_ID_SIZE);
    wire_put_bytes(&w, &h->root, SYNC_ID_SIZE);
    wire_put(&w, h->proven, 8);
    wire_put(&w, h->restore_epoch, 8);
    wire_put(&w, h->stored_s, 8);
    wire_put(&w, h->torn, 1);
    put_lineage(&w, &h->lineage);
    return w.at;
}

bool sync_head_decode(const uint8_t *data, size_t size, struct sync_head *ret)
{
    struct wire w = begin_reading(data, size);

    *ret = (struct sync_head){};
    wire_get_bytes(&w, &ret->owner, SYNC_ID_SIZE);
    wire_get_bytes(&w, &ret->root, SYNC_ID_SIZE);
    ret->proven = wire_get(&w, 8);
    ret->restore_epoch = wire_get(&w, 8);
    ret->stored_s = wire_get(&w, 8);
    ret->torn = wire_get(&w, 1) != 0;
    get_lineage(&w, &ret->lineage);
    return wire_done(&w) && ret->lineage.count > 0;
}

size_t sync_record_encode(const struct sync_record *r, uint8_t ret[SYNC_HEAD_MAX])
{
    struct wire w = begin_writing(ret, SYNC_HEAD_MAX);

    wire_put_bytes(&w, &r->host, SYNC_ID_SIZE);
    wire_put(&w, r->machine, 8);
    put_position(&w, r->sent);
    wire_put(&w, r->push_epoch, 8);
    wire_put(&w, r->applying, 1);
    wire_put(&w,
             (r->keeps ? RAN_AND_KEEPS : r->ran) | (r->withheld ? WITHHELD : 0) |
                 (r->captured ? CAPTURED : 0) | (unsigned)r->end << END_SHIFT,
             1);
    wire_put(&w, r->forked, 1);
    put_lineage(&w, &r->stored);
    return w.at;
}

bool sync_record_decode(const uint8_t *data, size_t size, struct sync_record *ret)
{
    struct wire w = begin_reading(data, size);

    *ret = (struct sync_record){};
    wire_get_bytes(&w, &ret->host, SYNC_ID_SIZE);
    ret->machine = wire_get(&w, 8);
    get_position(&w, &ret->sent);
    ret->push_epoch = wire_get(&w, 8);
    ret->applying = wire_get(&w, 1) != 0;
    uint64_t flags = wire_get(&w, 1), end = flags >> END_SHIFT;

    ret->ran = (flags & RAN_MASK) != 0;
    ret->keeps = (flags & RAN_MASK) == RAN_AND_KEEPS;
    ret->withheld = flags & WITHHELD;
    ret->captured = flags & CAPTURED;
    ret->end = end <= SYNC_END_FLUSHED ? (enum sync_end)end : SYNC_END_OTHER;
    ret->forked = wire_get(&w, 1) != 0;
    get_lineage(&w, &ret->stored);
    return wire_done(&w);
}

/*
 * A request to restore only some paths ends with the digests of those paths. Release 0.3.0 ignores such a
 * longer request, so it does not restore all files by mistake.
 */
size_t sync_restore_encode(const struct sync_restore *r, uint8_t ret[SYNC_RESTORE_MAX])
{
    struct wire w = begin_writing(ret, SYNC_RESTORE_MAX);

    wire_put(&w, r->epoch, 8);
    wire_put(&w, r->number, 8);
    wire_put_bytes(&w, &r->root, SYNC_ID_SIZE);
    for (size_t i = 0; i < r->only.count; i++)
        wire_put(&w, r->only.digests[i], 8);
    return w.at;
}

bool sync_restore_decode(const uint8_t *data, size_t size, struct sync_restore *ret)
{
    struct wire w = begin_reading(data, size);

    ret->epoch = wire_get(&w, 8);
    ret->number = wire_get(&w, 8);
    wire_get_bytes(&w, &ret->root, SYNC_ID_SIZE);
    for (ret->only = (struct sync_selection){}; w.at < size && ret->only.count < SYNC_SELECTION_MAX;)
        ret->only.digests[ret->only.count++] = wire_get(&w, 8);
    return wire_done(&w);
}
