#include "fixture.h"

struct host t;

void change(void)
{
    if (++t.disk.bytes[0] == 0)
        t.disk.bytes[1]++;
    t.changed_ns = t.now_ns;
    protocol_note_change(&t.p, t.now_ns);
}

void perform(const struct sync_step *step)
{
    struct sync_outcome o = {.stored = t.db, .root = t.disk, .watched = true, .edits = t.edits};

    if (t.unreachable && step->kind != SYNC_SAVE) {
        o = (struct sync_outcome){.result = SYNC_RETRY, .problem = {"no connection", "connect"}};
    } else if (t.commits_fail && step->kind == SYNC_COMMIT) {
        o = (struct sync_outcome){.result = SYNC_RETRY, .problem = {"full", "free space"}};
    } else if (t.backup_fails && step->kind == SYNC_SET_ASIDE) {
        o = (struct sync_outcome){.result = SYNC_FAILED, .problem = {"too large", "remove it"}};
    } else if (step->kind == SYNC_COMMIT) {
        t.db.head = step->head;
        t.db.state = SYNC_HEAD_VALID;
        t.sent_bytes += step->snapshot ? t.new_bytes : 0;
        t.commits++;
        t.torn_commits += step->snapshot && step->head.torn;
    } else if (step->kind == SYNC_SAVE) {
        t.saved_size = sync_record_encode(&t.p.record, t.saved);
    } else if (step->kind == SYNC_FIND_EDITS) {
        t.searched_epoch = step->epoch;
    } else if (step->kind == SYNC_RECORD_START) {
        t.db.starts = step->starts;
    } else if (t.head_damaged && step->kind == SYNC_STAGE && sync_id_equal(&step->root, &t.db.head.root)) {
        o = (struct sync_outcome){.result = SYNC_DAMAGED, .problem = {"damaged", "seed"}};
    } else if (step->kind == SYNC_STAGE) {
        t.disk = step->root;
        if (sync_id_equal(&step->root, &t.db.head.root) ? t.db.head.torn : t.restores_torn)
            o.problem = (struct problem){"torn", "restore"};
    } else if (step->kind == SYNC_SCAN) {
        o.pause = step->pause ? t.pause : o.pause;
        t.many_new_files = t.many_new_files && step->instant;
        if (step->pause && t.many_new_files)
            o.pause = (struct sync_pause){SYNC_PAUSE_MISSED, 200 * MS};
        o.unsteady = t.change_every_ns == BUSY_NS && (o.pause.result != SYNC_PAUSE_HELD || t.outside_writer);
        t.pauses += step->pause;
        t.now_ns += o.pause.length_ns + t.scan_ns;
    }
    o.new_bytes = sync_id_equal(&t.disk, &t.db.head.root) ? 0 : t.new_bytes;
    t.scans += step->kind == SYNC_SCAN;
    t.backups += step->backup_all;
    t.now_ns += MS;
    protocol_done(&t.p, step, &o, t.now_ns);
}

void run(uint64_t duration_ns)
{
    for (uint64_t end_ns = t.now_ns + duration_ns; t.now_ns < end_ns;) {
        if (t.change_every_ns != 0 && t.now_ns - t.changed_ns >= t.change_every_ns)
            change();
        protocol_set_package(&t.p, t.package, t.now_ns);
        struct sync_step step = protocol_next(&t.p, t.now_ns);

        if (step.kind == SYNC_WAIT)
            t.now_ns += 10 * MS;
        else
            perform(&step);
    }
}

void order(enum lease_sync_task task, uint64_t epoch, bool healthy)
{
    static uint32_t id;

    protocol_set_order(&t.p, &(struct lease_sync_order){task, task ? ++id : 0, epoch, healthy}, t.now_ns);
    run(S);
}

uint64_t head_number(void)
{
    return sync_lineage_end(&t.db.head.lineage).number;
}

int lead(void **state)
{
    (void)state;
    t = (struct host){.db = {.epoch = 5}, .disk = {{1}}, .now_ns = S, .new_bytes = 100};
    t.pause.result = SYNC_PAUSE_IMPOSSIBLE;
    protocol_init(&t.p, &(struct sync_record){.host = {{1}}}, 60 * S);
    protocol_set_seed(&t.p, &(struct sync_seed){.present = true, .epoch = 4});
    order(LEASE_SYNC_PREPARE, 5, false);
    order(LEASE_SYNC_NONE, 5, true);
    t.commits = t.scans = t.p.notes = 0;
    return head_number() != 1;
}

void other_leads(uint64_t epoch)
{
    t.db.epoch = epoch;
    t.db.other_holder = true;
    t.db.head.owner = t.db.head.root = (struct sync_id){{200}};
    sync_lineage_extend(&t.db.head.lineage,
                        (struct sync_position){epoch, head_number() + 1, sync_writer_of(t.db.head.owner)});
}

void restart_worker(void)
{
    struct sync_record record;

    assert_true(sync_record_decode(t.saved, t.saved_size, &record));
    protocol_init(&t.p, &record, 60 * S);
}

void end_controller(bool crashed)
{
    protocol_set_order(&t.p, &(struct lease_sync_order){.stopped = true, .crashed = crashed}, t.now_ns);
    run(S);
}

unsigned count_alarms(unsigned seconds)
{
    unsigned alarms = 0;

    for (t.p.notes = 0; seconds > 0; seconds--, t.p.notes = 0) {
        run(S);
        alarms += t.p.notes >> SYNC_NOTE_UNSTORED & 1;
    }
    return alarms;
}
