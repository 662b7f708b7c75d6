/*
 * Runs the program as a user does. The configuration names a database that does not exist. A private
 * directory may hold a sidecar's status file.
 */
#ifndef TEST_CLI_FIXTURE_H
#define TEST_CLI_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

extern char directory[64], status_path[128];
extern char out[16384], err[16384]; /* the output of the last run */

/* Once for all tests. */
int fixture_setup(void);
void fixture_teardown(void);

/* A file without a name, and what was written to it; read_and_close() closes it. */
int open_temporary(void);
void read_and_close(int fd, char *buf, size_t size);

/*
 * Runs the program in a child process and returns its exit code. The output is in out and err. The word
 * CONFIG is replaced by the configuration's path.
 */
int run_program(const char *const words[], int count);
/* The same, with its stdout elsewhere. */
int run_program_to(int out_fd, const char *const words[], int count);

#define RUN_PROGRAM(...)                                                                                     \
    run_program((const char *[]){__VA_ARGS__}, (int)(sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *)))

/* One function per test file. Each returns the number of failed tests. */
int cli_list(void);
int cli_command_line(void);
int cli_status(void);

#endif
