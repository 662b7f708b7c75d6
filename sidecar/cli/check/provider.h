#pragma once
/* Parses values and times in Galera's wsrep_provider_options. Pure. */
#include <stddef.h>
#include <stdint.h>

/* The value of @key in "a.b = 1; c.d = PT5S; ..."; false: it is not there, or does not fit. */
bool provider_get_value(const char *options, const char *key, char *buf, size_t size);

/* Does @value mean @wanted? Galera treats true, yes, on and 1 as equal, and likewise their opposites. */
bool provider_value_equals(const char *value, const char *wanted);

/* Parses Galera's ISO 8601 durations (PT5S, PT0.25S, PT1M30S, P1D) or seconds (2.5). false: invalid. */
bool provider_parse_duration(const char *text, uint64_t *ret_ns);

/* The value of @key, as a duration. */
bool provider_get_duration_ns(const char *options, const char *key, uint64_t *ret_ns);

/* "PT0.5S" */
void provider_format_duration(uint64_t ns, char *buf, size_t size);
