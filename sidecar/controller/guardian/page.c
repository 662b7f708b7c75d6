#include "controller/guardian/page.h"

#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "controller/proc/pidref.h"
#include "util/cleanup.h"
#include "util/macro.h"

#define MAGIC        UINT32_C(0x676c703a)
#define ANCHOR_TRIES 8

/* The word: deadline in us (rounded down; 0: none), 8 bits of generation, stopped, fencing. */
#define FENCING_BIT     UINT64_C(1)
#define STOPPED_BIT     UINT64_C(2)
#define GENERATION_ONE  UINT64_C(4)
#define GENERATION_MASK UINT64_C(0x3fc)
#define DEADLINE_SHIFT  10
#define DEADLINE_MASK   (~UINT64_C(0) << DEADLINE_SHIFT)

static int map(int fd, int protection, struct page **ret_page)
{
    struct stat st;

    if (fstat(fd, &st) < 0)
        return -errno;
    if (st.st_size != (off_t)sizeof(struct page))
        return -EBADMSG;
    struct page *page = mmap(NULL, sizeof *page, protection, MAP_SHARED, fd, 0);

    if (page == MAP_FAILED)
        return -errno;
    if (page->magic != MAGIC) {
        munmap(page, sizeof *page);
        return -EBADMSG;
    }
    *ret_page = page;
    return 0;
}

int page_map(int fd, struct page **ret_page)
{
    return map(fd, PROT_READ | PROT_WRITE, ret_page);
}

int page_map_read_only(int fd, const struct page **ret_page)
{
    return map(fd, PROT_READ, (struct page **)ret_page);
}

