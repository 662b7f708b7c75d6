#pragma once
/*
 * The warnings about a lease, for `list`, its JSON and the dashboard's banner. To add one, add its facts to
 * struct lease_warning_facts and a rule to lease_warnings_collect(). Alarms are rows of the history, and are
 * listed apart. Pure. Thread: any.
 */
#include "db/report/crash_loop.h"
#include "db/report/files_summary.h"
#include "report/member_status.h"

#define LEASE_WARNINGS_MAX      12
#define LEASE_WARNING_TEXT_SIZE 1280

enum lease_warning_level {
    LEASE_WARNING_NOTE, /* a state that an operator has asked for, or the reason why nobody leads */
    LEASE_WARNING_WARN,
    LEASE_WARNING_FAIL,
};

struct lease_warning {
    const char *code; /* one word, for scripts; static */
    enum lease_warning_level level;
    char text[LEASE_WARNING_TEXT_SIZE], advice[LEASE_WARNING_TEXT_SIZE]; /* sanitised; advice may be empty */
};

struct lease_warnings {
    size_t count;
    struct lease_warning list[LEASE_WARNINGS_MAX];
};

/* Texts are untrusted. NULL: there is none, or the caller cannot know it. */
struct lease_warning_facts {
    struct member_context context;
    const struct rows_member *members;
    size_t member_count;
    uint64_t failover_ms; /* see lease_timing_failover_ns(); 0: no verdict on the followers */
    const struct crash_loop *crash_loop;
    const struct files_summary *files;
    const char *hold_until, *hold_reason;
    const char *stopped_at, *stopped_by, *stop_reason, *retired_at;
    const char *endpoint, *unusable_reason;  /* why nobody can lead through that endpoint */
    const char *local_reason, *local_action; /* from this host's sidecar; only if no leader is seen */
};

void lease_warnings_collect(const struct lease_warning_facts *facts, struct lease_warnings *ret);

/* Adds the warning that a member leads, and no other one could replace it in time (R17). */
void lease_warnings_add_failover(const struct lease_warning_facts *facts, struct lease_warnings *list);

/* Adds the warnings that the next leader would not get the current files (R18). */
void lease_warnings_add_files(const struct lease_warning_facts *facts, struct lease_warnings *list);

const char *lease_warning_level_name(enum lease_warning_level level); /* "NOTE", "WARN", "FAIL" */
