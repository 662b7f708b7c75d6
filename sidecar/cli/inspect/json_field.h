#pragma once
/* The fields of a JSON object, which may be NULL. A missing field is "", 0 or false. Texts are not sanitised.
 */
#include <jansson.h>

static inline const char *json_field_text(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key)) ?: "";
}

static inline long long json_field_int(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static inline bool json_field_true(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}
