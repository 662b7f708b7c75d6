/* Builds the details that this member publishes for the other members. */
#include "daemon/status/detail.h"

#include <inttypes.h>
#include <stdio.h>

#include "daemon/address/floating_ips.h"
#include "daemon/address/tracking.h"
#include "daemon/controller/escapes.h"
#include "daemon/controller/hooks.h"
#include "daemon/controller/packages.h"
#include "daemon/controller/starts.h"
#include "daemon/files/sync_child.h"
#include "daemon/status/condition.h"
#include "daemon/status/fitness.h"
#include "util/advice.h"
#include "util/build_version.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"
#include "util/run_dir.h"

#define PROGRAM_CHARS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/._+-"

static void set_text(struct member_setting *setting, const char *text)
{
    member_setting_set(setting, &text, 1);
}

/* Publishes only the program's name: its arguments may differ by host, and may have secrets. */
static void describe_command(const char *line, struct member_setting *ret)
{
    char program[CONFIG_URL_MAX];

    line += strspn(line, " \t");
    size_t length = strspn(line, PROGRAM_CHARS);

    snprintf(program, sizeof program, "%.*s", (int)length, line);
    set_text(ret, length > 0 && strchr(" \t", line[length]) ? basename(program) : "a shell command");
}

/*
 * Describes the controller by its units or its command. If neither is set, and the hook reads the controller
 * from a configuration file of its own, @ret stays unknown.
 */
static void describe_controller(const struct config *c, struct member_setting *ret)
{
    const char *units[CONFIG_UNITS_MAX];
    char list[CONFIG_UNITS_SIZE], *rest = NULL;
    size_t count = 0;

    strcpy(list, config_is_address_only(c) ? c->track_unit : c->controller_unit);
    for (const char *unit = strtok_r(list, " ", &rest); unit && count < ARRAY_SIZE(units);
         unit = strtok_r(NULL, " ", &rest))
        units[count++] = unit;
    if (count > 0)
        member_setting_set(ret, units, count);
    else if (c->controller_command[0])
        describe_command(c->controller_command, ret);
    else if (config_driver(c)->starts_once)
        set_text(ret, c->controller_version);
    else if (!config_driver(c)->has_conf_file)
        set_text(ret, "its own hooks");
}

static const char *find_identity(const struct detail *dt, char own[IDENTITY_TEXT_SIZE])
{
    bool has_own =
        fsio_read(FSIO_PATH(dt->ctx->config->run_dir, RUN_IDENTITY), own, IDENTITY_TEXT_SIZE, NULL) == 0;

    return has_own ? own : escapes_holder_identity(dt->uses.escapes);
}

/* Members compare SETTING_CONTROLLER of a command as a whole. So its identity has its own column. */
static void describe_daemon(const struct detail *dt, struct member_detail *d)
{
    char own[IDENTITY_TEXT_SIZE];

    if (config_driver(dt->ctx->config)->wraps_scripts)
        member_setting_set_scripts(&d->settings[SETTING_CONTROLLER], find_identity(dt, own));
    else
        describe_controller(dt->ctx->config, &d->settings[SETTING_CONTROLLER]);
    if (dt->ctx->config->driver == DRIVER_COMMAND)
        strcpy(d->command_identity, find_identity(dt, own));
}

/* Lists the floating IPs without their interfaces, whose names may differ by host. */
static void describe_addresses(const struct detail *dt, struct member_setting *ret)
{
    const struct floating_ip_list ips = config_floating_ips(&dt->ctx->config->floating_ip);
    char texts[FLOATING_IPS_MAX][ADDRESS_TEXT_SIZE + 4];
    const char *items[FLOATING_IPS_MAX] = {};
    size_t count = 0;

    for (size_t i = 0; i < ips.count; i++) {
        snprintf(texts[i], sizeof texts[i], "%s/%u", ADDRESS_TEXT(&ips.list[i].address), ips.list[i].bits);
        if (floating_ips_is_decided(dt->uses.floating_ips, &ips.list[i].address))
            items[count++] = texts[i];
    }
    member_setting_set(ret, items, count);
}

static void describe_sync(const struct config *c, struct member_setting *ret)
{
    const char *items[CONFIG_LIST_MAX] = {};

    for (size_t i = 0; i < c->sync.count; i++)
        items[i] = c->sync.text[i];
    member_setting_set(ret, items, c->sync.count);
}

