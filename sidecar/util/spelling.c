#include "util/spelling.h"

#include <limits.h>
#include <stdint.h>
#include <string.h>

size_t spelling_distance(const char *a, const char *b)
{
    size_t row[NAME_MAX + 1], length = strlen(b);

    if (length > NAME_MAX)
        return SIZE_MAX;
    for (size_t j = 0; j <= length; j++)
        row[j] = j;
    for (size_t i = 1; i <= strlen(a); i++) {
        size_t diagonal = row[0];

        row[0] = i;
        for (size_t j = 1; j <= length; j++) {
            size_t substitution = diagonal + (a[i - 1] != b[j - 1]);

            diagonal = row[j];
            row[j] = row[j] < row[j - 1] ? row[j] + 1 : row[j - 1] + 1;
            if (substitution < row[j])
                row[j] = substitution;
        }
    }
    return row[length];
}
