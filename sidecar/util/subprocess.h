#pragma once
/* Runs a tool such as systemctl, and waits for it. Hooks are started by controller/proc/child.h. */
#include <stddef.h>

/* A list of words that ends with NULL. It lasts until the end of the enclosing block. */
#define ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})

/* Where a tool's output goes. Its environment is then fixed, so the output does not depend on the user. */
struct subprocess_output {
    char *text; /* gets the beginning of stdout; stderr is dropped */
    size_t size;
    int timeout_ms; /* a tool that is silent for so long is killed: -ETIMEDOUT */
    bool of_stderr; /* the two streams change places */
    int fd;         /* without @text: this file gets all of stdout, and stderr stays ours */
};

#define SUBPROCESS_STDOUT(text, size, timeout_ms) (&(struct subprocess_output){text, size, timeout_ms})

/*
 * argv[0] is searched in PATH. No shell reads the words. With @output NULL, the tool shares our streams and
 * environment. Returns the waitpid() status, or a negative errno.
 */
int subprocess_run(const char *const argv[], const struct subprocess_output *output);
