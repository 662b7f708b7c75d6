#pragma once
/* The state of the simulated cluster, and of the statements on their way. */
#include "lease/core/message.h"

#define HOSTS_MAX   9
#define NODES_MAX   5
#define STMTS_MAX   512
#define HISTORY_MAX 1024 /* committed write sets remembered, for lag and for loss */
#define VERSIONS    8    /* versions kept of each member row, for lag and loss */

struct cluster_view {
    uint32_t id, size;
};

/* An entry of the total order: a change of the row, or a new view. */
struct write_set {
    uint64_t at;
    uint64_t commit; /* the entry that last changed the row */
    struct cluster_view cluster;
    struct lease_row row;
    bool exists;
    bool moves_epoch;
    const struct file_store *files; /* files.h */
    uint64_t takeover; /* number of the last takeover when this was committed, of the surviving history */
    uint64_t highest;  /* ... and the highest epoch */
};

struct member_version {
    uint64_t at;
    bool exists, reads_pulse;
    struct lease_nonce incarnation;
    uint64_t heartbeat, epoch_seen;
    uint32_t priority;
};

enum node_state { NODE_UP, NODE_DOWN, NODE_FROZEN };

struct node {
    enum node_state state;
    bool member;       /* of the primary component */
    bool primary;      /* its own view: a blocked node does not notice that it has left */
    bool restarted;    /* since its last view */
    uint64_t received; /* the last entry that it got as a member */
    uint64_t joins_at; /* it waits for a donor that has applied this entry; 0: it does not */
    bool lacks_state;  /* it was a joiner in the last primary component that it was in */
    uint64_t pulse, no_pulse_until;
    uint64_t locked; /* a local write holds the row lock until this entry is applied */
    uint32_t gen;
    uint64_t instance, started;
    uint64_t applied, lag_ns, blocked_until;
    bool skips_replication;     /* answers OK to lease writes, but does not replicate them */
    struct lease_row local_row; /* what such a write left here ... */
    uint64_t local_row_until;   /* ... until a write set after this one is applied; 0: nothing */
};

struct statement {
    bool replicated; /* the session reports a new replicated write */
    bool used, is_write, causal, guarded, from_client;
    uint8_t host, node;
    uint32_t op, sidecar_gen, node_gen;
    uint64_t give_up_at; /* no retry after */
    uint64_t connection; /* the server's instance at its other end; 0: to be made first */
    enum lease_write kind;
    struct lease_version expected;
    struct lease_row row; /* wanted, or read */
    uint64_t view;        /* what the node had applied when it executed this */
    uint64_t epoch;
    enum lease_result answer;
    bool non_primary, denied;
    bool old_version; /* sent by a sidecar that knows no mark */
    bool pulses;      /* a probe of a round */
    struct cluster_view cluster;
    uint64_t instance, up_ns;
};

struct database {
    unsigned count;
    struct node nodes[NODES_MAX];
    bool cut[NODES_MAX][NODES_MAX];
    uint32_t primary_set; /* the members of the last primary component */
    uint32_t view_gen;
    bool arbitrator; /* garbd is a member */
    bool went_back;  /* a member may have seen a row that the cluster no longer has */
    uint64_t stall_until;
    uint64_t paused_until;                         /* by flow control */
    uint64_t write_stall_since, write_stall_until; /* DDL or flow control, on all nodes */
    uint64_t head;
    uint64_t lost_epoch; /* the highest whose commit was lost */
    struct write_set history[HISTORY_MAX];
    struct member_version members[HOSTS_MAX][VERSIONS]; /* newest first */
    struct statement stmts[STMTS_MAX];
    int free_stmts[STMTS_MAX];
    unsigned free_count;
};
