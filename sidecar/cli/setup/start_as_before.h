#pragma once
/*
 * disable --start-as-before: the way back after a failed enable. It retires the lease (R16), and then runs
 * the start script outside it, with what the old daemon had inherited (R32).
 */
#include "cli/service.h"
#include "cli/session.h"

/* These return CLI_OK, or an exit code after a line on stderr. The first one changes nothing. */
int start_as_before_verify(struct session *session, const struct service *service);
int start_as_before_retire(struct session *session);

/* A step of a plan, after the sidecar's end. */
int start_as_before_run(void *config);
