#pragma once
/*
 * A watcher asks one question again and again, in a thread of its own: the question may take as long as it
 * likes, and the loop hears of the answers through a descriptor. Only the newest answer counts.
 */
#include <stdbool.h>
#include <stdint.h>

#define POLLER_TEXT_MAX 1023

struct poller_answer {
    bool good;
    uint64_t tag;                   /* whatever the question puts there: what it was asked about */
    char text[POLLER_TEXT_MAX + 1]; /* why not, for people; or what there is to know */
    uint64_t took_ns;               /* filled in by the watcher */
};

/* Runs in the watcher's thread. @ret_answer is zeroed. */
typedef void (*poller_ask_fn)(void *userdata, struct poller_answer *ret_answer);

struct poller;

/* Asks at once and then every @interval_ns, counted from the end of the last answer. */
int poller_new(poller_ask_fn ask, void *userdata, uint64_t interval_ns, struct poller **ret);

/* Readable when there is an answer. */
int poller_fd(const struct poller *poller);

/* The newest answer that was not taken yet; false: none. Never waits. */
bool poller_take(struct poller *poller, struct poller_answer *ret_answer);

/* True: all is over and freed. False: its thread still hangs in a question; it is left to the process's end.
 */
bool poller_end(struct poller *poller, uint64_t patience_ns);
