#pragma once
/* The text that Prometheus reads. Pure. */
#include "util/strbuf.h"

struct view_now;
struct handler_site;
struct view;

void metrics_render(const struct handler_site *site, const struct view *view, const struct view_now *now,
                    struct strbuf *out);
