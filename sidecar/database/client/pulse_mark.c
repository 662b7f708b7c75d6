#include "database/client/pulse_mark.h"

#include "database/link/answer.h"

/* The errors that a write stall causes. That includes a full server: waiting applications may fill it. */
static bool is_stall_error(unsigned error)
{
    return error == WORKER_ERROR_STALLED || error == ER_LOCK_WAIT_TIMEOUT || error == ER_LOCK_DEADLOCK ||
           error == CR_SERVER_LOST || answer_server_full(error);
}

void pulse_mark_record_answer(struct pulse_mark *mark, const struct client_answer *answer, uint64_t now_ns)
{
    if (!answer->error || is_stall_error(answer->error))
        mark->last_accepted_ns = now_ns;
    if (answer_column_missing(answer->error))
        mark->ever_marked = false;
    if (answer->outcome != LEASE_RESULT_OK)
        return;
    if (answer->row.version.counter != mark->counter)
        mark->counter_changed_ns = now_ns;
    mark->counter = answer->row.version.counter;
    mark->held = answer->kind == CLIENT_READ && answer->row.state != LEASE_ROW_FREE;
    mark->marked = answer->row.marked;
    mark->ever_marked = mark->ever_marked || mark->marked;
}

bool pulse_mark_is_stagnant(const struct pulse_mark *mark, uint64_t now_ns, uint64_t silence_ns)
{
    return mark->marked && now_ns - mark->counter_changed_ns > silence_ns / 2;
}

/*
 * A write stall alone must not make this true. In a stall, last_accepted_ns is updated only when a hanging
 * statement is cancelled, after silence_ns. The 2 s allow for our times being taken only once a second.
 */
bool pulse_mark_locked_out(const struct pulse_mark *mark, uint64_t now_ns, uint64_t silence_ns)
{
    return now_ns - mark->last_accepted_ns > 2 * silence_ns + 2 * LEASE_NS_PER_S;
}