static void describe_sync_state(const struct detail *dt, struct member_sync *ret)
{
    const struct sync_status *s = sync_child_status(dt->uses.sync);

    if (s->edited.count > 0 && dt->ctx->config->priority != 0) {
        utf8_copy(ret->edited, sizeof ret->edited, s->edited.text);
        ret->edited_digest = s->edited_digest;
    }
    if (starts_last(dt->uses.starts)->result == START_FAILED && starts_promote_ran(dt->uses.starts)) {
        ret->suspects_since = s->suspects.since;
        strcpy(ret->suspects, s->suspects.names.text);
        strcpy(ret->suspect_paths, s->suspects.settings);
    }
}

static void describe_network(const struct uplink_report *r, struct member_network *ret)
{
    ret->answered = r->answered;
    ret->silent = r->silent;
    utf8_copy(ret->neighbours, sizeof ret->neighbours, r->neighbours);
    utf8_copy(ret->conflict, sizeof ret->conflict, r->conflict);
}

/*
 * R22.8. The members remember for each other that the lease could pulse. Only then is a node that the
 * holder's endpoints lack a fault, and not a limit of the setup (R15.16).
 */
static void describe_nodes(struct detail *dt, struct member_detail *d)
{
    char flags[PROBLEM_TEXT_SIZE / 2];
    size_t count;
    const struct rows_member *members = client_members(dt->ctx->client, &count);

    client_describe_nodes(dt->ctx->client, &d->nodes);
    for (size_t i = 0; i < count; i++)
        d->nodes.could_pulse = d->nodes.could_pulse || members[i].detail.nodes.could_pulse;
    if (!dt->ctx->lease->holding)
        d->nodes.own_weight = d->nodes.total_weight = 0;
    count = dt->ctx->lease->holding && d->nodes.could_pulse && dt->ctx->config->stall_timeout_ns != 0
                ? client_find_unlisted_nodes(dt->ctx->client, flags, sizeof flags)
                : 0;
    if (count == 0)
        condition_clear(dt->ctx, CONDITION_UNLISTED_NODE);
    else
        condition_set(dt->ctx, CONDITION_UNLISTED_NODE, FORMAT(24, "%zu", count),
                      FORMAT(PROBLEM_TEXT_SIZE, advise("run on each host: {enable}%s"), flags));
}

/*
 * R19: reports the new floating IPs that this member does not add, for example because another machine has
 * them.
 */
static void update_withheld(struct detail *dt)
{
    const struct ip_keeper_report *r = floating_ips_report(dt->uses.floating_ips);
    char list[DETAIL_TEXT_SIZE] = "";

    for (const struct ip_keeper_address *a = r->addresses; a < r->addresses + r->count; a++)
        if (a->withheld)
            strbuf_append_item(list, sizeof list, ADDRESS_TEXT(&a->address));
    condition_set_if(dt->ctx, list[0], CONDITION_WITHHELD, list);
}

/* R18.28: publishes what file sync would miss or damage, one condition for each kind. */
static void update_gaps(struct detail *dt)
{
    static const enum condition_code codes[] = {[SYNC_GAP_LINK] = CONDITION_LINK,
                                                [SYNC_GAP_PATH] = CONDITION_SEED,
                                                [SYNC_GAP_EXCLUDE] = CONDITION_EXCLUDE,
                                                [SYNC_GAP_DATABASE] = CONDITION_DATABASE};
    const struct sync_status *s = sync_child_status(dt->uses.sync);

    for (enum sync_gap_kind kind = 0; kind < SYNC_GAP_KINDS; kind++) {
        const char *text = dt->ctx->config->priority != 0 || s->owner ? s->gap.text[kind] : "";

        if (kind == SYNC_GAP_PATH && s->unseeded_path[0] && dt->ctx->lease->role == LEASE_LEADER)
            text = s->unseeded_path;
        condition_set_if(dt->ctx, text[0], codes[kind], text);
    }
}

/*
 * Recomputes the conditions that only warn. They also depend on the role and the configuration, so no single
 * event could keep them current.
 */
static void update_warnings(struct detail *dt)
{
    update_withheld(dt);
    update_gaps(dt);
    condition_set_if(
        dt->ctx, escapes_controller_is_untracked(dt->uses.escapes) && !dt->ctx->config->controller_untracked,
        CONDITION_DECLARATION, "controller_untracked");
    condition_set_if(dt->ctx, escapes_pid_file_is_lost(dt->uses.escapes), CONDITION_PID_FILE,
                     dt->ctx->config->scripts.pid_file);
    condition_set_if(dt->ctx,
                     hooks_extra_hooks_missed(dt->uses.hooks) && dt->ctx->lease->role == LEASE_LEADER,
                     CONDITION_CONTROLLER_RESTART, "extra_hooks");
}

