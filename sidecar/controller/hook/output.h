#pragma once
/* A hook's output, line by line. It is limited in size, and has no control characters. */

#define HOOK_LINE_MAX   512
#define HOOK_LINES_MAX  200 /* per hook; more is dropped, with a notice */
#define HOOK_TAIL_LINES 30  /* of the dropped lines, the last ones are kept */

typedef void (*hook_line_fn)(void *userdata, const char *line); /* sanitised */

struct hook_output {
    hook_line_fn line_fn; /* NULL: discard the output */
    void *userdata;
    unsigned lines;
    unsigned length;
    char line[HOOK_LINE_MAX];
    char (*tail)[HOOK_LINE_MAX]; /* a ring; NULL: no line is kept */
    unsigned long tail_count;    /* of all lines that went into it */
};

/*
 * Forwards what can be read from @fd without waiting, and closes @fd at EOF. Each call reads a limited
 * amount, so endless output cannot block the loop.
 */
void hook_output_read(struct hook_output *output, int *fd);

/* The same for all that the pipe has now. */
void hook_output_drain(struct hook_output *output, int *fd);

/* Forwards the kept lines, and frees them. */
void hook_output_forward_tail(struct hook_output *output);

/* Call at the end of the output. Forwards the kept lines, and a last line that has no newline. */
void hook_output_flush(struct hook_output *output);
