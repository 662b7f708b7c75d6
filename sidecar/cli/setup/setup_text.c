#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/setup/config_edit.h"
#include "cli/setup/setup.h"
#include "util/cleanup.h"
#include "util/wordlist.h"

static void add_units(FILE *f, const char *option, const char *units)
{
    char text[3 * CONFIG_UNITS_SIZE];

    if (units && units[0])
        fprintf(f, "%s = %s;\n", option, wordlist_quote(units, text, sizeof text));
}

static void add_controller(FILE *f, const struct setup *s)
{
    add_units(f, "controller_unit", s->unit);
    add_units(f, "controller_exclude", s->excluded_units);
    if (s->accept_risk)
        fprintf(f, "controller_accept_risk = true;\n");
    add_units(f, "track_unit", s->tracked_units);
    if (s->command)
        config_edit_print_string(f, "controller_command", s->command);
    for (enum script_option o = 0; s->scripts && o < SCRIPT_OPTIONS; o++)
        if (s->scripts[o])
            config_edit_print_string(f, script_options[o].name, s->scripts[o]);
    if (s->untracked)
        fprintf(f, "controller_untracked = true;\n");
    if (s->extra_hooks)
        config_edit_print_string(f, "extra_hooks", s->extra_hooks);
}

bool setup_format_config(const struct setup *s, char *buf, size_t size)
{
    _cleanup_(fclosep) FILE *f = fmemopen(buf, size, "w");

    if (!f)
        return false;
    fprintf(f, "# Written by galera-lease enable. The same file serves every host. All options: "
               "galera-lease.conf(5)\n");
    config_edit_print_string(f, "name", s->name);
    add_controller(f, s);
    if (s->floating_ip && s->floating_ip->count > 0)
        config_edit_print_list(f, "floating_ip", s->floating_ip);
    if (s->neighbours && s->neighbours->count > 0)
        config_edit_print_list(f, "neighbours", s->neighbours);
    if (s->sync && s->sync->count > 0)
        config_edit_print_list(f, "sync", s->sync);
    if (s->sync_exclude && s->sync_exclude->count > 0)
        config_edit_print_list(f, "sync_exclude", s->sync_exclude);
    fprintf(f, "endpoints = (");
    for (size_t i = 0; i < s->endpoint_count; i++)
        fprintf(f, "%s\"%s\"", i > 0 ? ", " : "", s->endpoints[i]);
    fprintf(f, ");\n");
    if (s->endpoint_count > 1 && !s->keeps_order)
        fprintf(f, "own_node_first = true;\n");
    fprintf(f, "user = \"" SETUP_USER "\";\n"
               "password_file = \"" SETUP_PASSWORD_FILE "\";\n");
    if (s->tls_ca)
        config_edit_print_string(f, "tls_ca", s->tls_ca);
    if (s->tls_ca && s->tls_fingerprint)
        config_edit_print_string(f, "tls_fingerprint", s->tls_fingerprint);
    if (s->experimental_pxc)
        fprintf(f, "experimental_pxc = true; # " DIALECT_PXC_LABEL "\n");
    if (s->unencrypted)
        fprintf(f, "tls = false;\n");
    if (s->network[0])
        config_edit_print_string(f, "address", s->network);
    fprintf(f, "ttl = \"%" PRIu64 "s\";\n", s->ttl_s);
    return fflush(f) == 0;
}
