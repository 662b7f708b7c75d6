#include "cli/setup/plan_json.h"

#include <fcntl.h>

#include "cli/service.h"
#include "cli/setup/plan.h"
#include "config/running.h"
#include "util/cleanup.h"
#include "util/wordlist.h"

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

/* The frame goes to stderr, so that stdout has only the plan. */
static int run_dry(const struct cli_options *o, plan_verb_fn verb)
{
    json_auto_t *lines = json_array();
    const struct config *config;

    fputs("DRY RUN: nothing will be changed.\n", stderr);
    int code = verb(o, lines, &config);

    plan_begin_result();
    fflush(stdout);
    fprintf(stderr, "DRY RUN: nothing was changed.%s\n",
            code != CLI_OK               ? " It has stopped at the problem above."
            : json_array_size(lines) > 0 ? " To take these steps, leave out --dry-run."
                                         : "");
    return code;
}

int plan_json_run_verb(const struct cli_options *o, plan_verb_fn verb)
{
    static struct cli_options plain; /* enable passes them on to init */
    const struct config *config;

    if (!o->json)
        return o->dry_run ? run_dry(o, verb) : verb(o, NULL, &config);
    _cleanup_(closep) int out = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    json_auto_t *lines = json_array();

    if (out < 0 || !lines || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
        return output_fail(CLI_FAILED, "the output cannot be prepared: %m. Nothing was changed");
    plain = *o;
    plain.json = false;
    plain.yes = true; /* a program cannot answer */
    int code = verb(&plain, lines, &config);

    fflush(stdout);
    dup2(out, STDOUT_FILENO);
    int r = output_json(stdout, make_json(o, config, lines, code));

    return code != CLI_OK ? code : r;
}
