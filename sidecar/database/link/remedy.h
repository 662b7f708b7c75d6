#pragma once
/*
 * The first thing that an operator should do when a server rejects a sidecar. The commands and the log all
 * use these texts.
 */

/* NULL: nothing is known about this error. */
const char *remedy_for(unsigned error);

/* Like remedy_for(), for a connection that could not be opened. A write stall is not the cause then. */
const char *remedy_for_connect(unsigned error);

/* Like remedy_for(), but only for faults of the server itself, such as a full tmpdir. */
const char *remedy_for_server_fault(unsigned error);

/* For a failed connect that has no remedy of its own, such as error 2002. */
#define REMEDY_UNREACHABLE "check that mariadbd runs there, and that the member can reach its port or socket"
#define REMEDY_NO_QUORUM                                                                                     \
    "bring the other nodes back, or repair the network. Bootstrap only if you have made sure that all "      \
    "other nodes are off, and not just unreachable: otherwise two controllers run"
#define REMEDY_RELEASE                                                                                       \
    "make sure that the controller is stopped on every host, then: {release --i-stopped-it} --reason TEXT"
