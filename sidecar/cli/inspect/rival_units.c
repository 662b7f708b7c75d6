#include "cli/inspect/rival_units.h"

#include <errno.h>
#include <string.h>

#include "cli/inspect/hook_lint.h"
#include "controller/hook/shell_line.h"
#include "controller/identity.h"
#include "controller/systemd/drop_in.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/heap.h"
#include "util/macro.h"
#include "util/unreadable.h"
#include "util/wordlist.h"

#define TIMEOUT_NS (5 * NS_PER_S)

struct search {
    const struct config *config;
    struct hook_scripts commands;
    struct identities known;
    struct manager manager;
    struct rival_units found;
    int error;
};

/* A program of a unit. */
struct candidate {
    char path[PATH_MAX]; /* without links */
    char verb[SHELL_TOKEN_SIZE];
};

static bool is_same_file(const char *path, const struct candidate *c)
{
    char real[PATH_MAX];

    return realpath(path, real) && strcmp(real, c->path) == 0;
}

/* The plain word after @program. One program may be several daemons: "manage.py worker", "manage.py web". */
static const char *find_verb(const char *line, const char *program, char ret[SHELL_TOKEN_SIZE])
{
    struct shell_token t = {.rest = line};

    while (shell_token_next(&t) && strcmp(basename(t.word), basename(program)) != 0)
        ;
    return strcpy(ret, shell_token_next(&t) && !t.sign && t.word[0] != '-' && !strpbrk(t.word, "/.$") ? t.word
                                                                                                      : "");
}

static bool line_runs(const char *text, const struct candidate *c)
{
    char verb[SHELL_TOKEN_SIZE];
    struct shell_line line;

    shell_line_parse(text, &line);
    SHELL_LINE_FOREACH (p, &line)
        if (!shell_line_is_tool(p->path) && is_same_file(p->path, c) &&
            (!find_verb(text, p->path, verb)[0] || !c->verb[0] || strcmp(verb, c->verb) == 0))
            return true;
    return false;
}

static bool script_names(const char *text, const char *path, void *userdata)
{
    const struct candidate *c = userdata;
    struct shell_token t = {.rest = text, .splits_quoted = true};

    for (const char *program; path && (program = shell_line_next_named_program(&t));)
        if (is_same_file(program, c))
            return true;
    return false;
}

/* A start script also names other programs. So its text counts only while the daemon is unknown. */
static bool is_daemon(const struct search *s, struct candidate *c)
{
    bool is_known = false;

    for (const struct identity *id = s->known.list; id < s->known.list + s->known.count; id++) {
        if (id->path == identity_digest(c->path))
            return true;
        is_known = is_known || (id->path != 0 && !shell_line_is_wrapper(id->file));
    }
    return !is_known && hook_lint_search(s->config, SCRIPT_PROMOTE, script_names, c);
}

static bool has_verb(const char *text, const char *path, void *userdata)
{
    const struct candidate *c = userdata;

    for (struct shell_token t = {.rest = text, .splits_quoted = true}; path && shell_token_next(&t);)
        if (strcmp(t.word, c->verb) == 0)
            return true;
    return false;
}

static bool runs_controller(const struct search *s, const struct unit_info *u, struct candidate *ret)
{
    const char *directory = strchr(u->working_directory, '/') ?: "/";
    struct shell_line line;

    shell_line_parse(FORMAT(2 * (size_t)PATH_MAX, "cd %s\n%s", directory, u->exec_start), &line);
    SHELL_LINE_FOREACH (p, &line) {
        if (p->is_wrapper || !realpath(p->path, ret->path))
            continue;
        find_verb(u->exec_start, p->path, ret->verb);
        if (line_runs(s->commands.promote_command, ret) ||
            (strcmp(u->type, "oneshot") != 0 && is_daemon(s, ret) &&
             (!ret->verb[0] || hook_lint_search(s->config, SCRIPT_PROMOTE, has_verb, ret))))
            return true;
    }
    return false;
}

static bool starts_at_boot(const struct unit_info *u)
{
    return starts_with(u->unit_file_state, "enabled") ||
           (strcmp(u->unit_file_state, "generated") == 0 && u->wanted_by[0]);
}

static void examine(const char *name, void *userdata)
{
    _cleanup_(unit_info_deinit) struct unit_info u = {};
    struct search *s = userdata;
    struct candidate program;

    if (s->error < 0 || unit_name_is_listed(s->config->controller_exclude, name) ||
        (s->error = unit_info_read(&s->manager, name, &u)) < 0)
        return;
    if ((!starts_at_boot(&u) && unit_info_inactive(&u)) || drop_in_is_loaded(&u) ||
        !runs_controller(s, &u, &program))
        return;
    struct rival_unit *rival = HEAP_ADD(s->found.list, s->found.count);

    snprintf(rival->name, sizeof rival->name, "%s", name);
    problem_set(
        &rival->problem,
        "this unit is %s, and runs %s as the controller does, but without the lease: two may run\n"
        "systemctl disable --now %s. If it is another service, name it in the option controller_exclude",
        unit_info_inactive(&u) ? "enabled" : "active", program.path, name);
}

struct rival_units rival_units_find(const struct config *c)
{
    if (!config_driver(c)->finds_copies || c->controller_untracked)
        return (struct rival_units){};
    struct search s = {c, config_user_commands(c), identity_load_known(c->run_dir, ""),
                       .manager.deadline_ns = clocks_boot_ns() + TIMEOUT_NS};
    int r = manager_list_services(&s.manager, examine, &s) ?: s.error;

    if (r < 0 && r != -EHOSTDOWN)
        unreadable_note("the units of systemd", -r);
    manager_close(&s.manager);
    return s.found;
}

void rival_units_deinit(struct rival_units *rivals)
{
    free(rivals->list);
    *rivals = (struct rival_units){};
}
