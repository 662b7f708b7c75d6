#pragma once
/*
 * Prepares the text of a configuration for libconfig. Expands includes, removes byte-order marks and
 * comments, and converts line ends. Remembers the source of each line.
 *
 * An @include is searched for next to the including file first, then in the working directory.
 */
#include <stddef.h>

#define CONFIG_FILE_SIZE_MAX     (1u << 20)
#define CONFIG_INCLUDE_DEPTH_MAX 10 /* maximum nesting of includes */

/*
 * We insert this byte between two strings of a list that lack a comma. libconfig joins such strings silently,
 * and the byte lets lists.c report that.
 */
#define CONFIG_JOIN_BYTE '\x1f'

struct config_reader;

struct config_text {
    char *text;
    size_t length, capacity;
    struct config_line {
        const char *file;
        int line;
    } * lines; /* index 0 is line 1 */
    size_t line_count, line_capacity;
    char **files;
    size_t file_count;
};

/* Returns 0, or 1 after reporting an error. Free @ret in both cases. */
int config_text_read(struct config_reader *r, const char *path, struct config_text *ret);
void config_text_deinit(struct config_text *text);

/* The source of line @line; { NULL, 0 }: none. */
struct config_line config_text_locate_line(const struct config_text *text, int line);
