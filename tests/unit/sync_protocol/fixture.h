#pragma once
/* One host that runs the protocol against a model of its disk and of the database. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "optional/files/protocol.h"

#define MS LEASE_NS_PER_MS
#define S  LEASE_NS_PER_S

#define BUSY_NS (10 * MS) /* such a writer disturbs each scan */

struct host {
    struct sync_protocol p;
    struct sync_stored db;
    struct sync_id disk;
    uint64_t now_ns, change_every_ns, changed_ns, new_bytes, sent_bytes, scan_ns;
    unsigned commits, scans, backups;
    bool unreachable, commits_fail, backup_fails;
    struct sync_pause pause; /* the answer to a request */
    unsigned pauses, torn_commits;
    bool many_new_files; /* each pause is missed until an ordinary scan has read them */
    bool outside_writer, restores_torn, head_damaged;
    enum sync_package package;
    struct sync_found_edits edits;
    uint64_t searched_epoch; /* of the last search for edits */
    uint8_t saved[SYNC_HEAD_MAX];
    size_t saved_size;
};

extern struct host t;

void change(void);
void perform(const struct sync_step *step);
void run(uint64_t duration_ns);
void order(enum lease_sync_task task, uint64_t epoch, bool healthy);
uint64_t head_number(void);

/* This host has seeded snapshot 1, and its controller is healthy under epoch 5. */
int lead(void **state);

/* Another host starts under @epoch, and stores a snapshot. */
void other_leads(uint64_t epoch);

unsigned count_alarms(unsigned seconds);

void restart_worker(void);
void end_controller(bool crashed);

int formats_tests(void);
int retention_tests(void);
int pace_tests(void);
int torn_tests(void);
int ownership_tests(void);
int corrections_tests(void);
int package_tests(void);
