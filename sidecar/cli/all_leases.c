#include "cli/all_leases.h"

#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include "cli/service.h"
#include "db/link/worker.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/utf8.h"

#define SUFFIX ".conf"

/* One child, with what it has printed. */
struct run {
    char lease[CONFIG_PATH_MAX];
    pid_t pid;
    int out_fd, error_fd, code;
};

static bool is_check(const struct cli_verb *v)
{
    return v->run == verb_check;
}

static void start_run(const struct cli_verb *v, struct cli_options *o, const char *path, struct run *run)
{
    snprintf(run->lease, sizeof run->lease, "%.*s", (int)(strlen(basename(path)) - strlen(SUFFIX)),
             basename(path));
    utf8_sanitise(run->lease);
    run->out_fd = memfd_create("stdout", MFD_CLOEXEC);
    run->error_fd = memfd_create("stderr", MFD_CLOEXEC);
    run->pid = run->out_fd < 0 || run->error_fd < 0 ? -1 : fork();
    if (run->pid < 0)
        output_error("the lease %s is left out: %m", run->lease);
    if (run->pid != 0)
        return;
    dup2(run->out_fd, STDOUT_FILENO);
    dup2(run->error_fd, STDERR_FILENO);
    snprintf(o->config_path, sizeof o->config_path, "%s", path);
    int code = v->run(o);

    session_warn_of_unreadable_files();
    worker_wait_abandoned(CLI_CLOSE_TIMEOUT_NS);
    fflush(NULL);
    _exit(code);
}

static void await_run(const struct cli_verb *v, struct run *run)
{
    int status;

    run->code = is_check(v) ? CHECK_UNKNOWN : CLI_FAILED;
    if (run->pid > 0 && waitpid(run->pid, &status, 0) > 0 && WIFEXITED(status))
        run->code = WEXITSTATUS(status);
    lseek(run->out_fd, 0, SEEK_SET);
    lseek(run->error_fd, 0, SEEK_SET);
}

/* A check that could not run must not hide one that has failed. */
static int worse_code(const struct cli_verb *v, int a, int b)
{
    if (is_check(v) && (a == CHECK_FAIL || b == CHECK_FAIL))
        return CHECK_FAIL;
    return a > b ? a : b;
}

static void copy_output(int fd, FILE *to)
{
    char buf[BUFSIZ];

    fflush(NULL);
    for (ssize_t size; (size = read(fd, buf, sizeof buf)) > 0;)
        fwrite(buf, 1, (size_t)size, to);
}

/* A monitoring system shows only the first line. */
static void print_summary(const struct run *runs, size_t count, int code)
{
    printf("LEASE %s -", check_exit_name(code));
    for (size_t i = 0; i < count; i++)
        printf(" %s: %s%s", runs[i].lease, check_exit_name(runs[i].code), i + 1 < count ? "," : "\n\n");
}

static void print_text(const struct cli_verb *v, const struct run *runs, size_t count, int code)
{
    if (is_check(v))
        print_summary(runs, count, code);
    for (size_t i = 0; i < count; i++) {
        printf("%sLease: %s\n", i > 0 ? "\n" : "", runs[i].lease);
        copy_output(runs[i].out_fd, stdout);
        copy_output(runs[i].error_fd, stderr);
    }
}

static int print_json(const struct run *runs, size_t count)
{
    json_t *all = json_array();

    for (size_t i = 0; i < count; i++) {
        json_t *one = json_loadfd(runs[i].out_fd, 0, NULL);

        if (!one)
            one = json_pack("{s:s}", "lease", runs[i].lease);
        json_object_set_new(one, "exit", json_integer(runs[i].code));
        json_array_append_new(all, one);
        copy_output(runs[i].error_fd, stderr);
    }
    return output_json(stdout, all);
}

int all_leases_run(const struct cli_verb *v, struct cli_options *o)
{
    _cleanup_(globfree) glob_t found = {0};
    int usage = is_check(v) ? CHECK_UNKNOWN : CLI_USAGE, failed = is_check(v) ? CHECK_UNKNOWN : CLI_FAILED,
        code = CLI_OK;

    if (o->config_path[0] || o->watch)
        return output_verb_fail(usage, v->name, "--all or %s: give one of them",
                                o->watch ? "--watch" : "a single lease");
    if (fsio_glob(SERVICE_CONFIG_DIR, "*" SUFFIX, 0, &found) != 0)
        return output_verb_fail(usage, v->name, "no configuration was found in " SERVICE_CONFIG_DIR);
    _cleanup_(freep) struct run *runs = calloc(found.gl_pathc, sizeof *runs);

    if (!runs)
        return output_fail(failed, "out of memory");
    signal(SIGCHLD, SIG_DFL); /* with SIG_IGN the exit codes are lost */
    for (size_t i = 0; i < found.gl_pathc; i++)
        start_run(v, o, found.gl_pathv[i], &runs[i]);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        await_run(v, &runs[i]);
        code = worse_code(v, code, runs[i].code);
    }
    if (o->json)
        return print_json(runs, found.gl_pathc) == CLI_OK ? code : failed;
    print_text(v, runs, found.gl_pathc, code);
    return code;
}
