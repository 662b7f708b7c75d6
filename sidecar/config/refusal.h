#pragma once
/*
 * The values that the checks of a reload have refused (R28). The record is in state_dir, and has a digest for
 * each option. So a refusal still applies after a reboot, and after an edit of another option.
 */
#include "config/running.h"

/* Both are lists as in util/wordlist.h. */
struct config_refusal {
    char options[CONFIG_NAMES_SIZE]; /* empty: nothing is refused */
    /*
     * Floating IPs that belong to other leases. They are listed because a probe of the network may find them
     * free.
     */
    char reserved[FLOATING_IPS_TEXT_SIZE];
};

/* These return 0 or -errno. */
int config_refusal_save(const struct config *config, const struct config_refusal *refusal);
int config_refusal_remove(const struct config *config);

/*
 * Lists the options that still have their refused value in @config. If the record is unreadable, it lists
 * each OPTION_SETUP option that @config sets.
 */
void config_refusal_load(const struct config *config, struct config_refusal *ret);
