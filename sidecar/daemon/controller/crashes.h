#pragma once
/* Writes each crash of the controller into the history. */
#include <stdint.h>

#include "daemon/context.h"
#include "database/facts/crash_loop.h"

struct crashes {
    struct context *ctx;
    struct {
        struct history *history;
    } uses;

    uint64_t failed_epoch; /* of a failed controller whose stop is not confirmed yet; 0: none */
    enum lease_reason failed_reason;
};

/*
 * Notices a crash, and reports it once the stop is confirmed. Call it for each event (@note) that the core
 * reports. @at_ms is the note's wall time.
 */
void crashes_detect_and_report(struct crashes *crashes, const struct lease_command *note, uint64_t at_ms);

/*
 * Reads how the controller of @epoch ended. The sidecar and the shipped hooks write "EPOCH TEXT" into a file.
 * With custom hooks the file is missing or older, and @ret is empty.
 */
void crashes_read_exit_status(const char *run_dir, uint64_t epoch, char *ret, size_t size);
