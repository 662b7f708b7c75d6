#pragma once
/* The text that Prometheus reads. Pure. */
#include "http/text.h"

struct handler_now;
struct handler_site;
struct view;

void metrics_render(const struct handler_site *site, const struct view *view, const struct handler_now *now,
                    struct text *out);
