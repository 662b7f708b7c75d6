#pragma once
/*
 * Prepares the text of a configuration, so that each version of libconfig reads it in the same way. Expands
 * includes, and passes on only the tokens. Remembers the source of each line.
 *
 * An @include is searched for next to the including file first, then in the working directory.
 */
#include <stddef.h>

#define CONFIG_FILE_SIZE_MAX     (1u << 20) /* with all included files */
#define CONFIG_INCLUDE_DEPTH_MAX 10         /* maximum nesting of includes */

/* Twice what all options and full lists need. libconfig's time grows with the square of the options. */
#define CONFIG_TOKENS_MAX 4000

/*
 * We insert this byte between two strings of a list that lack a comma. libconfig joins such strings silently,
 * and the byte lets lists.c report that.
 */
#define CONFIG_JOIN_BYTE '\x1f'

struct config_reader;

struct config_text {
    char *text;
    struct config_line {
        const char *file;
        int line;
        const char *text; /* where it begins in its file */
    } *lines;
    size_t line_count;
    struct config_file *files;
};

/* Fills r->text from r->path. Returns 0, or 1 after reporting an error. Free r->text in both cases. */
int config_text_read(struct config_reader *r);
void config_text_deinit(struct config_text *text);

/* The source of line @line; { NULL, 0 }: none. */
struct config_line config_text_locate_line(const struct config_text *text, int line);
