#pragma once
/* A notice for external receivers: a role change, an alarm, or an announcement (R43). Plain data. */
#include <stdint.h>

#define NOTICE_WORD_MAX 63
#define NOTICE_TEXT_MAX 255

struct notice {
    uint64_t number;                /* 1, 2, ... per receiver and run of the sidecar; assigned without gaps */
    uint64_t at_ms;                 /* wall clock, for display */
    uint64_t epoch;                 /* the highest known here */
    char what[NOTICE_WORD_MAX + 1]; /* "role", or the alarm's word: "rogue", "regression" ... */
    char from[NOTICE_WORD_MAX + 1]; /* the old role in a role change; else the current role */
    char role[NOTICE_WORD_MAX + 1];
    char reason[NOTICE_TEXT_MAX + 1];
    char text[3 * NOTICE_TEXT_MAX]; /* one sentence for people, which begins with the name of the lease */
    bool alarm;
    struct {
        bool is_given, has_downtime;
        char from[NOTICE_WORD_MAX + 1]; /* empty: there was no leader before */
        uint64_t downtime_ms;
    } change; /* of leader, to the member that sends this */
};
