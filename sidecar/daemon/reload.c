#include "daemon/reload.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "config/refusal.h"
#include "config/sandbox.h"
#include "daemon/address/floating_ips.h"
#include "daemon/controller/hooks.h"
#include "daemon/endpoints.h"
#include "daemon/files/sync_child.h"
#include "daemon/status/condition.h"
#include "daemon/status/own_address.h"
#include "daemon/status/warnings.h"
#include "daemon/web/http_child.h"
#include "daemon/web/monitors.h"
#include "daemon/web/notifications.h"
#include "database/link/backoff.h"
#include "optional/web/http/client.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/log.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

/* Options that change together. */
#define ENDPOINT_OPTIONS                                                                                     \
    "endpoints controller_endpoint own_node_first tls tls_ca tls_by_password tls_proof_for "                 \
    "tls_fingerprint tls_cert tls_key"
#define SYNC_OPTIONS "sync sync_exclude sync_key_file"

/* What keeps a changed option from taking effect. */
enum obstacle {
    OBSTACLE_NONE,
    OBSTACLE_RESTART, /* only a restart applies it */
    OBSTACLE_REFUSED,
    OBSTACLE_SANDBOX,
    OBSTACLE_ADDRESS,
    OBSTACLE_SYNCING,
};

struct why_fixed {
    enum obstacle obstacle;
    const char *text; /* the reason, for the log; NULL: no obstacle, or the option is never reloadable */
};

/* ---------------------------------------------------------------- in its own thread */

/*
 * Resolves the configuration file's path, and sets up libcurl once an option needs it. That setup costs 0.3
 * MB. It is safe in this thread, because no other thread uses libcurl before then.
 */
static void prepare_for(struct reload *r, const struct config *c)
{
    config_real_path(c, r->real_path);
    if (r->has_curl || (!c->health_url[0] && c->webhooks.count == 0))
        return;
    r->has_curl = true;
    if (http_client_init() < 0)
        log_error("web", "Cannot set up libcurl. Webhooks and health_url will fail", NULL, "lease=%s",
                  c->name);
}

static void read_file(struct work *, void *task)
{
    struct reload *r = task;

    backoff_end_all_pauses(r->config->run_dir); /* a reload never changes run_dir */
    config_load(r->config->file, hook_verify, &r->loaded, &r->errors);
    if (r->errors.count == 0)
        config_refusal_load(&r->loaded, &r->refusal);
    prepare_for(r, &r->loaded);
    r->address_problem = (struct problem){};
    config_find_floating_ip_problem(&r->loaded, &r->address_problem);
}

/* ---------------------------------------------------------------- in the loop's thread */

static const char *format_option(const struct option_row *o, const struct config *c, char *buf, size_t size)
{
    uint64_t value = 0;

    if (o->type == OPTION_ENDPOINTS || o->type == OPTION_WEBHOOKS)
        return format_text(buf, size, "\"%zu entries\"",
                           o->type == OPTION_ENDPOINTS ? c->endpoint_count : c->webhooks.count);
    if (o->type == OPTION_URL) /* it may have a password */
        return *(const char *)option_value(c, o) ? "set" : "unset";
    if (o->type == OPTION_BOOL)
        return *(const bool *)option_value(c, o) ? "true" : "false";
    if (option_is_text_list(o))
        return format_text(buf, size, "\"%zu entries\"",
                           ((const struct config_list *)option_value(c, o))->count);
    if (o->type != OPTION_NUMBER && o->type != OPTION_DURATION)
        return log_quote(option_value(c, o), buf, size);
    memcpy(&value, option_value(c, o), sizeof value);
    if (o->type == OPTION_DURATION)
        format_duration(value, buf, size);
    else
        snprintf(buf, size, "%" PRIu64, value);
    return buf;
}

static void apply_option(struct reload *r, size_t i)
{
    const struct option_row *o = &option_rows[i];
    char before[2 * CONFIG_TEXT_MAX], after[2 * CONFIG_TEXT_MAX];

    log_info("reload", "The option changed", NULL, "lease=%s option=%s from=%s to=%s", r->config->name,
             o->name, format_option(o, r->config, before, sizeof before),
             format_option(o, &r->loaded, after, sizeof after));
    memcpy((char *)r->config + o->offset, option_value(&r->loaded, o), o->size);
    r->config->origins[i] = r->loaded.origins[i];
    if (o->type == OPTION_ENDPOINTS)
        r->config->endpoint_count = r->loaded.endpoint_count;
    if (wordlist_has(ENDPOINT_OPTIONS, o->name))
        r->config->needs_no_node = r->loaded.needs_no_node;
    if (option_value(r->config, o) == r->config->address) {
        strcpy(r->config->address_network, r->loaded.address_network);
        own_address_reset(r->uses.own_address, r->config);
    }
}

