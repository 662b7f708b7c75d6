#pragma once
/* Prints a view as the text that Prometheus reads. Pure. */
#include "report/view.h"
#include "util/strbuf.h"

void metrics_render(const struct view *view, const struct view_now *now, struct strbuf *out);
