#pragma once
/* Tells the database client how often to rehearse, and reports failures as problems of this member (R36). */
#include "daemon/context.h"

/* Reports the results so far, and plans the next rehearsal. Call once a second, after client_tick(). */
void rehearsals_tick(struct context *ctx);
/* Reports the results if the rehearsal has ended. Call after client_dispatch(). */
void rehearsals_update(struct context *ctx);