/*
 * Warns that a changed option keeps its old value. Returns false, without a warning, if neither the old nor
 * the new file sets the option: it then changed only because its default derives from another option.
 */
static bool warn_needs_restart(struct reload *r, size_t i, struct why_fixed why)
{
    const struct config_origin *origin = &r->loaded.origins[i];

    if (origin->line == 0 && r->config->origins[i].line == 0)
        return false;
    log_warning("reload", "The option cannot change while the sidecar runs, and keeps its value",
                why.obstacle == OBSTACLE_ADDRESS   ? r->address_problem.remedy
                : why.obstacle == OBSTACLE_REFUSED ? advise("Run {enable}: it says why")
                                                   : "Restart the sidecar to apply it",
                "lease=%s option=%s file=%s line=%u%s%s", r->config->name, option_rows[i].name,
                origin->line ? origin->file : r->loaded.file, origin->line, why.text ? " why=" : "",
                why.text ? LOG_QUOTE(why.text) : "");
    return true;
}

static void log_warnings(const struct reload *r)
{
    for (size_t i = 0; i < r->errors.nonfatal_count; i++)
        log_warning("reload", "The configuration has a non-fatal error", "Fix it and reload",
                    "lease=%s mistake=%s", r->config->name, LOG_QUOTE(r->errors.nonfatal[i]));

    for (size_t i = 0; i < r->errors.warning_count; i++)
        log_warning("reload", "The configuration has a suspicious value", "Fix it, unless it is intended",
                    "lease=%s what=%s", r->config->name, LOG_QUOTE(r->errors.warnings[i]));
}

static struct why_fixed why_fixed(const struct reload *r, const struct option_row *o)
{
    if (!(o->flags & OPTION_RELOADABLE))
        return (struct why_fixed){OBSTACLE_RESTART, NULL};
    if ((o->flags & OPTION_SETUP) && r->refusal.options[0])
        return (struct why_fixed){OBSTACLE_REFUSED, "the checks of enable have refused it"};
    if (strcmp(o->name, "extra_hooks") == 0 && getenv(SANDBOX_VARIABLE))
        return (struct why_fixed){OBSTACLE_SANDBOX,
                                  advise("it does not fit the sandbox: run {enable} first")};
    if (strcmp(o->name, "extra_hooks") == 0 && r->config->extra_hooks[0] &&
        !r->ctx->lease->controller.stopped && r->ctx->lease->stop.phase != LEASE_STOP_FENCE)
        return (struct why_fixed){OBSTACLE_RESTART, "the old hooks must first undo what they have set up"};
    if (o->type == OPTION_ADDRESSES && r->ctx->lease->holding && r->address_problem.text[0])
        return (struct why_fixed){OBSTACLE_ADDRESS, r->address_problem.text};
    if (o->type == OPTION_ADDRESSES && !config_ttl_fits_floating_ip(r->config))
        return (struct why_fixed){OBSTACLE_RESTART,
                                  "the sidecar still runs with a ttl that is too short for it"};
    if (wordlist_has(ENDPOINT_OPTIONS, o->name)) {
        const char *text = endpoints_why_fixed(r->ctx, &r->loaded);

        return (struct why_fixed){text ? OBSTACLE_RESTART : OBSTACLE_NONE, text};
    }
    if (wordlist_has(SYNC_OPTIONS " ignore_lines", o->name) && r->config->sync.count > 0 &&
        r->loaded.sync.count == 0 &&
        (sync_child_status(r->uses.sync)->state != SYNC_STATE_OFF || sync_child_has_order(r->uses.sync)))
        return (struct why_fixed){
            OBSTACLE_SYNCING,
            advise("the files still move with the lease: run {files off} --reason TEXT, and reload again")};
    return (struct why_fixed){OBSTACLE_NONE, NULL};
}

