#pragma once
/* Tells the client how often to rehearse a takeover, and makes conditions of the results (R36). */

struct sidecar;

void rehearsals_tick(struct sidecar *sidecar);   /* once a second, after the client's tick */
void rehearsals_update(struct sidecar *sidecar); /* after the client's answers */
