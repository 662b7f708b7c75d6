#pragma once
/*
 * The table member_detail: the settings that must agree between members, and each member's last start of the
 * controller (R22). They are not in the table `member`, whose rows each heartbeat rewrites and replicates. A
 * row here is written only when it changes.
 *
 * Pure. Thread: any.
 */
#include <stdint.h>

#include "database/sql/conditions.h"
#include "database/sql/table.h"

#define DETAIL_TEXT_SIZE 256

enum setting { SETTING_CONTROLLER, SETTING_ADDRESSES, SETTING_SYNC, SETTING_EXTRA_HOOKS, SETTINGS };

struct member_setting {
    bool known;
    char text[DETAIL_TEXT_SIZE]; /* a sorted list; empty: none */
};

enum start_result { START_NEVER, START_GOOD, START_FAILED };

struct member_start {
    enum start_result result;
    uint64_t epoch;
    char at[32];                  /* UTC, on the member's wall clock */
    char cause[DETAIL_TEXT_SIZE]; /* for a failed start: the hook or unit, and its exit status */
    char log[DETAIL_TEXT_SIZE];   /* where to find the log: a file or a command on the member's host */
    bool repeated;                /* the previous start, on any host, did not succeed either */
    bool acknowledged;            /* an operator has acknowledged the failure */
};

/* A member's synced files (R24). Each list names only the first few files; empty: none. */
struct member_sync {
    char edited[DETAIL_TEXT_SIZE]; /* local edits that the next start would undo; empty once acknowledged */
    uint64_t edited_digest;        /* a hash of the edits; written, but not read back */
    uint64_t suspects_since;       /* the stored version (snapshot) of the files at the last good start */
    char suspects[DETAIL_TEXT_SIZE], suspect_paths[DETAIL_TEXT_SIZE]; /* files changed since that snapshot */

    char access[DETAIL_TEXT_SIZE]; /* warns if a parent directory's rights differ from the stored ones */
};

/*
 * Do other hosts on the networks of the floating IPs answer this member (R27)? `answered` and `silent` have
 * one bit for each floating IP.
 */
struct member_network {
    uint64_t answered, silent;
    char neighbours[DETAIL_TEXT_SIZE], conflict[DETAIL_TEXT_SIZE];
};

/*
 * The database nodes on which a member depends (R22.8). A node is given by its instance, a number that
 * changes when the server restarts. The instance 0 means no such node, or an unknown one.
 */
struct member_nodes {
    uint64_t own;                      /* runs on the member's host */
    uint64_t own_weight, total_weight; /* that node's pc.weight, and the cluster's; only from the holder */
    uint64_t controller;               /* its controller needs this one */
    uint64_t only;                     /* all its working endpoints lead to this one */
    bool could_pulse;                  /* a leader of this lease has been ready to pulse (R15.16) */
};

#define MEMBER_NODES_TEXT_SIZE 160

struct member_detail {
    bool known;      /* false: the member's sidecar has just started */
    uint64_t digest; /* a hash of the details; the sidecar uses it to see whether its stored row is current */
    uint64_t failover_ms;
    struct member_setting settings[SETTINGS];
    struct member_start start;
    struct member_sync files;
    /*
     * The floating IPs that the member withholds (R19.8). Others rely on this list, so it is not taken from
     * the conditions: their texts may be cut, and stay as they are while the database is overloaded.
     */
    char withheld[DETAIL_TEXT_SIZE];
    char conditions[CONDITIONS_JSON_SIZE]; /* read them with member_detail_conditions() */
    struct member_nodes nodes;
    char command_identity[DETAIL_TEXT_SIZE]; /* controller/identity.h, for controller_command */
    struct member_network network;
    char old_program[DETAIL_TEXT_SIZE]; /* a program that was replaced on disk, and still runs (R25) */
    uint64_t down_ms; /* how long no controller has worked, if this member's host is the cause; else 0 */
};

/*
 * Joins member_detail (d) to member (m). A row that another version of the sidecar wrote, as before an
 * upgrade, does not match. HEX() is needed because the two tables may have different collations.
 */
