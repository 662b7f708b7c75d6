#pragma once
/* One step of a scripted member: gives an event to the core and prints the result. Knows no verbs. */
#include "play.h"

/* Gives the core an event at the play's time, with entropy that is counted. */
void play_feed(struct play *play, struct lease_event *event);
void play_print_commands(struct play *play, const struct lease_commands *commands);
/* Prints the summary line about the role, if it has changed. */
void play_print_summary(struct play *play);

/* Applies the pending write, without answering it. */
void play_apply(struct play *play);
/* Answers the read or write that is under way, out of the play's row. */
void play_answer(struct play *play, enum lease_result answer, bool non_primary);
/* The hook that is under way ends. */
void play_end_hook(struct play *play, enum lease_hook_result result);
/*
 * Advances the time, wakes the core when due, and answers automatically. Returns -1 if the core keeps asking
 * for wake-ups while no time passes.
 */
int play_run(struct play *play, uint64_t length_ns, uint64_t slow_ns);
