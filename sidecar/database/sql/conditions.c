#include "database/sql/conditions.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "database/sql/rows.h"
#include "util/macro.h"
#include "util/utf8.h"

#define BLOCKS_START  (EFFECT_UNFIT | EFFECT_SPARES_ADOPTION)
#define START_PROBLEM (BLOCKS_START | EFFECT_START_PROBLEM | EFFECT_CANNOT_START)
#define CANNOT_START  "Its controller cannot start: ", "."
#define BY_PRECHECK   "Its precheck does not let it lead: "

static const struct condition_log startable = {
    "startable", "The controller cannot start on this host. This member cannot be elected",
    "The controller could not start on this host again. This member keeps leading, but cannot be elected "
    "again",
    "The controller can start on this host again"};
static const struct condition_log drained = {
    "drained", "An operator has drained this member. It cannot be elected",
    "An operator has drained this member. It keeps leading until a step-down, and is not elected again",
    "This member is no longer drained"};
static const struct condition_log selftest = {
    "selftest", "This cluster has not passed the selftest. No member can be elected", NULL,
    "This cluster has passed the selftest"};
static const struct condition_log precheck = {
    "precheck", "The precheck hook failed. This member cannot be elected", NULL, "The precheck hook passed"};
static const struct condition_log rehearsal = {
    "rehearsal", "The rehearsal of a takeover has failed. A real one may fail, too",
    "The rehearsal of a claim has failed. This member keeps leading, but a restart may fail",
    "No rehearsal fails any more"};
static const struct condition_log lookup = {
    "lookup", "The name of an endpoint cannot be resolved. Its last addresses are used", NULL,
    "The names of the endpoints can be resolved again"};
static const struct condition_log own_address = {
    "address", "This host has lost its address in the network, so the list shows none", NULL,
    "This host no longer lacks its address"};

static const struct condition_log unlisted_node = {
    "node-unlisted", "The cluster has a node that endpoints lacks. A long write stall stops the controller",
    NULL, "No node is known to be missing from endpoints any more"};
static const struct condition_log quick_unused = {
    "quick-ttl-unused", "This member does not use its quick ttl. A failover can take the whole ttl", NULL,
    "Nothing is known to keep this member from using its quick ttl any more"};
static const struct condition_log timer_idle = {"timer-idle",
                                                "A timer has no next run, so its job will not run again",
                                                NULL, "No timer is known to lack its next run any more"};

