#pragma once
/*
 * The page: the memory that the sidecar and its guardian share (a memfd). Below, K is kill_budget, M is
 * margin, and the fast clock is that of util/clocks.h.
 *
 * All decisions depend on one atomic word. Both sides change it only by compare-and-exchange, and the loser
 * obeys. So the sidecar never believes that it extended a lease while the guardian stops the controller. With
 * a single word, the order of reads cannot be wrong.
 *
 *   disarmed   nothing of ours runs
 *   armed      the epoch may act until deadline-(K+M), on the sidecar's fast clock
 *   fencing    the guardian stops the controller until its check confirms it; nothing may start
 *   stopped    confirmed; the sidecar disarms
 *
 * The word also counts generations. The sidecar begins one whenever it arms or orders a fence. The guardian
 * can set "stopped" only if the word is unchanged since its fence began. So "stopped" never applies to a
 * later generation: for that one the guardian checks again.
 *
 * The deadline is on the sidecar's fast clock. An anchor maps kernel clock readings to a fast time. The
 * sidecar writes a new anchor at every arm and extend, and the guardian counts on from it with its own
 * samples. So their clocks differ only by the sampling noise since the last renewal. The sidecar writes two
 * anchors alternately, so one is complete even if the sidecar dies during a write.
 *
 * Thread: any; processes: the sidecar and one guardian. The HTTP process only reads. No function blocks.
 */
#include <stdatomic.h>
#include <stdint.h>
#include <sys/types.h>

#include "controller/guardian/feed.h"
#include "controller/hook/scripts.h"
#include "util/clocks.h"

#define PAGE_TEXT_MAX 64
#define PAGE_PATH_MAX 512
/* In a repeated fence, the fence hook and the check hook each get up to this many times their budget. */
#define PAGE_BUDGET_FACTOR_MAX 4

/* In state_dir: "EPOCH TIME_MS LATE_NS" of a late fence that no sidecar has reported (R5.14). */
#define PAGE_LATE_FILE "late-fence"

#define PAGE_SUPERVISORS_MAX 32 /* parts of a promote: HOOK_PARTS_MAX */

enum page_result {
    PAGE_OK = 0,
    PAGE_FENCING,  /* the guardian has begun a fence, so the request is refused */
    PAGE_DISARMED, /* there is nothing to extend */
};

enum page_watchdog { PAGE_WATCHDOG_OFF, PAGE_WATCHDOG_AUTOMATIC, PAGE_WATCHDOG_REQUIRED };

enum page_state { PAGE_STATE_DISARMED, PAGE_STATE_ARMED, PAGE_STATE_FENCING, PAGE_STATE_STOPPED };

/* Written by the sidecar before the first guardian starts, constant afterwards. */
struct page_config {
    uint64_t kill_budget_ns, margin_ns, check_budget_ns;
    char lease[PAGE_TEXT_MAX], member[PAGE_TEXT_MAX];
    char fence_hook[PAGE_PATH_MAX], check_hook[PAGE_PATH_MAX], launcher[PAGE_PATH_MAX];
    char libexec_dir[PAGE_PATH_MAX];
    char cgroup_base[PAGE_PATH_MAX * 2]; /* empty: no cgroups here */
    char promote_cgroup[PAGE_PATH_MAX * 2];
    char guardian_cgroup[PAGE_PATH_MAX * 2];
    char run_dir[PAGE_PATH_MAX], state_dir[PAGE_PATH_MAX];
    char unit[PAGE_PATH_MAX * 8]; /* a list; empty: the controller is no systemd unit */
    struct hook_scripts scripts;
    enum page_watchdog watchdog;
    char watchdog_device[PAGE_PATH_MAX];
    struct feed_lease watchdog_lease;
};

struct page_anchor {
    _Atomic uint64_t fast_ns, boot_ns, raw_ns;
};

struct page_hook {
    unsigned outcome;  /* enum hook_outcome */
    int code;          /* the highest exit code of its parts */
    bool script_error; /* `line` is an interpreter's error message */
    char line[160];    /* that message, or else the hook's last line */
    uint64_t took_ns;
};

/* One attempt to fence. */
struct page_fence {
    struct page_hook fence, check;
    uint64_t ended_ns; /* before the extra hooks; CLOCK_BOOTTIME */
    bool confirmed;
};

