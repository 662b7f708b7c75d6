#pragma once
/* Publishes this member's settings, its conditions and its last start (database/sql/member_detail.h). */
#include "config/config.h"
#include "database/sql/member_detail.h"

struct sidecar;

struct detail {
    uint64_t sent_digest, sent_ns;
};

/*
 * Writes our row of the table member_detail if it has changed, or if the last read of the members showed
 * other values. Otherwise it sends nothing.
 */
void detail_publish(struct sidecar *sidecar);

/* Lists the names of the hooks in @path, which may be "". It can block: do not call it in the loop. */
void detail_list_extra_hooks(const char *path, struct member_setting *ret);
