#include "hook/program.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BEGIN_MAX 256 /* what the kernel looks at */

/* Another kind of program may have a handler of its own (binfmt_misc), so only text is judged. */
static bool is_text(const char *begin, size_t length)
{
    for (size_t i = 0; i < length; i++)
        if ((unsigned char)begin[i] < ' ' && !strchr("\t\n\r\f", begin[i]))
            return false;
    return true;
}

/* @line: the rest of the line after "#!". */
static int check_interpreter(const char *path, char *line, char *reason, unsigned size)
{
    char *interpreter = line + strspn(line, " \t");
    const char *cr = strchr(line, '\r');

    if (cr && cr[1]) {
        snprintf(reason, size,
                 "%s has CR as its line ends, so it cannot be started: sed -i 's/\\r/\\n/g' %s fixes it",
                 path, path);
        return 1;
    }
    if (cr) {
        snprintf(reason, size,
                 "%s has Windows line endings, so it cannot be started: sed -i 's/\\r$//' %s fixes it", path,
                 path);
        return 1;
    }
    interpreter[strcspn(interpreter, " \t")] = '\0';
    if (access(interpreter, X_OK) == 0)
        return 0;
    snprintf(reason, size, "%s cannot be started: its first line names \"%s\": %s", path, interpreter,
             interpreter[0] ? strerror(errno) : "no program");
    return 1;
}

int program_check(const char *path, char *reason, unsigned size)
{
    char begin[BEGIN_MAX + 1];
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    ssize_t length = fd < 0 ? -1 : read(fd, begin, BEGIN_MAX);

    if (fd >= 0)
        close(fd);
    if (length < 0) /* an unreadable file may still be executable */
        return 0;
    begin[length] = '\0';
    if (strncmp(begin, "#!", 2) == 0) {
        begin[strcspn(begin, "\n")] = '\0';
        return check_interpreter(path, begin + 2, reason, size);
    }
    const char *error =
        length == 0                              ? "is empty"
        : strncmp(begin, "\xef\xbb\xbf", 3) == 0 ? "begins with a byte-order mark: save it without one"
        : strncmp(begin, "\xff\xfe#", 3) == 0 || strncmp(begin, "\xfe\xff", 2) == 0
            ? "is UTF-16: save it as UTF-8"
        : is_text(begin, (size_t)length) ? "does not begin with the program that runs it, like #!/bin/sh"
                                         : NULL;

    if (error)
        snprintf(reason, size, "%s cannot be started: it %s", path, error);
    return error != NULL;
}

int program_check_line_ends(const char *path, char *reason, unsigned size)
{
    FILE *f = fopen(path, "re");
    char first[BEGIN_MAX], *line = NULL;
    size_t capacity = 0;
    unsigned found = 0;

    if (!f)
        return 0;
    bool shell = fgets(first, sizeof first, f) && strncmp(first, "#!", 2) == 0 &&
                 (strstr(first, "sh\n") || strstr(first, "sh "));

    for (unsigned number = 2; shell && !found && getline(&line, &capacity, f) > 0; number++)
        if (line[strspn(line, " \t")] != '#' && strstr(line, "\r\n"))
            found = number;
    free(line);
    fclose(f);
    if (found)
        snprintf(reason, size,
                 "line %u of %s has the line end of Windows, which the shell takes as a part of the last "
                 "word: sed -i 's/\\r$//' %s fixes it",
                 found, path, path);
    return found != 0;
}