/* R28: publishes what must still happen before this option takes effect, such as a restart. */
static void record_pending(struct reload *r, const struct option_row *o, struct why_fixed why)
{
    enum condition_code step = r->wants_restart ? CONDITION_HANDOVER : CONDITION_SIDECAR_RESTART;
    char options[DETAIL_TEXT_SIZE];

    if (why.obstacle == OBSTACLE_REFUSED || why.obstacle == OBSTACLE_ADDRESS ||
        (why.obstacle == OBSTACLE_SANDBOX && !r->wants_restart))
        step = CONDITION_ENABLE;
    else if (why.obstacle == OBSTACLE_SYNCING)
        step = CONDITION_FILES_OFF;
    const struct problem *listed = conditions_find(&r->ctx->conditions, step);

    utf8_copy(options, sizeof options, listed ? listed->text : "");
    strbuf_append_item(options, sizeof options, o->name);
    condition_set(r->ctx, step, options, NULL);
}

static void clear_steps(struct reload *r)
{
    condition_clear(r->ctx, CONDITION_CORRECTION);
    condition_clear(r->ctx, CONDITION_ENABLE);
    condition_clear(r->ctx, CONDITION_FILES_OFF);
    condition_clear(r->ctx, CONDITION_SIDECAR_RESTART);
    condition_set_if(r->ctx, r->wants_restart, CONDITION_HANDOVER, "");
}

/*
 * R28: reports options that a reload has refused, but that are in effect anyway. That happens after a
 * restart, because a new sidecar has no old values to keep. floating_ip is left out: a refused address is not
 * added, and is reported separately (R19).
 */
static void record_refusal(const struct reload *r)
{
    char taken[DETAIL_TEXT_SIZE] = "";

    floating_ips_set_refusal(r->uses.floating_ips, &r->refusal);
    WORDLIST_FOREACH (name, r->refusal.options)
        if (strcmp(name.word, "floating_ip") != 0 && !wordlist_has(r->status.waits_for_restart, name.word))
            strbuf_append_item(taken, sizeof taken, name.word);
    condition_set_if(r->ctx, taken[0], CONDITION_REFUSED, taken);
}

static void queue_settings(struct reload *r)
{
    struct lease_event e = {.type = LEASE_EVENT_SETTINGS, .settings = config_lease_settings(r->config)};

    event_queue_push(&r->ctx->events, &e);
}

static bool has_any(const char *list, const char *wanted)
{
    WORDLIST_FOREACH (name, wanted)
        if (wordlist_has(list, name.word))
            return true;
    return false;
}

/*
 * Notifies the modules that use one of the changed options in @applied. Modules that are not listed here read
 * the configuration each time they need it.
 */
static void notify_parts(struct reload *r, const char *applied)
{
    log_set_level_by_name(r->config->log_level);
    queue_settings(r);
    floating_ips_reload(r->uses.floating_ips); /* always: an earlier refusal of an address may be over */
    if (has_any(applied, "health_url health_text health_timeout health_ca health_pin"))
        monitors_reload_health(r->uses.monitors);
    if (has_any(applied, "extra_hooks"))
        hooks_reload(r->uses.hooks);
    if (has_any(applied, "files ignore_lines sync"))
        monitors_reload_drift(r->uses.monitors);
    if (has_any(applied, "webhooks notify_budget"))
        notifications_reload(r->uses.notifications);
    if (has_any(applied, "http_listen http_tls_cert http_tls_key"))
        http_child_reload(r->uses.http_child);
    if (has_any(applied, SYNC_OPTIONS " ignore_lines " ENDPOINT_OPTIONS))
        sync_child_reload(r->uses.sync);
    if (has_any(applied, ENDPOINT_OPTIONS))
        endpoints_reload(r->ctx); /* last: it may run the core */
    if (wordlist_has(applied, "tls"))
        warnings_check_config(r->config);
    r->ctx->heartbeat_due = true; /* tell the other members our new priority and address */
}