#define MEMBER_DETAIL_JOIN_SQL                                                                               \
    "LEFT JOIN galera_lease.member_detail d ON d.lease = m.lease AND d.member = m.name AND "                 \
    "HEX(d.sidecar) = HEX(m.sidecar) "
#define DETAIL_WITHHELD_STEP  "withheld" /* in pending_step: pending_for has the withheld addresses */
#define MEMBER_DETAIL_COLUMNS 27
#define MEMBER_DETAIL_COLUMNS_SQL                                                                            \
    "d.digest, d.controller, d.addresses, d.sync_paths, d.extra_hooks, d.start_result, d.start_epoch, "      \
    "d.start_at, d.start_cause, d.start_log, d.start_repeated, d.acked_start_at = d.start_at, "              \
    "TIMESTAMPDIFF(MICROSECOND, d.down_since, m.seen_at) DIV 1000 + m.clock_offset_ms, "                     \
    "IF(d.acked_digest = d.edited_digest, '', d.edited_files), d.suspects_since, d.suspect_files, "          \
    "d.suspect_paths, d.access_warning, d.old_program, "                                                     \
    "IF(d.pending_step = '" DETAIL_WITHHELD_STEP "', d.pending_for, ''), d.answered_ips, d.silent_ips, "     \
    "d.neighbours, d.ip_conflict, d.conditions, d.nodes, d.command_identity "

/*
 * Decodes one member's details. @first: the column where MEMBER_DETAIL_COLUMNS_SQL begins. @seen_ms: the age
 * of the member's heartbeat.
 */
void member_detail_decode(const struct table *table, size_t row, size_t first, uint64_t seen_ms,
                          struct member_detail *ret);

/*
 * Builds the write of the member's row. With START_NEVER it leaves the start_* columns alone: they may
 * describe a start by an earlier run of the sidecar. @shared_ms: the time now, on the clock that all members
 * share; 0: unknown. Returns the length, or -E2BIG / -EINVAL.
 */
int member_detail_statement(char *buffer, size_t size, const char *lease, const char *member,
                            const char *sidecar, const struct member_detail *detail, uint64_t shared_ms);

/* The text of the column `nodes`. Returns @ret. */
const char *member_nodes_format(const struct member_nodes *nodes, char ret[MEMBER_NODES_TEXT_SIZE]);

/* All problems that the member has published. */
void member_detail_conditions(const struct member_detail *detail, struct conditions *ret);
bool member_detail_has(const struct member_detail *detail, enum condition_code code);

/* Sorts and joins @items. A list that does not fit ends with a hash of the whole. */
void member_setting_set(struct member_setting *setting, const char *items[], size_t count);

/*
 * These write and read SETTING_CONTROLLER for a member that uses promote_command. @identity describes the
 * controller's process, and may be empty. member_detail_differences() ignores the identity.
 * member_setting_identity() returns NULL for another kind of controller.
 */
void member_setting_set_scripts(struct member_setting *setting, const char *identity);
const char *member_setting_identity(const struct member_setting *setting);

/* SETTING_CONTROLLER for people: of an identity it has only the program. NULL for a NULL @setting. */
const char *member_setting_describe(const struct member_setting *setting, char buf[DETAIL_TEXT_SIZE]);

/*
 * Adds the member's floating IPs to @list (util/wordlist.h), without their prefix lengths. If the published
 * text was cut to fit, the last addresses are missing.
 */
void member_detail_list_addresses(const struct member_detail *detail, char *list, size_t size);

/*
 * True if the member has published @address as a floating IP, and surely does not *withhold* it. A member
 * withholds a new address, and does not add it, until it has found that address free (R19.8).
 */
bool member_detail_uses_address(const struct member_detail *detail, const char *address);

/* One bit for each setting that both have published, and that differs. */
unsigned member_detail_differences(const struct member_detail *a, const struct member_detail *b);

const char *setting_name(enum setting setting); /* the option's name; "controller" covers several options */
const char *start_result_name(enum start_result result); /* as in the schema */
