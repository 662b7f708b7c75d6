#pragma once
/* Adds tls_proof_for to an existing configuration, once init has created the proof account. */
#include "cli/setup/enable_options.h"

/*
 * Tries that login on the nodes of other hosts. If it works, changes the configuration, so far only in
 * memory. Otherwise nothing happens, and `check` names the step.
 */
void enable_proof_add_option(struct enable_config *edit, bool sidecar_runs);
