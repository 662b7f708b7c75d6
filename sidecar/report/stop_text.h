#pragma once
/* Messages about a stopped or retired lease (R16). Pure. Thread: any. */
#include "lease/core/lease.h"

#define STOP_TEXT_SIZE 320

#define STOP_TEXT_START_REMEDY "when the controller may run again: {start}"
#define STOP_TEXT_UNCONFIRMED_REMEDY                                                                         \
    "repeat {stop} --reason TEXT: it waits for the confirmation, or says what to do"

/* For a retired lease: a clause that says where its controller is, and what to do. Both return @buf. */
const char *stop_text_retired(const struct lease_row *row, char *buf, size_t size);
const char *stop_text_retired_remedy(const struct lease_row *row, char *buf, size_t size);
