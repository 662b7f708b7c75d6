#include "controller/hook/environment.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "util/executable.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/wordlist.h"

#define BUDGET_VARIABLE "GALERA_LEASE_BUDGET_MS"

static void add_variable(struct hook_run *run, const char *key, const char *value)
{
    unsigned n = 0;

    while (run->env[n])
        n++;
    if (n < HOOK_ENV_MAX && asprintf(&run->env[n], "%s=%s", key, value ? value : "") < 0)
        run->env[n] = NULL;
}

static void add_number(struct hook_run *run, const char *key, uint64_t value)
{
    char text[24];

    snprintf(text, sizeof text, "%" PRIu64, value);
    add_variable(run, key, text);
}

void hook_environment_fill(struct hook_run *run, const struct hook_spec *s, const struct hook_facts *f)
{
    struct wordlist_cursor first_unit = {.rest = f->unit};
    char nonce[33] = "";

    if (f->nonce)
        format_hex(f->nonce, 16, nonce);
    add_variable(run, "PATH", EXECUTABLE_PATH);
    add_variable(run, "LANG", "C.UTF-8");
    add_variable(run, "GALERA_LEASE_HOOK", hook_kind_name(s->kind));
    add_variable(run, "GALERA_LEASE_NAME", f->lease);
    add_variable(run, "GALERA_LEASE_MEMBER", f->member);
    add_number(run, "GALERA_LEASE_EPOCH", f->epoch);
    add_variable(run, "GALERA_LEASE_NONCE", nonce);
    add_variable(run, "GALERA_LEASE_ROLE", f->role);
    add_variable(run, "GALERA_LEASE_REASON", f->reason);
    add_variable(run, "GALERA_LEASE_PREVIOUS", f->previous);
    add_number(run, BUDGET_VARIABLE, s->budget_ns / 1000000);
    add_variable(run, "GALERA_LEASE_CGROUP", f->promote_cgroup);
    add_variable(run, "GALERA_LEASE_RUNDIR", f->run_dir);
    add_variable(run, "GALERA_LEASE_STATEDIR", f->state_dir);
    if (f->libexec_dir && f->libexec_dir[0])
        add_variable(run, "GALERA_LEASE_LIBEXECDIR", f->libexec_dir);
    if (f->unit && wordlist_next(&first_unit)) {
        add_variable(run, "GALERA_LEASE_UNIT", first_unit.word);
        add_variable(run, "GALERA_LEASE_UNITS", f->unit);
    }
    if (f->command && f->command[0])
        add_variable(run, "GALERA_LEASE_COMMAND", f->command);
    if (f->address && f->address[0])
        add_variable(run, "GALERA_LEASE_ADDRESS", f->address);
    for (enum script_option o = 0; f->scripts && o < SCRIPT_OPTIONS; o++)
        if (scripts_value(f->scripts, o)[0])
            add_variable(run, script_options[o].variable, scripts_value(f->scripts, o));
    if (f->event) {
        add_variable(run, "GALERA_LEASE_EVENT", f->event);
        add_variable(run, "GALERA_LEASE_FROM", f->from);
        add_variable(run, "GALERA_LEASE_ALARM", f->alarm ? "1" : "0");
    }
}

void hook_environment_set_budget(struct hook_run *run, uint64_t budget_ns)
{
    char *text;

    for (unsigned i = 0; run->env[i]; i++) {
        if (!starts_with(run->env[i], BUDGET_VARIABLE "="))
            continue;
        if (asprintf(&text, BUDGET_VARIABLE "=%" PRIu64, budget_ns / 1000000) < 0)
            return; /* the old value is too large, but the part is still killed in time */
        free(run->env[i]);
        run->env[i] = text;
    }
}
