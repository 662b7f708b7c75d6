#pragma once
/* The reader (front.h): it sends the status and the metrics of each lease for commands to the front. */
#include "cli/site/site.h"

void reader_run(struct site *site, int front_fd);
