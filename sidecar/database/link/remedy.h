#pragma once
/*
 * The first thing that an operator should do when a server rejects a sidecar. The commands and the log all
 * use these texts.
 */
#include "database/link/answer.h"

/* For a failed login or statement. NULL: the cause is unknown. Then show the server's words, and no remedy.
 */
const char *remedy_at(enum answer_stage stage, unsigned error);

/* The same for an error that means the same at each stage. Silence does not. */
const char *remedy_for(unsigned error);

/* Like remedy_for(), but only for faults of the server itself, such as a full tmpdir. */
const char *remedy_for_server_fault(unsigned error);

#define REMEDY_OTHER_NODE                                                                                    \
    "If the controller uses another node, name it in controller_endpoint. If it needs no particular node, "  \
    "or this one was removed, set controller_endpoint = \"any\". Then reload the sidecar"
#define REMEDY_NO_QUORUM                                                                                     \
    "bring the other nodes back, or repair the network. Bootstrap only if you have made sure that all "      \
    "other nodes are off, and not just unreachable: otherwise two controllers run"
#define REMEDY_RELEASE                                                                                       \
    "make sure that the controller is stopped on every host, then: {release --i-stopped-it} --reason TEXT"
