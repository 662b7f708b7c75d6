#pragma once
/* Tells the client how often to rehearse a takeover, and makes conditions of the results (R36). */

struct node;

void rehearsals_tick(struct node *node);   /* once a second, after the client's tick */
void rehearsals_update(struct node *node); /* after the client's answers */
