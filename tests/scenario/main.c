/*
 * scenario [--rewrite] [--edges] [--coverage OUTPUT] FILE…: plays each file and compares the output with the
 * expected output.
 *
 * A file mixes script and expected output. Output lines begin with two spaces, and '#' begins a comment.
 * --rewrite replaces the expected output, for review as a diff. --edges fails if no file takes some legal
 * role change. --coverage writes all role changes, for tests/runner/check-role-coverage.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "verb.h"

[[noreturn]] void lease_assert_failed(const char *expression, const char *file, int line)
{
    fprintf(stderr, "%s:%d: the core's own invariant does not hold: %s\n", file, line, expression);
    abort();
}

static char *read_file(const char *path)
{
    FILE *f = fopen(path, "re");
    char *text = NULL;
    size_t size = 0;

    if (!f || getdelim(&text, &size, '\0', f) < 0) {
        fprintf(stderr, "%s: %s\n", path, f ? "is empty" : strerror(errno));
        exit(2);
    }
    fclose(f);
    return text;
}

/* Prints the first line that differs. */
static void print_difference(const char *path, const char *expected, const char *actual)
{
    unsigned line = 1;
    size_t begin = 0, i = 0;

    for (; expected[i] && expected[i] == actual[i]; i++)
        if (expected[i] == '\n') {
            line++;
            begin = i + 1;
        }
    fprintf(stderr, "%s:%u: the outcome differs\n  expected: %.*s\n  came:     %.*s\n", path, line,
            (int)strcspn(expected + begin, "\n"), expected + begin, (int)strcspn(actual + begin, "\n"),
            actual + begin);
    fprintf(stderr, "  if that is right: %s --rewrite %s, and review the diff\n", program_invocation_name,
            path);
}

/*
 * Returns the script with its current output. Ends the program if a line cannot be played. Then either the
 * script is wrong, or the core diverged earlier; that difference is printed.
 */
static char *play_file(const char *path, const char *expected, char *script)
{
    static struct play play;
    char *text = NULL;
    const char *error = NULL;
    size_t size = 0;
    unsigned number = 0;
    FILE *out = open_memstream(&text, &size);

    play_init(&play, out);
    for (char *line = script, *next; line && *line; line = next) {
        next = strchr(line, '\n');
        if (next)
            *next++ = '\0';
        number++;
        if (strncmp(line, "  ", 2) == 0)
            continue; /* the output of an earlier run */
        fprintf(out, "%s\n", line);
        if (line[0] == '#' || line[0] == '\0')
            continue;
        if (verb_play_line(&play, line, &error) < 0) {
            fclose(out);
            if (strncmp(expected, text, strlen(text) - strlen(line) - 1) != 0)
                print_difference(path, expected, text);
            fprintf(stderr, "%s:%u: %s: %s\n", path, number, line, error);
            exit(2);
        }
    }
    fclose(out);
    return text;
}

static bool check_file(const char *path, bool rewrite)
{
    char *expected = read_file(path), *script = strdup(expected), *actual = play_file(path, expected, script);
    bool same = strcmp(expected, actual) == 0;

    if (!same && rewrite) {
        FILE *f = fopen(path, "we");

        if (!f || fputs(actual, f) < 0 || fclose(f) != 0) {
            fprintf(stderr, "%s: %s\n", path, strerror(errno));
            exit(2);
        }
        printf("rewritten: %s\n", path);
        same = true;
    } else if (!same) {
        print_difference(path, expected, actual);
    } else {
        printf("ok   scenario %s\n", basename(path));
    }
    free(expected);
    free(script);
    free(actual);
    return same;
}

static bool check_edges(void)
{
    bool all = true;

    for (unsigned from = 0; from < LEASE_ROLES; from++)
        for (unsigned to = 0; to < LEASE_ROLES; to++)
            if (lease_role_change_legal(from, to) && play_coverage.edges[from][to] == 0) {
                fprintf(stderr, "no scenario takes the legal edge %s -> %s\n", lease_role_name(from),
                        lease_role_name(to));
                all = false;
            }
    return all;
}

int main(int argc, char *argv[])
{
    const char *coverage = NULL;
    bool rewrite = false, edges = false;
    unsigned passed = 0, failed = 0;

    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--rewrite") == 0)
            rewrite = true;
        else if (strcmp(argv[i], "--edges") == 0)
            edges = true;
        else if (strcmp(argv[i], "--coverage") == 0 && i + 1 < argc)
            coverage = argv[++i];
        else if (check_file(argv[i], rewrite))
            passed++;
        else
            failed++;
    }
    if (coverage)
        role_coverage_write(&play_coverage, coverage);
    if (edges && check_edges())
        passed++;
    else if (edges)
        failed++;
    printf("%u passed, %u failed\n", passed, failed);
    return passed > 0 && failed == 0 ? 0 : 1;
}
