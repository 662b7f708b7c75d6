#pragma once
/*
 * The text of a configuration, with the files that it includes, as libconfig reads it best: without
 * byte-order mark, comments and other systems' line ends. Of each line it is known where it stood.
 *
 * An @include is looked for beside the file in which it stands; only where it is not, in the working folder.
 */
#include <stddef.h>

#define CONFIG_FILE_MAX  (1u << 20)
#define CONFIG_DEPTH_MAX 10 /* files that include one another */

/* Stands between two texts of a list that no comma divides. libconfig makes one of them, in silence. */
#define CONFIG_JOINT '\x1f'

struct config_reader;

struct config_text {
    char *text;
    size_t length, room;
    struct config_line {
        const char *file;
        int line;
    } * lines; /* the first is that of line 1 */
    size_t line_count, line_room;
    char **files;
    size_t file_count;
};

/* 0, or 1 when it has complained. Free it in both cases. */
int config_text_read(struct config_reader *r, const char *path, struct config_text *ret);
void config_text_free(struct config_text *text);

/* Where line @line stood; { NULL, 0 }: nowhere. */
struct config_line config_text_line(const struct config_text *text, int line);
