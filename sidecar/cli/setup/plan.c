#include "cli/setup/plan.h"

#include <argz.h>
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/output.h"
#include "cli/service.h"
#include "config/running.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/unreadable.h"
#include "util/wordlist.h"

struct plan_step {
    enum { STEP_CALL, STEP_CALL_WITH_PATH, STEP_COMMAND, STEP_WRITE, STEP_REMOVE } kind;
    char *line; /* NULL: the step is quiet */
    char *path, *text;
    plan_fn fn;
    void (*path_fn)(const char *path);
    void *context;
    size_t text_size;     /* STEP_COMMAND: text has the arguments of systemctl, each with its NUL */
    const char *progress; /* NULL: a terminal does not show the step */
};

static void step_deinit(struct plan_step *step)
{
    free(step->line);
    free(step->path);
    free(step->text);
}

void plan_deinit(struct plan *plan)
{
    for (size_t i = 0; i < plan->count; i++)
        step_deinit(&plan->steps[i]);
    free(plan->steps);
    *plan = (struct plan){};
}

/* Takes ownership of the strings in @step. @complete: all of them could be allocated. */
static void add_step(struct plan *plan, struct plan_step step, bool complete)
{
    struct plan_step *steps = complete ? reallocarray(plan->steps, plan->count + 1, sizeof step) : NULL;

    if (!steps) {
        output_error("out of memory. Nothing was changed");
        step_deinit(&step);
        plan->refused = true;
        return;
    }
    plan->steps = steps;
    steps[plan->count++] = step;
}

static char *join_words(const char *first, const char *second)
{
    char *text;

    return second && asprintf(&text, "%s %s", first, second) >= 0 ? text : NULL;
}

[[gnu::format(printf, 1, 0)]] static char *format_line(const char *format, va_list arguments)
{
    char *line;

    return vasprintf(&line, format, arguments) >= 0 ? line : NULL;
}

void plan_call(struct plan *plan, plan_fn fn, void *context, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    char *line = format_line(format, arguments);

    va_end(arguments);
    add_step(plan, (struct plan_step){STEP_CALL, line, .fn = fn, .context = context}, line != NULL);
}

void plan_set_progress(struct plan *plan, const char *text)
{
    if (!plan->refused) /* else that step may be missing */
        plan->steps[plan->count - 1].progress = text;
}

void plan_init_schema(struct plan *plan, plan_fn fn, void *context)
{
    plan_call(plan, fn, context, "galera-lease init");
    plan_set_progress(plan, "preparing the database");
}

void plan_call_quietly(struct plan *plan, plan_fn fn, void *context)
{
    add_step(plan, (struct plan_step){STEP_CALL, .fn = fn, .context = context}, true);
}

void plan_call_with_path(struct plan *plan, void (*fn)(const char *path), const char *path)
{
    add_step(plan, (struct plan_step){STEP_CALL_WITH_PATH, .path_fn = fn, .context = (void *)path}, true);
}

/* The command as it is shown. NULL: out of memory. */
static char *format_systemctl(const char *const arguments[])
{
    _cleanup_(freep) char *words = NULL;
    size_t size = 0;

    if (argz_create((char *const *)arguments, &words, &size) != 0)
        return NULL;
    argz_stringify(words, size, ' ');
    return join_words("systemctl", words);
}

void plan_systemctl(struct plan *plan, const char *const arguments[])
{
    struct plan_step step = {STEP_COMMAND, format_systemctl(arguments)};
    bool copied = argz_create((char *const *)arguments, &step.text, &step.text_size) == 0;

    add_step(plan, step, step.line && copied);
}

static bool is_absent(const char *path)
{
    struct stat st;

    return lstat(path, &st) < 0 && errno == ENOENT;
}