static const struct condition_kind kinds[CONDITION_CODES] = {
    [CONDITION_NONE] = {""},

    [CONDITION_DRAINED] = {"drained", EFFECT_UNFIT, "It is drained: ", NULL, &drained},
    [CONDITION_NODE_UNCHECKED] = {"node-unchecked", EFFECT_UNFIT | EFFECT_UNPUBLISHED,
                                  "It has not asked the database node that its controller uses yet."},
    [CONDITION_NODE_SILENT] = {"node-silent", EFFECT_UNFIT | EFFECT_CANNOT_START,
                               "The database node that its controller uses does not answer: "},
    [CONDITION_SELFTEST] = {"selftest", EFFECT_UNFIT, NULL, ".", &selftest},
    [CONDITION_WATCHDOG] = {"watchdog", EFFECT_UNFIT | EFFECT_CANNOT_START,
                            "It leads only with a watchdog, and "},
    [CONDITION_PACKAGE] = {"package", START_PROBLEM, CANNOT_START},
    [CONDITION_START_CHECK] = {"start-check", START_PROBLEM, CANNOT_START, &startable},
    [CONDITION_READ_ONLY] = {"read-only", START_PROBLEM, CANNOT_START, &startable},
    [CONDITION_ADDRESS] = {"address", START_PROBLEM, CANNOT_START, &startable},
    [CONDITION_TRACKED_UNIT] = {"tracked-unit", BLOCKS_START | EFFECT_START_PROBLEM, CANNOT_START},
    [CONDITION_FILES] = {"files", BLOCKS_START, CANNOT_START},
    [CONDITION_FILES_UNCHECKED] = {"files-unchecked", BLOCKS_START | EFFECT_UNPUBLISHED, NULL, "."},
    [CONDITION_START_UNCHECKED] = {"start-unchecked", BLOCKS_START | EFFECT_UNPUBLISHED,
                                   "It has not checked yet whether its controller can start."},
    [CONDITION_PRECHECK_UNCHECKED] = {"precheck-unchecked", EFFECT_UNFIT | EFFECT_UNPUBLISHED,
                                      BY_PRECHECK "it has not answered yet", NULL, &precheck},
    [CONDITION_PRECHECK] = {"precheck", EFFECT_UNFIT, BY_PRECHECK, NULL, &precheck},
    [CONDITION_OTHER_LEASE] = {"other-lease", BLOCKS_START, "It follows another lease: ", "."},

    [CONDITION_ROGUE] = {"rogue", EFFECT_WARNS, "A copy of the controller runs on it outside the lease: "},
    [CONDITION_COPY_SEARCH] = {"copy-search", EFFECT_WARNS,
                               "It cannot search for copies of the controller: "},
    [CONDITION_PID_DIRECTORY] = {"pid-directory", EFFECT_WARNS, "It does not know who must own ",
                                 ", which is missing. A start would make it for root"},

    [CONDITION_CANNOT_CLAIM] = {"cannot-claim", EFFECT_WARNS | EFFECT_RANKS_LAST,
                                "It could not claim the lease: a rehearsal failed on ", NULL, &rehearsal},
    [CONDITION_REHEARSAL] = {"rehearsal-failed", EFFECT_WARNS, "A rehearsal of its claim failed on ", NULL,
                             &rehearsal},
    [CONDITION_LOOKUP] = {"name-unresolved", EFFECT_WARNS, "It cannot resolve ",
                          ". It uses the last known addresses", &lookup},
    [CONDITION_ADDRESS_GONE] = {"own-address-gone", EFFECT_WARNS, "It has lost its address in ",
                                ", so clients cannot be sent to it", &own_address},
    [CONDITION_ADDRESS_STALE] = {"own-address-stale", EFFECT_WARNS,
                                 "Its hooks have run before it got the address "},
    [CONDITION_UNLISTED_NODE] = {"node-unlisted", EFFECT_WARNS, "Its endpoints lack ",
                                 " node(s) of the cluster, so a long write stall stops the controller",
                                 &unlisted_node},
    [CONDITION_QUICK_UNUSED] = {"quick-ttl-unused", EFFECT_WARNS,
                                "It does not use its quick_ttl, so a failover takes up to ", NULL,
                                &quick_unused},
    [CONDITION_TIMER_IDLE] = {"timer-idle", EFFECT_WARNS, "Its timer ", " should repeat, but has no next run",
                              &timer_idle},
    [CONDITION_HTTP] = {"http-off", EFFECT_WARNS, "It does not serve HTTP at "},

    [CONDITION_WITHHELD] = {"withheld", EFFECT_STEP},
    [CONDITION_CORRECTION] = {"correction", EFFECT_STEP},
    [CONDITION_ENABLE] = {"enable", EFFECT_STEP},
    [CONDITION_REFUSED] = {"refused", EFFECT_STEP},
    [CONDITION_FILES_OFF] = {"files-off", EFFECT_STEP},
    [CONDITION_SEED] = {"seed", EFFECT_STEP},
    [CONDITION_DECLARATION] = {"declaration", EFFECT_STEP},
    [CONDITION_PID_FILE] = {"pid-file", EFFECT_STEP},
    [CONDITION_DATABASE] = {"files-database", EFFECT_STEP},
    [CONDITION_EXCLUDE] = {"files-exclude", EFFECT_STEP},
    [CONDITION_SIDECAR_RESTART] = {"sidecar-restart", EFFECT_STEP},
    [CONDITION_CONTROLLER_RESTART] = {"controller-restart", EFFECT_STEP},
    [CONDITION_LINK] = {"files-link", EFFECT_STEP},
    [CONDITION_HANDOVER] = {"handover", EFFECT_STEP},

    [CONDITION_OTHER] = {"other", EFFECT_WARNS},
};

static_assert(CONDITION_CODES + LEASE_ENDPOINTS_MAX <= CONDITIONS_MAX, "the list has room for all");

const struct condition_kind *condition_kind(enum condition_code code)
{
    return &kinds[code];
}

enum condition_code condition_code_of(const char *name)
{
    for (enum condition_code code = 0; code < CONDITION_CODES; code++)
        if (strcmp(name, kinds[code].name) == 0)
            return code;
    return CONDITION_OTHER;
}

bool condition_has_effect(const struct problem *c, unsigned effects)
{
    return kinds[c->code].effects & effects;
}

