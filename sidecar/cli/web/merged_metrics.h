#pragma once
/* Joins the metrics of several leases in an object. The format wants each family in one piece. Pure. */
#include <jansson.h>

#include "util/strbuf.h"

/* Each family in @text must begin with its lines HELP and TYPE. */
void merged_metrics_add(json_t *merged, const char *text);
void merged_metrics_write(json_t *merged, struct strbuf *out);
