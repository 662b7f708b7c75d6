#pragma once
/*
 * The request to adopt a running controller (R14). `enable` writes it as a file in run_dir, and the next
 * sidecar reads it. It holds the boot id and CLOCK_BOOTTIME in nanoseconds, and then the flags unless they
 * are 0. A request is used only once, in the same boot, and within three minutes.
 */

enum adoption_flags {
    ADOPTION_GRACEFUL = 1 << 0, /* after a refusal before the claim, the stop gets stop_timeout (R14.7) */
    ADOPTION_RESTART = 1 << 1,  /* after the claim, the controller is restarted and not kept (R14.8) */
};

/* 0 or a negative errno. */
int adoption_write_request(const char *run_dir, unsigned flags);

/* Removes the request. True if there was a valid one. */
bool adoption_take_request(const char *run_dir, unsigned *ret_flags);