struct page {
    uint32_t magic;
    struct page_config config;
    _Atomic uint64_t word;
    _Atomic uint64_t epoch;      /* last armed or ordered; changed by the sidecar only */
    _Atomic uint64_t anchor_seq; /* anchors[anchor_seq % 2] is complete; 0: there is none yet */
    struct page_anchor anchors[2];
    /* pidref of the supervisor above each part of the last promote, in their order; 0: none */
    _Atomic uint64_t supervisors[PAGE_SUPERVISORS_MAX];
    /* Counts fence attempts, and so shows that a fencing guardian is alive. Only the guardian writes it. */
    _Atomic uint64_t fence_attempts;
    /*
     * Used only to report a fence that ends after the lease (R5.14). Both are on CLOCK_BOOTTIME. lease_end_ns
     * is the deadline of the lease, including renewals during a fence; 0: no controller runs.
     * found_stopped_ns is when a fence first found the controller stopped; 0: not yet.
     */
    _Atomic uint64_t lease_end_ns, found_stopped_ns;
    /* enum device_state, and the generation that it is for; changed by the guardian only */
    _Atomic uint64_t watchdog;
    /* enum device_driver and the device's shortest time-out, for advice; changed by the guardian only */
    _Atomic uint32_t watchdog_driver, watchdog_min_timeout_s;
    /* The guardian cannot make the sign of a daemon-reload (R37.8); changed by the guardian only. */
    atomic_bool misses_reloads;
    /* The sidecar has confirmed that nothing of an earlier start runs. */
    atomic_bool stop_confirmed;
    /*
     * The option extra_hooks. A reload can change it while the guardian reads it. So the sidecar writes the
     * unused copy, and then sets the index to that copy.
     */
    char extra_hooks[2][PAGE_PATH_MAX];
    _Atomic uint32_t extra_hooks_index;
    /* R23, on CLOCK_BOOTTIME: when the guardian must end a pause (0: there is none), and when it last did. */
    _Atomic uint64_t thaw_due_ns, thawed_ns;
    /* R33: the first attempt of the last fence. The guardian writes it, and then increments `fences`. */
    struct page_fence last_fence;
    _Atomic uint64_t fences;
};

int page_create(const struct page_config *config, struct page **ret_page, int *ret_fd);
int page_map(int fd, struct page **ret_page); /* -EBADMSG: not such a page */
int page_map_read_only(int fd, const struct page **ret_page);
struct page *page_unmap(struct page *page);

/* Only the sidecar calls these. */
int page_arm(struct page *page, uint64_t epoch, uint64_t deadline_ns, const struct clocks *now);
int page_extend(struct page *page, uint64_t deadline_ns, const struct clocks *now);
void page_order_fence(struct page *page, uint64_t epoch);
int page_disarm(struct page *page); /* PAGE_FENCING: wait for the guardian's "stopped" */
bool page_is_fencing(const struct page *page);
bool page_is_stopped(const struct page *page, uint64_t *ret_epoch);
void page_set_extra_hooks(struct page *page, const char *path);
void page_clear_supervisors(struct page *page); /* call when no process is left, before the next promote */

/* For how long the controller may have run after the end of its lease, until now. */
uint64_t page_late_ns(const struct page *page);

/* A reader's own clock, counted on from the newest anchor it has seen. Zero-initialise it. */
struct page_clock {
    struct clocks clocks;
    uint64_t anchor_seq;
};

struct page_view {
    enum page_state state;
    uint64_t word;           /* for page_begin_fence() and page_set_stopped() */
    uint64_t until_fence_ns; /* armed: until the fence is due, 0: now; else UINT64_MAX */
    uint64_t left_ns;        /* armed or fencing: until the deadline; 0: it is past, or there is none */
};

/* Guardian and launcher: what is due now? */
struct page_view page_read(const struct page *page, struct page_clock *clock);

/*
 * Guardian. Both functions change the page only if it is unchanged since @view, and then update @view. False:
 * the page has changed, read it again.
 */
bool page_begin_fence(struct page *page, struct page_view *view);
bool page_set_stopped(struct page *page, struct page_view *view);

/* Guardian: publishes the watchdog's state (device.h) for the generation of @view. */
void page_set_watchdog(struct page *page, const struct page_view *view, unsigned state);
/* Any process: the watchdog's state. @ret_current is false if it is from an earlier generation. */
unsigned page_get_watchdog(const struct page *page, bool *ret_current);

/*
 * Launcher: registers the caller's @supervisor, then reads the page. True: this epoch may start a controller
 * now.
 */
bool page_request_start(struct page *page, pid_t supervisor, uint64_t epoch);
