/* Starts the program and captures its output. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/cli.h"
#include "util/fsio.h"
#include "fixture.h"

char directory[64], status_path[128];
char out[16384], err[16384];
static char config_path[128];

void read_and_close(int fd, char *buf, size_t size)
{
    ssize_t n = pread(fd, buf, size - 1, 0);

    assert_true(n >= 0);
    buf[n] = '\0';
    close(fd);
}

int open_temporary(void)
{
    char name[] = "/tmp/test_cli.out.XXXXXX";
    int fd = mkstemp(name);

    assert_true(fd >= 0);
    unlink(name);
    return fd;
}

int run_program_to(int out_fd, const char *const words[], int count)
{
    int err_fd = open_temporary(), status;

    fflush(NULL);
    pid_t pid = fork();

    assert_true(pid >= 0);
    if (pid == 0) {
        char *argv[16] = {strdup("galera-lease")};

        for (int i = 0; i < count; i++)
            argv[i + 1] = strdup(strcmp(words[i], "CONFIG") == 0 ? config_path : words[i]);
        dup2(out_fd, STDOUT_FILENO);
        dup2(err_fd, STDERR_FILENO);
        exit(cli_main(count + 1, argv));
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    read_and_close(err_fd, err, sizeof err);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

int run_program(const char *const words[], int count)
{
    int out_fd = open_temporary(), code = run_program_to(out_fd, words, count);

    read_and_close(out_fd, out, sizeof out);
    return code;
}

int fixture_setup(void)
{
    char text[1024];

    strcpy(directory, "/tmp/test_cli.XXXXXX");
    if (!mkdtemp(directory))
        return -1;
    snprintf(config_path, sizeof config_path, "%s/cmon.conf", directory);
    snprintf(status_path, sizeof status_path, "%s/status.json", directory);
    snprintf(
        text, sizeof text,
        "name = \"cmon\"; member = \"m\"; user = \"u\"; run_dir = \"%s\"; endpoints = (\"unix:%s/none\", "
        "\"unix:%s/other\");\n"
        "promote = \"/none/p\"; demote = \"/none/d\"; fence = \"/none/f\"; check = \"/none/c\";\n",
        directory, directory, directory);
    return fsio_replace(config_path, text, strlen(text), 0600, false);
}

void fixture_teardown(void)
{
    unlink(config_path);
    unlink(status_path);
    rmdir(directory);
}
