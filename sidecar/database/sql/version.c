#include "database/sql/version.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "database/sql/dialect.h"
#include "util/macro.h"

/*
 * The first release of each series with the fix for MDEV-35446: before it, an aborted commit could report
 * success. The series in between ended without that fix. All later series have it.
 */
static const char *const minimum_versions[] = {VERSION_MINIMUM, "10.6.21", "10.11.11",
                                               "11.4.5",        "11.7.2",  "11.8.1"};

struct version_number {
    unsigned series, patch;
};

static bool parse_version(const char *text, struct version_number *ret)
{
    unsigned major, minor;

    if (sscanf(text, "%3u.%3u.%5u", &major, &minor, &ret->patch) != 3)
        return false;
    ret->series = major * 1000 + minor;
    return true;
}

enum version_result version_check(const char *text, const char **ret_wanted)
{
    struct version_number server, minimum;

    if (strncmp(text, "5.5.5-10.", 9) == 0) /* old servers add this prefix for MySQL replicas */
        text += 6;
    if (starts_with(text, DIALECT_MYSQL_SERIES ".")) /* dialect_detect() has checked MySQL and PXC */
        return VERSION_OK;
    if (!strcasestr(text, "mariadb") || !parse_version(text, &server))
        return VERSION_FOREIGN;
    for (size_t i = 0; i < ARRAY_SIZE(minimum_versions); i++) {
        if (!parse_version(minimum_versions[i], &minimum) || minimum.series < server.series)
            continue;
        if (minimum.series == server.series && server.patch >= minimum.patch)
            break;
        if (ret_wanted)
            *ret_wanted = minimum_versions[i];
        return VERSION_TOO_OLD;
    }
    return VERSION_OK;
}

bool version_same_series(const char *a, const char *b)
{
    struct version_number first, second;

    return parse_version(a, &first) && parse_version(b, &second) && first.series == second.series;
}

bool version_is_tested(const char *text)
{
    return strcasestr(text, "mariadb") &&
           (starts_with(text, "10.5.") || starts_with(text, "10.11.") || starts_with(text, "11.8."));
}
