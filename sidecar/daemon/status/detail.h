#pragma once
/* Publishes this member's settings, its conditions and its last start (database/sql/member_detail.h). */
#include "config/config.h"
#include "daemon/context.h"
#include "database/sql/member_detail.h"

struct detail {
    struct context *ctx;
    struct {
        const struct escapes *escapes;
        const struct fitness *fitness;
        const struct floating_ips *floating_ips;
        const struct hooks *hooks;
        const struct packages *packages;
        const struct starts *starts;
        const struct sync_child *sync;
        const struct tracking *tracking;
    } uses;

    uint64_t sent_digest, sent_ns;
};

/*
 * Writes our row of the table member_detail if it has changed, or if the last read of the members showed
 * other values. Otherwise it sends nothing.
 */
void detail_publish(struct detail *detail);
