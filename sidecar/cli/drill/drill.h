#pragma once
/*
 * The decisions of `galera-lease drill`. The verb reads the database, calls drill_step(), and files the
 * switchover that it returns. The sidecars may move the controller at any time, too. So the drill judges each
 * start that it sees, on whichever host, and then chooses where to go from there. With --force-stop,
 * a host passes only with the start that follows its forced stop (R33).
 *
 * Pure: all times are arguments, on CLOCK_BOOTTIME.
 */
#include "config/config.h"
#include "database/facts/sync_summary.h"
#include "database/sql/drill.h"
#include "database/sql/timer.h"

#define DRILL_TEXT_SIZE   640
#define DRILL_OUTAGES_MAX (4 * LEASE_MEMBERS_MAX) /* per host: two tries, a return and a forced stop */

/*
 * One successful read of the database. @facts is read last, so it has the request behind any change in @row.
 */
struct drill_view {
    const struct lease_row *row;
    const struct rows_member *members;
    size_t count;
    const struct table *failures; /* see drill_failures_statement() */
    struct drill_facts facts;
    char job[TIMER_NAME_SIZE]; /* that a timer of the leader has started; empty: none runs */
};

enum drill_result { DRILL_UNTESTED, DRILL_PASSED, DRILL_FAILED, DRILL_SKIPPED };

/* Where the reason for a host's failure comes from. A higher value knows more, and replaces a lower one. */
enum drill_source { SOURCE_DRILL, SOURCE_HISTORY, SOURCE_MEMBER, SOURCE_FENCE };

struct drill_host {
    char name[LEASE_NAME_MAX + 1];
    enum drill_result result;
    char reason[DRILL_TEXT_SIZE];
    enum drill_source source;
    uint64_t failed_epoch; /* of the first failed start that its member has reported; 0: none */
    unsigned lost_elections;
    bool moved;               /* it has held the lease in the drill */
    uint64_t downtime_ms;     /* of its outages; the verb reads it. 0: none, or not known */
    struct drill_answer stop; /* of its forced stop */
    bool recovered;           /* a good start has followed that */
};

struct drill_times {
    uint64_t ttl_ns;
    uint64_t silence_ns;        /* without a renewal for this long, the rows prove nothing */
    uint64_t failover_ns;       /* also the wait for a member that is not ready */
    uint64_t stop_ns, start_ns; /* the longest that the configuration allows */
    uint64_t limit_ns;          /* the drill's own limit for a start */
    uint64_t watch_ns;          /* a controller must stay healthy this long */
};

/* The start that the lease row shows. */
struct drill_start {
    struct drill_host *host; /* NULL: the lease is free */
    uint64_t epoch, since_ns;
    uint64_t up_ns;      /* since when it is up; 0: it is not */
    uint64_t watched_ns; /* ... and was watched without a gap */
    bool begun;          /* the holder was seen to start its controller */
    bool proven;
    bool told_to_end; /* by a request that is not the drill's */
};

/* The switchover that the drill wants. */
struct drill_move {
    struct drill_host *to; /* NULL: none */
    unsigned tries;
    uint64_t ready_ns;           /* when that host was chosen, or last seen ready */
    uint64_t asked_ns, epoch;    /* of the last try */
    uint64_t requests;           /* drill_facts.requests before that try */
    bool from_proven;            /* that try stops a healthy controller */
    char error[DRILL_TEXT_SIZE]; /* why a try has failed; the verb sets it, too */
};

/* The forced stop under way, until the start after it is judged. */
struct drill_kill {
    struct drill_host *host;  /* NULL: none */
    uint64_t epoch, requests; /* as in drill_move */
    uint64_t asked_ns, answered_ns;
};

/* What a move or a forced stop has caused. The history has its times. */
struct drill_outage {
    struct drill_host *host; /* gets the downtime; NULL: there is no outage */
    struct rows_outage ends;
};

struct drill {
    struct drill_times times;
    bool force_stop;
    const char *unprobed_units; /* tracked, and without health_url; NULL: none. The verb sets it */
    struct drill_host hosts[LEASE_MEMBERS_MAX]; /* the first is the one on which the drill began */
    size_t count;
    uint64_t first_epoch, snapshot; /* snapshot 0: none */

    uint64_t now_ns, until_ns;    /* the drill gives up at until_ns; progress extends it */
    uint64_t counter, renewed_ns; /* the last write of the lease that was seen */
    uint64_t restarts;            /* as last seen in drill_facts */
    struct drill_start start;
    struct drill_move move;
    struct drill_kill kill;
    struct drill_outage outage; /* the one that has not ended */
    struct drill_outage outages[DRILL_OUTAGES_MAX];
    size_t outage_count;

    char awaited_job[TIMER_NAME_SIZE]; /* the next request waits for its end; empty: none */

    bool returning; /* no further host is tested */
    bool ended;
    bool unstopped;                  /* it has ended while the holder could not confirm its forced stop */
    char reason[DRILL_TEXT_SIZE];    /* why it is refused, or has ended early */
    char leader[LEASE_NAME_MAX + 1]; /* empty: none, or not known */
};

/* @stop_ns: of a planned stop. @limit_ns: for a start; 0: as long as the configuration allows. */
struct drill_times drill_times(const struct config *config, uint64_t stop_ns, uint64_t limit_ns);

/* Returns CLI_OK, or the exit code of a refusal, with its text in @ret->reason. */
int drill_plan(const struct drill_times *times, bool force_stop, const struct drill_view *view,
               const struct sync_summary *files, struct drill *ret);
bool drill_same_plan(const struct drill *a, const struct drill *b);

/* Of a plan: the switchovers, the forced stops, and the outage if all starts but the last fail slowly. */
size_t drill_moves(const struct drill *drill);
size_t drill_kills(const struct drill *drill);
uint64_t drill_worst_outage_ns(const struct drill *drill);

/*
 * @view NULL: the read has failed. True: file a request now. That is a forced stop on @drill->kill.host, or
 * else a switchover to @drill->move.to.
 */
bool drill_step(struct drill *drill, const struct drill_view *view, uint64_t now_ns);

/*
 * Both end the drill early. drill_interrupt() first moves the controller back to the first host.
 * drill_abandon() leaves it where it is.
 */
void drill_interrupt(struct drill *drill, const char *reason);
void drill_abandon(struct drill *drill, const char *reason);

size_t drill_count(const struct drill *drill, enum drill_result result);
bool drill_returned(const struct drill *drill);
bool drill_passed(const struct drill *drill);