static bool has_our_header(const char *path)
{
    struct stat st;
    char head[sizeof PLAN_FILE_HEADER];

    if (lstat(path, &st) < 0) {
        unreadable_note(path, errno);
        return false;
    }
    return S_ISREG(st.st_mode) && fsio_read_beginning(path, head, sizeof head) &&
           strcmp(head, PLAN_FILE_HEADER) == 0;
}

static bool has_content(const char *path, const char *text)
{
    size_t size = strlen(text) + 1;
    _cleanup_(freep) char *content = malloc(size);

    return content && fsio_read(path, content, size, NULL) == 0 && strcmp(content, text) == 0;
}

bool plan_write(struct plan *plan, const char *path, const char *text)
{
    if (has_content(path, text))
        return false;
    if (!is_absent(path) && !has_our_header(path)) {
        if (!unreadable_any()) /* else plan_run() names the cause */
            output_error(
                "%s exists, and galera-lease did not write it. Give it another name, then try again. "
                "Nothing was changed",
                path);
        plan->refused = true;
        return false;
    }
    struct plan_step step = {STEP_WRITE, join_words("write", path), strdup(path), strdup(text)};

    add_step(plan, step, step.line && step.path && step.text);
    plan_set_progress(plan, "writing configuration files");
    return true;
}

bool plan_remove(struct plan *plan, const char *path)
{
    if (!has_our_header(path))
        return false;
    struct plan_step step = {STEP_REMOVE, join_words("remove", path), strdup(path)};

    add_step(plan, step, step.line && step.path);
    plan_set_progress(plan, "removing the files that enable wrote");
    return true;
}

bool plan_has_changes(const struct plan *plan)
{
    for (size_t i = 0; i < plan->count; i++)
        if (plan->steps[i].line)
            return true;
    return false;
}

static const char *directory_of(const char *path, char ret[PATH_MAX])
{
    snprintf(ret, PATH_MAX, "%.*s", (int)(strrchr(path, '/') - path), path);
    return ret;
}

static int remove_now(const char *path)
{
    char directory[PATH_MAX];

    if (unlink(path) < 0 && errno != ENOENT)
        return output_fail(CLI_FAILED, "%s cannot be removed: %s", path, strerror(errno));
    (void)rmdir(directory_of(path, directory)); /* unless others' files are in it */
    return CLI_OK;
}

int plan_systemctl_now(const char *const arguments[])
{
    /* The log level hides systemctl's "Created symlink". --quiet would also hide why a start has failed. */
    const char *argv[3 + PLAN_ARGUMENTS_MAX + 1] = {"env", "SYSTEMD_LOG_LEVEL=notice", "systemctl"};
    _cleanup_(freep) char *line = format_systemctl(arguments);

    if (!line)
        return output_fail(CLI_FAILED, "out of memory");
    for (size_t i = 0; arguments[i]; i++) {
        assert(i < PLAN_ARGUMENTS_MAX);
        argv[3 + i] = arguments[i];
    }
    int status = subprocess_run(isatty(STDOUT_FILENO) ? argv : argv + 2, NULL);

    if (status < 0)
        return output_fail(CLI_FAILED, "%s cannot be run: %s", line, strerror(-status));
    if (status == 0)
        return CLI_OK;
    return output_fail(CLI_FAILED, "%s has failed. The earlier steps stay; a second run does the rest", line);
}

static int run_command(const struct plan_step *step)
{
    char *arguments[PLAN_ARGUMENTS_MAX + 1];

    assert(argz_count(step->text, step->text_size) <= PLAN_ARGUMENTS_MAX);
    argz_extract(step->text, step->text_size, arguments);
    return plan_systemctl_now((const char *const *)arguments);
}

static int run_step(const struct plan_step *step)
{
    switch (step->kind) {
    case STEP_COMMAND: return run_command(step);
    case STEP_WRITE: return service_write_file(step->path, step->text, 0644);
    case STEP_REMOVE: return remove_now(step->path);
    case STEP_CALL_WITH_PATH: step->path_fn(step->context); return CLI_OK;
    case STEP_CALL: break;
    }
    return step->fn(step->context);
}

