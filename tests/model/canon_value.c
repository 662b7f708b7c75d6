/* The canonical form of numbers and times. */
#include "canon.h"

#define GAP_MAX 3 /* larger distances all count as equal */
#define NUMBERS 128

/* ------------------------------------------------------------------ numbers */

struct numbers {
    uint64_t *at[NUMBERS];
    unsigned count;
};
static struct numbers epochs, counters, pulses;
static struct lease_nonce *nonces[NUMBERS];
static unsigned nonce_count;

static void add(struct numbers *n, uint64_t *at)
{
    n->at[n->count++] = at;
}

/* 0 stays 0; the others keep their order, and small distances. */
static void renumber(struct numbers *n)
{
    uint64_t sorted[NUMBERS], renumbered[NUMBERS];
    unsigned count = 0;

    for (unsigned i = 0; i < n->count; i++) {
        uint64_t v = *n->at[i];
        unsigned k = count;

        if (v == 0)
            continue;
        while (k > 0 && sorted[k - 1] > v)
            k--;
        if (k > 0 && sorted[k - 1] == v)
            continue;
        memmove(&sorted[k + 1], &sorted[k], (count - k) * sizeof sorted[0]);
        sorted[k] = v;
        count++;
    }
    for (unsigned k = 0; k < count; k++) {
        uint64_t gap = k == 0 ? 1 : sorted[k] - sorted[k - 1];

        renumbered[k] = (k == 0 ? 0 : renumbered[k - 1]) + (gap < GAP_MAX ? gap : GAP_MAX);
    }
    for (unsigned i = 0; i < n->count; i++)
        for (unsigned k = 0; k < count; k++)
            if (*n->at[i] == sorted[k]) {
                *n->at[i] = renumbered[k];
                break;
            }
}

static void rename_nonces(void)
{
    static const struct lease_nonce no_nonce;
    struct lease_nonce seen[NUMBERS];
    unsigned count = 0;

    for (unsigned i = 0; i < nonce_count; i++) {
        unsigned k = 0;

        if (memcmp(nonces[i], &no_nonce, sizeof no_nonce) == 0)
            continue;
        while (k < count && memcmp(&seen[k], nonces[i], sizeof seen[k]) != 0)
            k++;
        if (k == count)
            seen[count++] = *nonces[i];
        memset(nonces[i], 0, sizeof *nonces[i]);
        nonces[i]->bytes[0] = (uint8_t)(k + 1);
    }
}

/* Pulses are compared only for equality. The first value stays, because a new node begins with it. */
static void rename_pulses(void)
{
    uint64_t seen[NUMBERS] = {0, FIRST_PULSE};
    unsigned count = 2;

    for (unsigned i = 0; i < pulses.count; i++) {
        unsigned k = 0;

        while (k < count && seen[k] != *pulses.at[i])
            k++;
        if (k == count)
            seen[count++] = *pulses.at[i];
        *pulses.at[i] = k;
    }
}

void canon_rename_values(void)
{
    renumber(&epochs);
    renumber(&counters);
    rename_nonces();
    rename_pulses();
    epochs.count = counters.count = pulses.count = nonce_count = 0;
}

void canon_add_epoch(uint64_t *at)
{
    add(&epochs, at);
}

void canon_add_counter(uint64_t *at)
{
    add(&counters, at);
}

void canon_add_pulse(uint64_t *at)
{
    add(&pulses, at);
}

void canon_add_nonce(struct lease_nonce *at)
{
    nonces[nonce_count++] = at;
}

void canon_add_version(struct lease_version *v)
{
    canon_add_epoch(&v->epoch);
    canon_add_counter(&v->counter);
    canon_add_nonce(&v->nonce);
}

/* ------------------------------------------------------------------ times */

/* Rounds away the nanoseconds within a tick. They only keep events distinct (member.c). */
static uint64_t distance_us(uint64_t from, uint64_t to)
{
    return (to - from + 500) / 1000;
}

/* Normalizes a due time: all past times are equal. put_host() stores whether a wake-up is pending. */
void canon_due_time(uint64_t *at, uint64_t now)
{
    *at = *at <= now ? 0 : *at - now > FAR_NS ? FAR_NS : 1 + distance_us(now, *at);
}

/* The same where 0 is "none". */
void canon_deadline(uint64_t *at, uint64_t now)
{
    if (*at == 0)
        return;
    canon_due_time(at, now);
    ++*at;
}

/* Normalizes a start time. Ages above @max_age make no difference. */
void canon_age(uint64_t *at, uint64_t now, uint64_t max_age)
{
    if (*at == 0)
        return;
    uint64_t past = now > *at ? now - *at : 0;

    *at = 1 + (past < max_age ? distance_us(0, past) : max_age);
}