const char *condition_sentence(const struct problem *c, char *buf, size_t size)
{
    snprintf(buf, size, "%s%s%s", kinds[c->code].before ?: "", c->text, kinds[c->code].after ?: "");
    utf8_sanitise(buf); /* a character may have been cut */
    return buf;
}

bool condition_is_sentence(enum condition_code code, const char *text, const char *sentence)
{
    const char *before = kinds[code].before ?: "";

    return starts_with(sentence, before) && starts_with(sentence + strlen(before), text);
}

const char *condition_claim_error(const char *sentence)
{
    const char *before = kinds[CONDITION_CANNOT_CLAIM].before;
    const char *error = strstr(sentence + (starts_with(sentence, before) ? strlen(before) : 0), ": ");

    return error ? error + strlen(": ") : "";
}

/* ---------------------------------------------------------------- the list */

void conditions_add(struct conditions *all, enum condition_code code, const char *text, const char *remedy)
{
    size_t at = all->count;

    if (code == CONDITION_NONE || all->count == CONDITIONS_MAX)
        return;
    for (all->count++; at > 0 && all->list[at - 1].code > code; at--)
        all->list[at] = all->list[at - 1];
    all->list[at].code = code;
    utf8_copy(all->list[at].text, PROBLEM_TEXT_SIZE, text);
    utf8_copy(all->list[at].remedy, PROBLEM_TEXT_SIZE, remedy);
}

void conditions_remove(struct conditions *all, enum condition_code code)
{
    size_t kept = 0;

    CONDITIONS_FOREACH (c, all)
        if (c->code != code)
            memmove(&all->list[kept++], c, sizeof *c);
    all->count = kept;
}

const struct problem *conditions_find(const struct conditions *all, enum condition_code code)
{
    CONDITIONS_FOREACH (c, all)
        if (c->code == code)
            return c;
    return NULL;
}

const struct problem *conditions_first(const struct conditions *all, unsigned effects)
{
    CONDITIONS_FOREACH (c, all)
        if (condition_has_effect(c, effects))
            return c;
    return NULL;
}

bool conditions_allow_election(const struct conditions *all, bool adopts)
{
    CONDITIONS_FOREACH (c, all)
        if (condition_has_effect(c, EFFECT_UNFIT) &&
            !(adopts && condition_has_effect(c, EFFECT_SPARES_ADOPTION)))
            return false;
    return true;
}

bool conditions_prevent_start(const struct conditions *all, bool after_package)
{
    CONDITIONS_FOREACH (c, all)
        if (condition_has_effect(c, EFFECT_CANNOT_START) &&
            !(after_package && condition_has_effect(c, EFFECT_START_PROBLEM)))
            return true;
    return false;
}

/* ---------------------------------------------------------------- the published JSON */

/* False: the list does not fit with texts of up to @limit bytes. */
static bool encode_cut(const struct conditions *all, size_t limit, char ret[CONDITIONS_JSON_SIZE])
{
    json_auto_t *array = json_array();

    CONDITIONS_FOREACH (c, all)
        if (!condition_has_effect(c, EFFECT_UNPUBLISHED))
            json_array_append_new(array, json_pack("{s:s, s:s%, s:s%}", "code", kinds[c->code].name, "text",
                                                   c->text, utf8_fit_length(c->text, limit), "remedy",
                                                   c->remedy, utf8_fit_length(c->remedy, limit)));
    size_t length = json_array_size(array) ? json_dumpb(array, ret, CONDITIONS_JSON_SIZE, JSON_COMPACT) : 0;

    ret[length < CONDITIONS_JSON_SIZE ? length : 0] = '\0';
    return length < CONDITIONS_JSON_SIZE;
}

void conditions_encode(const struct conditions *all, char ret_json[CONDITIONS_JSON_SIZE])
{
    size_t limit = PROBLEM_TEXT_SIZE;

    while (!encode_cut(all, limit, ret_json) && limit > 0)
        limit = limit * 3 / 4;
}

void conditions_decode(const char *json, struct conditions *ret)
{
    json_auto_t *array = json[0] ? json_loads(json, 0, NULL) : NULL;
    const char *name, *text, *remedy;

    ret->count = 0;
    for (size_t i = 0; i < json_array_size(array); i++)
        if (json_unpack(json_array_get(array, i), "{s:s, s:s, s:s}", "code", &name, "text", &text, "remedy",
                        &remedy) == 0)
            conditions_add(ret, condition_code_of(name), text, remedy);
}