static void apply_config(struct reload *r)
{
    const struct config *c = r->config;
    char applied[CONFIG_NAMES_SIZE] = "", *waiting = r->status.waits_for_restart;

    waiting[0] = '\0';
    r->wants_restart = fsio_exists(FSIO_PATH(c->run_dir, RUN_RESTART));
    clear_steps(r);
    pthread_mutex_lock(&r->ctx->config_lock);
    for (size_t i = 0; i < option_row_count; i++) {
        const struct option_row *o = &option_rows[i];

        if (config_option_digest(c, o) == config_option_digest(&r->loaded, o))
            continue;
        const struct why_fixed why = why_fixed(r, o);

        if (why.obstacle == OBSTACLE_NONE) {
            wordlist_add(applied, sizeof applied, o->name);
        } else if (warn_needs_restart(r, i, why)) {
            strbuf_append_or_cut(waiting, sizeof r->status.waits_for_restart, "%s ", o->name);
            record_pending(r, o, why);
        }
    }
    /* Apply the options only after the loop above, because why_fixed() needs the old values. */
    WORDLIST_FOREACH (name, applied)
        apply_option(r, (size_t)(option_find(name.word) - option_rows));
    pthread_mutex_unlock(&r->ctx->config_lock);
    log_info("reload", "The configuration was reloaded", NULL, "lease=%s file=%s taken=%zu waiting=%zu",
             c->name, c->file, wordlist_count(applied), wordlist_count(waiting));
    record_refusal(r);
    notify_parts(r, applied);
    config_running_save(c, r->refusal.options[0] ? NULL : &r->loaded, r->real_path);
}

static void reject_config(struct reload *r)
{
    for (size_t i = 0; i < r->errors.count; i++)
        log_error("reload", "The configuration has an error", NULL, "lease=%s mistake=%s", r->config->name,
                  LOG_QUOTE(r->errors.list[i]));
    log_error("reload", "The reload failed. Nothing has changed", "Fix the file and reload",
              "lease=%s file=%s mistakes=%zu", r->config->name, r->config->file, r->errors.count);
    utf8_copy(r->status.error, sizeof r->status.error, r->errors.list[0]);
    condition_set(r->ctx, CONDITION_CORRECTION, "", NULL);
    config_running_save(r->config, NULL, r->real_path);
}

static void on_file_read(void *userdata, void *);

static void start_reading(struct reload *r)
{
    r->pending = false;
    int error =
        -work_start(&r->reading, r->ctx->loop,
                    &(struct work_spec){.run = read_file, .task = r, .on_end = on_file_read, .userdata = r});

    if (error != 0)
        log_error("reload", "Cannot start the reload. Nothing has changed",
                  "Check the limit on processes, and reload", "lease=%s error=\"%s\"", r->config->name,
                  strerror(error));
}

/*
 * Makes the reload fail if a changed list lacks a comma. A starting sidecar tolerates that mistake. But the
 * missing comma joins two entries into one, so a reload would drop both from a list that works.
 */
static void reject_broken_list(struct reload *r)
{
    const struct option_row *o = r->errors.comma_missing ? option_find(r->errors.comma_missing) : NULL;

    if (!o || config_option_digest(r->config, o) == config_option_digest(&r->loaded, o))
        return;
    for (size_t i = 0; i < r->errors.nonfatal_count; i++)
        config_errors_add(&r->errors, CONFIG_ERROR, "%s", r->errors.nonfatal[i]);
}

static void on_file_read(void *userdata, void *)
{
    struct reload *r = userdata;

    r->status.at_s = time(NULL);
    r->status.error[0] = '\0';
    log_warnings(r);
    reject_broken_list(r);
    if (r->errors.count > 0)
        reject_config(r);
    else
        apply_config(r);
    client_repeat_rehearsal(r->ctx->client);
    r->ctx->status_due = true;
    if (r->pending)
        start_reading(r);
}

static void on_hangup(void *userdata, int signal)
{
    struct reload *r = userdata;

    (void)signal;
    if (r->reading)
        r->pending = true; /* the file may have changed during the read */
    else
        start_reading(r);
}

int reload_start(struct reload *r, struct config *config)
{
    r->config = config;
    own_address_reset(r->uses.own_address, config);
    prepare_for(r, config);
    config_refusal_load(config, &r->refusal);
    record_refusal(r);
    if (r->refusal.options[0])
        log_warning("reload", "The sidecar starts with values that a reload has refused",
                    advise("Run {enable}: it says why"), "lease=%s options=%s", config->name,
                    LOG_QUOTE(r->refusal.options));
    if (!r->ctx->job) /* only enable and check compare it */
        config_running_save(config, r->refusal.options[0] ? NULL : config, r->real_path);
    unlink(FSIO_PATH(config->run_dir, RUN_RESTART));
    return loop_watch_signal(r->ctx->loop, SIGHUP, on_hangup, r);
}
