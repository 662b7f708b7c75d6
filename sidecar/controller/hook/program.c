#include "controller/hook/program.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/executable.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/unreadable.h"
#include "util/utf8.h"

#define HEAD_SIZE (PROGRAM_LINE_SIZE - 1)

/* Only a text file is refused for a missing "#!" line. A binary file may have a handler (binfmt_misc). */
static bool is_text(const char *head, size_t length)
{
    for (size_t i = 0; i < length; i++)
        if ((unsigned char)head[i] < ' ' && !strchr("\t\n\r\f", head[i]))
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
                 path, SHELL_PATH(path));
        return 1;
    }
    if (cr) {
        snprintf(reason, size,
                 "%s has Windows line endings, so it cannot be started: sed -i 's/\\r$//' %s fixes it", path,
                 SHELL_PATH(path));
        return 1;
    }
    interpreter[strcspn(interpreter, " \t")] = '\0';
    if (access(interpreter, X_OK) == 0)
        return 0;
    snprintf(reason, size, "%s cannot be started: its first line names \"%s\": %s", path, interpreter,
             interpreter[0] ? strerror(errno) : "no program");
    return 1;
}

static ssize_t read_head(const char *path, char ret[HEAD_SIZE + 1])
{
    _cleanup_(closep) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    ssize_t length = fd < 0 ? -1 : read(fd, ret, HEAD_SIZE);

    ret[length < 0 ? 0 : length] = '\0';
    return length;
}

int program_check(const char *path, char *reason, unsigned size)
{
    char head[HEAD_SIZE + 1];
    ssize_t length = read_head(path, head);

    if (length < 0) /* an unreadable file may still be executable */
        return 0;
    if (starts_with(head, "#!")) {
        head[strcspn(head, "\n")] = '\0';
        return check_interpreter(path, head + 2, reason, size);
    }
    const char *error =
        length == 0                   ? "is empty"
        : utf8_skip_bom(head) != head ? "begins with a byte-order mark: save it without one"
        : starts_with(head, "\xff\xfe#") || starts_with(head, "\xfe\xff") ? "is UTF-16: save it as UTF-8"
        : is_text(head, (size_t)length) ? "does not begin with the program that runs it, like #!/bin/sh"
                                        : NULL;

    if (error)
        snprintf(reason, size, "%s cannot be started: it %s", path, error);
    return error != NULL;
}

bool program_read_first_line(const char *path, char ret[PROGRAM_LINE_SIZE])
{
    if (read_head(path, ret) < 0 && errno != EISDIR)
        unreadable_note(path, errno);
    if (!starts_with(ret, "#!"))
        return false;
    ret[strcspn(ret, "\n")] = '\0';
    return true;
}

int program_check_interpreter(const char *path, char *reason, unsigned size)
{
    char head[HEAD_SIZE + 1], env[HEAD_SIZE], program[HEAD_SIZE];

    if (!program_read_first_line(path, head))
        return 0;
    if (program_check(path, reason, size) != 0)
        return 1;
    if (sscanf(head, "#! %255s %255s", env, program) != 2 || strcmp(basename(env), "env") != 0 ||
        program[0] == '-' || !executable_find_problem(program))
        return 0;
    snprintf(reason, size,
             "%s cannot be started: its first line names \"%s\", which is not in " EXECUTABLE_PATH, path,
             program);
    return 1;
}

bool program_would_fail(const char *what, const char *path, bool first, struct problem *ret)
{
    char reason[PROBLEM_TEXT_SIZE];
    const char *fault = NULL;
    struct stat st;

    if (lstat(path, &st) < 0 || (S_ISLNK(st.st_mode) && !first))
        return false;
    if (!S_ISREG(st.st_mode))
        fault = executable_find_problem(path);
    if (!fault && access(path, X_OK) < 0 && errno == EACCES) /* also on a mount with noexec */
        fault = "is not executable";
    if (fault)
        return problem_set(ret, "%s %s %s\nrestore %s, and make it executable", what, path, fault, path);
    return program_check(path, reason, sizeof reason) != 0 &&
           problem_set(ret, "%s %s\ncorrect that file", what, reason);
}

int program_check_line_ends(const char *path, char *reason, unsigned size)
{
    _cleanup_(fclosep) FILE *f = fopen(path, "re");
    _cleanup_(freep) char *line = NULL;
    char first[HEAD_SIZE];
    size_t capacity = 0;
    unsigned crlf_line = 0;
    bool shell = f && fgets(first, sizeof first, f) && starts_with(first, "#!") &&
                 (strstr(first, "sh\n") || strstr(first, "sh "));

    for (unsigned number = 2; shell && !crlf_line && getline(&line, &capacity, f) > 0; number++)
        if (line[strspn(line, " \t")] != '#' && strstr(line, "\r\n"))
            crlf_line = number;
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the analyzer does not know the cleanup attribute */
    if (crlf_line)
        snprintf(reason, size,
                 "line %u of %s has the line end of Windows, which the shell takes as a part of the last "
                 "word: sed -i 's/\\r$//' %s fixes it",
                 crlf_line, path, SHELL_PATH(path));
    return crlf_line != 0;
}
