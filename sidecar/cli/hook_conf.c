#include "cli/hook_conf.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "config/options.h"
#include "controller/hook/backup.h"
#include "controller/hook/hook.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/unreadable.h"

#define CHECK_CONFIG_LINE   "\n# galera-lease: check-config\n" /* the hook supports this GALERA_LEASE_HOOK */
#define HEAD_SIZE           8192                               /* bytes searched for that line */
#define BUDGET_NS           (5 * LEASE_NS_PER_S)
#define MISSING_FILE_SUFFIX ": No such file or directory" /* it may be written later */

struct hook_check {
    const struct config *config;
    struct config_errors *errors;
    char last_line[512]; /* the last line of output: the error */
};

static bool supports_config_test(const char *path)
{
    char head[HEAD_SIZE + 1];
    struct stat st;

    return stat(path, &st) == 0 && S_ISREG(st.st_mode) && fsio_read_beginning(path, head, sizeof head) &&
           strstr(head, CHECK_CONFIG_LINE) != NULL;
}

static void keep_last_line(void *userdata, const char *line)
{
    struct hook_check *check = userdata;

    snprintf(check->last_line, sizeof check->last_line, "%s", line);
}

static void add_problem(struct config_errors *e, const char *text)
{
    size_t length = strlen(text);
    bool missing = length > strlen(MISSING_FILE_SUFFIX) &&
                   strcmp(text + length - strlen(MISSING_FILE_SUFFIX), MISSING_FILE_SUFFIX) == 0;

    config_errors_add(e, missing ? CONFIG_WARNING : CONFIG_NONFATAL, "%s%s", missing ? "warning: " : "",
                      text);
}

static void run_hook(struct hook_check *check, const char *path)
{
    const struct config *c = check->config;
    char launcher[CONFIG_PATH_MAX + 32];
    struct hook_facts facts = config_hook_facts(c);
    struct hook_spec spec = {
        .kind = HOOK_CHECK_CONFIG, .path = path, .launcher = launcher, .page_fd = -1, .budget_ns = BUDGET_NS};

    facts.reason = "check-config";
    facts.command = c->controller_command;
    snprintf(launcher, sizeof launcher, "%s/galera-lease-launch", config_libexec_dir(c));
    check->last_line[0] = '\0';
    if (!fsio_exists(launcher) || access(launcher, X_OK) < 0)
        return;
    enum hook_outcome outcome = hook_run_blocking(&spec, &facts, keep_last_line, check);

    if (outcome == HOOK_FAILED && check->last_line[0])
        add_problem(check->errors, check->last_line);
    else if (outcome == HOOK_TIMED_OUT)
        unreadable_note(FORMAT(PATH_MAX, "the configuration of %s", path), ETIME);
}

/* A hook, or a directory of them. */
static void verify_path(struct hook_check *check, const char *path)
{
    char original[NAME_MAX + 1];
    struct stat st;
    glob_t parts = {0};

    if (stat(path, &st) < 0)
        return;
    if (fsio_glob(path, S_ISDIR(st.st_mode) ? "/*" : "", 0, &parts) == 0)
        for (size_t i = 0; i < parts.gl_pathc; i++)
            if (!backup_parse_name(strrchr(parts.gl_pathv[i], '/') + 1, original) &&
                supports_config_test(parts.gl_pathv[i]))
                run_hook(check, parts.gl_pathv[i]);
    globfree(&parts);
}

/* The path in the option @row; empty if that is no hook. */
static const char *hook_path(const struct config *c, size_t row)
{
    return option_rows[row].flags & OPTION_HOOK ? (const char *)c + option_rows[row].offset : "";
}

void hook_conf_verify(const struct config *c, struct config_errors *errors)
{
    struct hook_check check = {.config = c, .errors = errors};

    for (size_t i = 0; i < option_row_count; i++) {
        const char *path = hook_path(c, i);
        bool seen = path[0] == '\0';

        for (size_t j = 0; j < i; j++)
            seen = seen || strcmp(path, hook_path(c, j)) == 0;
        if (!seen)
            verify_path(&check, path);
    }
}