/* Prints each progress text only once, even if several steps have it. */
static void print_progress(const struct plan *plan, const struct plan_step *step)
{
    if (!step->progress)
        return;
    for (const struct plan_step *earlier = plan->steps; earlier < step; earlier++)
        if (earlier->progress && strcmp(earlier->progress, step->progress) == 0)
            return;
    printf("%s ...\n", step->progress);
}

void plan_begin_result(void)
{
    if (isatty(STDOUT_FILENO))
        putchar('\n');
}

int plan_run(const struct plan *plan, bool dry_run)
{
    bool brief = !dry_run && isatty(STDOUT_FILENO);
    int r = session_require_readable_files(PLAN_UNKNOWN_TEXT);

    if (plan->refused)
        r = CLI_FAILED;
    fflush(stdout);
    if (r == CLI_OK && !brief && plan_has_changes(plan))
        fputs(dry_run ? "A real run would take these steps:\n" : "Taking these steps now:\n", stderr);
    for (size_t i = 0; r == CLI_OK && i < plan->count; i++) {
        if (brief)
            print_progress(plan, &plan->steps[i]);
        else if (plan->steps[i].line)
            puts(plan->steps[i].line);
        if (plan->steps[i].line && plan->lines)
            json_array_append_new(plan->lines, json_string(plan->steps[i].line));
        fflush(stdout); /* before the output of the step */
        if (!dry_run)
            r = run_step(&plan->steps[i]);
    }
    return r;
}

/* ---------------------------------------------------------------- --json */

static json_t *make_json(const struct cli_options *o, const struct config *c, json_t *lines, int code)
{
    char role[ROWS_WORD_MAX + 1] = "";
    struct config_changes changes;
    json_t *restart = json_array();

    if (c->name[0] && service_read_role(c, role)[0] && code == CLI_OK && config_running_compare(c, &changes))
        WORDLIST_FOREACH (name, changes.need_restart)
            json_array_append_new(restart, json_stringn(name.word, strcspn(name.word, ",")));
    return json_pack("{s:s?, s:b, s:b, s:O, s:i, s:s?, s:o}", "lease", c->name[0] ? c->name : NULL, "changed",
                     json_array_size(lines) > 0, "dry_run", o->dry_run, "plan", lines, "exit", code, "role",
                     role[0] ? role : NULL, "needs_restart", restart);
}

/* The "DRY RUN" lines go to stderr, so that stdout has only the plan. */
static int run_dry(struct session *s, plan_verb_fn verb)
{
    json_auto_t *lines = json_array();

    fputs("DRY RUN: nothing will be changed.\n", stderr);
    int code = verb(s, lines);

    plan_begin_result();
    fflush(stdout);
    fprintf(stderr, "DRY RUN: nothing was changed.%s\n",
            code != CLI_OK               ? " It has stopped at the problem above."
            : json_array_size(lines) > 0 ? " To take these steps, leave out --dry-run."
                                         : "");
    return code;
}

int plan_json_run_verb(struct session *s, plan_verb_fn verb)
{
    const struct cli_options *o = s->options;
    struct cli_options plain = *o; /* without --json, because enable passes its options on to init */

    if (!o->json)
        return o->dry_run ? run_dry(s, verb) : verb(s, NULL);
    _cleanup_(closep) int out = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    json_auto_t *lines = json_array();

    if (out < 0 || !lines || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
        return output_fail(CLI_FAILED, "the output cannot be prepared: %m. Nothing was changed");
    plain.json = false;
    plain.yes = true; /* a program cannot answer */
    s->options = &plain;
    int code = verb(s, lines);

    s->options = o;
    fflush(stdout);
    dup2(out, STDOUT_FILENO);
    int r = output_json(stdout, make_json(o, s->config, lines, code));

    return code != CLI_OK ? code : r;
}