/*
 * While the database is overloaded, this keeps the conditions that are already stored. Each member's database
 * node then often fails to answer, and publishing each such change would add to the load.
 */
static void describe_conditions(const struct detail *dt, const struct rows_member *stored,
                                struct member_detail *d)
{
    const struct problem *withheld = conditions_find(&dt->ctx->conditions, CONDITION_WITHHELD);

    utf8_copy(d->withheld, sizeof d->withheld, withheld ? withheld->text : "");
    if (stored && client_overload_pause_ns(dt->ctx->client) != 0)
        strcpy(d->conditions, stored->detail.conditions);
    else
        conditions_encode(&dt->ctx->conditions, d->conditions);
}

static uint64_t find_down_since_ns(const struct detail *dt)
{
    if (lease_awaits_package(dt->ctx->lease))
        return packages_waits_since_ns(dt->uses.packages);
    return dt->ctx->lease->role == LEASE_LEADER && tracking_is_down(dt->uses.tracking)
               ? tracking_down_since_ns(dt->uses.tracking)
               : starts_down_since_ns(dt->uses.starts);
}

static uint64_t add_text(uint64_t hash, const char *text)
{
    return hash_bytes(hash, text, strlen(text) + 1);
}

static uint64_t digest_of(const struct member_detail *d, uint64_t down_since_ns)
{
    uint64_t hash =
        hash_text(FORMAT(80, "%" PRIu64 " %" PRIu64 " %s %" PRIu64, d->failover_ms, d->start.epoch,
                         start_result_name(d->start.result), down_since_ns / LEASE_NS_PER_S));

    for (size_t i = 0; i < SETTINGS; i++)
        hash = add_text(hash + d->settings[i].known, d->settings[i].text);
    hash = add_text(hash + d->files.edited_digest, d->files.edited);
    hash = add_text(hash + d->files.suspects_since, d->files.suspects);
    hash = add_text(add_text(hash, d->files.suspect_paths), d->files.access);
    hash = add_text(add_text(hash, d->old_program), d->command_identity);
    hash = add_text(hash, d->conditions);
    hash = add_text(hash, member_nodes_format(&d->nodes, (char[MEMBER_NODES_TEXT_SIZE]){""}));
    hash = add_text(hash, d->withheld);
    hash = add_text(hash + d->network.answered, d->network.neighbours);
    hash = add_text(hash + d->network.silent, d->network.conflict);
    return add_text(add_text(hash, d->start.cause), d->start.log);
}

void detail_publish(struct detail *dt)
{
    const struct config *c = dt->ctx->config;
    const struct rows_member *stored = client_member_info(dt->ctx->client, c->member);
    uint64_t now_ns = clocks_boot_ns(), down_since_ns = find_down_since_ns(dt);
    struct member_detail d = {.failover_ms = lease_timing_failover_ns(&c->timing) / LEASE_NS_PER_MS,
                              .settings[SETTING_EXTRA_HOOKS] = *fitness_extra_hooks(dt->uses.fitness),
                              .start = *starts_last(dt->uses.starts),
                              .down_ms = down_since_ns ? 1 + (now_ns - down_since_ns) / LEASE_NS_PER_MS : 0};

    /* R10: the row may belong to another sidecar with our name. */
    if (dt->ctx->lease->name.state != LEASE_NAME_OURS || dt->ctx->is_unlisted)
        return;
    describe_daemon(dt, &d);
    describe_addresses(dt, &d.settings[SETTING_ADDRESSES]);
    describe_sync(c, &d.settings[SETTING_SYNC]);
    describe_sync_state(dt, &d.files);
    describe_network(&floating_ips_report(dt->uses.floating_ips)->network, &d.network);
    describe_nodes(dt, &d);
    update_warnings(dt);
    describe_conditions(dt, stored, &d);
    strcpy(d.old_program, packages_old_program(dt->uses.packages));
    d.digest = digest_of(&d, down_since_ns);
    bool is_stored =
        stored && stored->detail.digest == d.digest && strcmp(stored->detail.conditions, d.conditions) == 0;
    bool is_under_way = now_ns - dt->sent_ns < 2 * lease_timing_heartbeat_ns(&c->timing);

    if (d.digest == dt->sent_digest && (is_stored || is_under_way))
        return;
    const struct client_statement s = {.userdata = dt, .if_queued = CLIENT_REPLACE};

    if (CLIENT_QUEUE(dt->ctx->client, &s, member_detail_statement, c->name, c->member, build_version, &d,
                     client_shared_now_ms(dt->ctx->client)) < 0)
        return;
    dt->sent_digest = d.digest;
    dt->sent_ns = now_ns;
}