int page_create(const struct page_config *config, struct page **ret_page, int *ret_fd)
{
    _cleanup_(closep) int fd = memfd_create("galera-lease-page", MFD_CLOEXEC);

    if (fd < 0 || ftruncate(fd, sizeof(struct page)) < 0)
        return -errno;
    struct page *page = mmap(NULL, sizeof *page, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

    if (page == MAP_FAILED)
        return -errno;
    page->magic = MAGIC;
    page->config = *config;
    *ret_page = page;
    *ret_fd = steal_fd(&fd);
    return 0;
}

struct page *page_unmap(struct page *page)
{
    if (page)
        munmap(page, sizeof *page);
    return NULL;
}

static uint64_t deadline_bits(uint64_t deadline_ns)
{
    return max_u64(deadline_ns / 1000, 1) << DEADLINE_SHIFT;
}

static uint64_t next_generation(uint64_t word)
{
    return (word + GENERATION_ONE) & GENERATION_MASK;
}

/* Only the sidecar writes. It fills the inactive anchor, then makes that anchor active. */
static void write_anchor(struct page *page, const struct clocks *now)
{
    uint64_t seq = atomic_load(&page->anchor_seq) + 1;
    struct page_anchor *a = &page->anchors[seq % 2];

    atomic_store(&a->fast_ns, now->fast_ns);
    atomic_store(&a->boot_ns, now->boot_ns);
    atomic_store(&a->raw_ns, now->raw_ns);
    atomic_store(&page->anchor_seq, seq);
}

/* During a fence, this extends the fence to the new epoch. The caller awaits "stopped" for that epoch. */
int page_arm(struct page *page, uint64_t epoch, uint64_t deadline_ns, const struct clocks *now)
{
    uint64_t word = atomic_load(&page->word), next;

    write_anchor(page, now);
    atomic_store(&page->epoch, epoch);
    do {
        next = word & FENCING_BIT ? (word & DEADLINE_MASK) | FENCING_BIT : deadline_bits(deadline_ns);
        next |= next_generation(word);
    } while (!atomic_compare_exchange_weak(&page->word, &word, next));
    return next & FENCING_BIT ? PAGE_FENCING : PAGE_OK;
}

int page_extend(struct page *page, uint64_t deadline_ns, const struct clocks *now)
{
    uint64_t word = atomic_load(&page->word);

    /*
     * Write the anchor first, so a reader of the new deadline uses the new anchor. A new anchor with the old
     * deadline is harmless: it gives the same time more exactly.
     */
    write_anchor(page, now);
    do {
        if (word & FENCING_BIT)
            return PAGE_FENCING;
        if (!(word & DEADLINE_MASK))
            return PAGE_DISARMED;
    } while (!atomic_compare_exchange_weak(&page->word, &word,
                                           (word & GENERATION_MASK) | deadline_bits(deadline_ns)));
    return PAGE_OK;
}

void page_order_fence(struct page *page, uint64_t epoch)
{
    uint64_t word = atomic_load(&page->word);

    atomic_store(&page->epoch, epoch);
    while (!atomic_compare_exchange_weak(&page->word, &word,
                                         (word & DEADLINE_MASK) | next_generation(word) | FENCING_BIT))
        ;
}

int page_disarm(struct page *page)
{
    uint64_t word = atomic_load(&page->word);

    do {
        if ((word & FENCING_BIT) && !(word & STOPPED_BIT))
            return PAGE_FENCING;
    } while (!atomic_compare_exchange_weak(&page->word, &word, word & GENERATION_MASK));
    return PAGE_OK;
}

bool page_is_fencing(const struct page *page)
{
    return (atomic_load(&page->word) & FENCING_BIT) != 0;
}

bool page_is_stopped(const struct page *page, uint64_t *ret_epoch)
{
    if (!(atomic_load(&page->word) & STOPPED_BIT))
        return false;
    *ret_epoch = atomic_load(&page->epoch);
    return true;
}

uint64_t page_late_ns(const struct page *page)
{
    uint64_t end_ns = atomic_load(&page->lease_end_ns), stopped_ns = atomic_load(&page->found_stopped_ns);

    return end_ns == 0 ? 0 : sub_u64(stopped_ns != 0 ? stopped_ns : clocks_boot_ns(), end_ns);
}

void page_set_extra_hooks(struct page *page, const char *path)
{
    uint32_t unused = !atomic_load(&page->extra_hooks_index);

    snprintf(page->extra_hooks[unused], PAGE_PATH_MAX, "%s", path);
    atomic_store(&page->extra_hooks_index, unused);
}

void page_clear_supervisors(struct page *page)
{
    for (unsigned i = 0; i < PAGE_SUPERVISORS_MAX; i++)
        atomic_store(&page->supervisors[i], 0);
}

/* The active anchor is never overwritten. So the copy is consistent if anchor_seq has not changed. */
static void load_anchor(const struct page *page, struct page_clock *clock)
{
    for (unsigned i = 0; i < ANCHOR_TRIES; i++) {
        uint64_t seq = atomic_load(&page->anchor_seq);
        const struct page_anchor *a = &page->anchors[seq % 2];

        if (seq == clock->anchor_seq)
            return;
        struct clocks anchor = {.boot_ns = atomic_load(&a->boot_ns),
                                .raw_ns = atomic_load(&a->raw_ns),
                                .fast_ns = atomic_load(&a->fast_ns)};

        if (atomic_load(&page->anchor_seq) != seq)
            continue;
        *clock = (struct page_clock){.clocks = anchor, .anchor_seq = seq};
        return;
    }
}

static enum page_state state_of(uint64_t word)
{
    if (word & STOPPED_BIT)
        return PAGE_STATE_STOPPED;
    if (word & FENCING_BIT)
        return PAGE_STATE_FENCING;
    return word & DEADLINE_MASK ? PAGE_STATE_ARMED : PAGE_STATE_DISARMED;
}

struct page_view page_read(const struct page *page, struct page_clock *clock)
{
    struct page_view view = {.word = atomic_load(&page->word), .until_fence_ns = UINT64_MAX};
    uint64_t fence_lead_ns = page->config.kill_budget_ns + page->config.margin_ns;
    uint64_t deadline_ns = (view.word >> DEADLINE_SHIFT) * 1000;

    load_anchor(page, clock);
    clocks_sample(&clock->clocks);
    view.state = state_of(view.word);
    if (view.state != PAGE_STATE_ARMED && view.state != PAGE_STATE_FENCING)
        return view;
    /* Without an anchor the time is unknown, so assume that no time is left. */
    if (clock->anchor_seq != 0 && deadline_ns > clock->clocks.fast_ns)
        view.left_ns = deadline_ns - clock->clocks.fast_ns;
    if (view.state == PAGE_STATE_ARMED)
        view.until_fence_ns = sub_u64(view.left_ns, fence_lead_ns);
    return view;
}

static bool set_bit(struct page *page, struct page_view *view, uint64_t bit)
{
    if (!atomic_compare_exchange_strong(&page->word, &view->word, view->word | bit))
        return false;
    view->word |= bit;
    view->state = state_of(view->word);
    return true;
}

bool page_begin_fence(struct page *page, struct page_view *view)
{
    return set_bit(page, view, FENCING_BIT);
}

bool page_set_stopped(struct page *page, struct page_view *view)
{
    return set_bit(page, view, STOPPED_BIT);
}

void page_set_watchdog(struct page *page, const struct page_view *view, unsigned state)
{
    atomic_store(&page->watchdog, (view->word & GENERATION_MASK) | (uint64_t)state << DEADLINE_SHIFT);
}

unsigned page_get_watchdog(const struct page *page, bool *ret_current)
{
    uint64_t published = atomic_load(&page->watchdog);

    *ret_current =
        published != 0 && (published & GENERATION_MASK) == (atomic_load(&page->word) & GENERATION_MASK);
    return (unsigned)(published >> DEADLINE_SHIFT);
}

/* Keeps the entries of earlier parts: a fence must find their processes too. */
static bool register_supervisor(struct page *page, uint64_t supervisor)
{
    for (unsigned i = 0; i < PAGE_SUPERVISORS_MAX; i++) {
        uint64_t none = 0;

        if (atomic_compare_exchange_strong(&page->supervisors[i], &none, supervisor))
            return true;
    }
    return false;
}

bool page_request_start(struct page *page, pid_t supervisor, uint64_t epoch)
{
    struct page_clock clock = {};
    uint64_t pidref = pidref_from_pid(supervisor);

    /*
     * We register, and then read the state. The guardian sets FENCING_BIT, and then reads the supervisors. So
     * either we see the fence and do not start, or the guardian sees our supervisor and kills its tree.
     */
    bool registered = pidref != 0 && register_supervisor(page, pidref);
    struct page_view view = page_read(page, &clock);

    return registered && view.state == PAGE_STATE_ARMED && view.until_fence_ns > 0 &&
           atomic_load(&page->epoch) == epoch;
}
