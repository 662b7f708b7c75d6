/* status --is-leader: the answer of /leader as an exit code, for any user (R34). Only a mistake prints. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cli/check/status_file.h"
#include "cli/cli.h"
#include "controller/controller.h"
#include "lease/state/leader_file.h"
#include "report/view.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/unreadable.h"

/* The sidecar goes on leading while its file has a mistake, or is closed to this user. */
static int find_run_dir(const struct cli_options *o, struct config *c)
{
    static struct config_errors errors;
    char lease[CONFIG_PATH_MAX];

    if (config_load(o->config_path, NULL, c, &errors) == 0)
        return CLI_OK;
    if (!c->name[0] && !session_lease_is_new(o, lease) && session_lease_of_config(o->config_path, lease))
        format_text(c->run_dir, sizeof c->run_dir, "/run/galera-lease/%s", lease);
    if (c->run_dir[0] && access(FSIO_PATH(c->run_dir, "status.json"), F_OK) == 0)
        return CLI_OK;
    return session_load_config(o, false, c); /* prints why */
}

static bool status_says_leader(const struct config *c)
{
    long long age_s;
    bool fresh;
    json_auto_t *status = status_file_read(c, &age_s, &fresh);

    return status && fresh && strcmp(status_file_text(status, "role"), "leader") == 0;
}

static int ask_sidecar(const struct config *c)
{
    static struct view view;
    const char *path = FSIO_PATH(c->run_dir, CONTROLLER_LEADER_FILE);
    struct leader_times times = {0};
    bool needs_file = status_says_leader(c); /* a silent "no" would then stop the job on all hosts */
    int r = leader_file_read(path, &times);

    if (r < 0 && r != -ENOENT)
        return output_fail(CLI_FAILED,
                           "it is unknown whether this member leads: cannot read %s: %s\n"
                           "      do: let this user enter run_dir, and read that file",
                           path, strerror(-r));
    if (r == -ENOENT && needs_file)
        return output_fail(CLI_FAILED,
                           "it is unknown whether this member leads: %s is missing\n"
                           "      do: restart a sidecar that is older than 0.5.0. Else see its log",
                           path);
    struct view_now now = {.clocks = times.at};

    view.leads = r > 0;
    view.lead_until_fast_ns = times.until_fast_ns;
    clocks_sample(&now.clocks);
    return view_is_leader(&view, &now) ? CLI_OK : CLI_NO_LEADER;
}

int verb_status_is_leader(const struct cli_options *o)
{
    static struct config config;

    if (o->json)
        return output_verb_fail(CLI_USAGE, "status", "--is-leader prints nothing: leave out --json");
    int r = find_run_dir(o, &config);

    if (r == CLI_OK)
        r = ask_sidecar(&config);
    unreadable_take(); /* no other file matters for the answer */
    return r;
}
