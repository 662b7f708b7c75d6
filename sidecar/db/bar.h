#pragma once
/* Messages about a stopped or retired lease (R16). Pure. Thread: any. */
#include "core/lease.h"

#define BAR_TEXT_SIZE 256

#define BAR_START_ADVICE       "when the controller may run again: galera-lease start"
#define BAR_UNCONFIRMED_ADVICE "repeat galera-lease stop: it waits for the confirmation, or says what to do"

/* Is the lease stopped or retired? */
static inline bool bar_is_set(const struct lease_row *row)
{
    return row->stopped || row->retired;
}

/* For a retired lease: a clause that says where its controller is, and what to do. Both return @buf. */
const char *bar_retired_text(const struct lease_row *row, char *buf, size_t size);
const char *bar_retired_advice(const struct lease_row *row, char *buf, size_t size);
