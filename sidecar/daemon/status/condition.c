#include "daemon/status/condition.h"

#include <string.h>

#include "daemon/sidecar.h"
#include "util/log.h"
#include "util/utf8.h"

static void log_set(const struct sidecar *sc, enum condition_code code, const struct problem *problem)
{
    const struct condition_kind *kind = condition_kind(code);
    const struct condition_log *log = kind->log;

    if (!log || (kind->effects & EFFECT_UNPUBLISHED))
        return;
    log_warning(
        log->event, sc->lease.role == LEASE_LEADER && log->set_as_leader ? log->set_as_leader : log->set,
        problem->remedy[0] ? problem->remedy : NULL, "lease=%s member=%s%s why=%s", sc->config->name,
        sc->config->member, kind->effects & EFFECT_UNFIT ? " may_lead=no" : "", LOG_QUOTE(problem->text));
}

static void log_if_cleared(const struct sidecar *sc, enum condition_code code)
{
    const struct condition_kind *kind = condition_kind(code);

    CONDITIONS_FOREACH (c, &sc->conditions)
        if (condition_kind(c->code)->log == kind->log)
            return;
    if (kind->log)
        log_info(kind->log->event, kind->log->cleared, NULL, "lease=%s member=%s%s", sc->config->name,
                 sc->config->member, kind->effects & EFFECT_UNFIT ? " may_lead=yes" : "");
}

/* The list has sanitised texts, so @problem is sanitised for the comparison. */
static bool is_listed(const struct sidecar *sc, enum condition_code code, const struct problem *problem)
{
    struct problem clean;

    utf8_copy(clean.text, sizeof clean.text, problem->text);
    utf8_copy(clean.remedy, sizeof clean.remedy, problem->remedy);
    CONDITIONS_FOREACH (c, &sc->conditions)
        if (c->code == code && strcmp(c->text, clean.text) == 0 && strcmp(c->remedy, clean.remedy) == 0)
            return true;
    return false;
}

static void replace(struct sidecar *sc, enum condition_code code, const struct problem *problems,
                    size_t count)
{
    size_t before = 0, added = 0;

    CONDITIONS_FOREACH (c, &sc->conditions)
        before += c->code == code;
    for (size_t i = 0; i < count; i++) {
        if (is_listed(sc, code, &problems[i]))
            continue;
        added++;
        log_set(sc, code, &problems[i]);
    }
    if (added == 0 && count == before)
        return;
    conditions_remove(&sc->conditions, code);
    for (size_t i = 0; i < count; i++)
        conditions_add(&sc->conditions, code, problems[i].text, problems[i].remedy);
    log_if_cleared(sc, code);
    if (!(condition_kind(code)->effects & EFFECT_UNPUBLISHED) && !sc->lease.exited)
        sc->heartbeat_due = sc->status_due = true;
}

void condition_set(struct sidecar *sc, enum condition_code code, const char *text, const char *remedy)
{
    struct problem problem;

    utf8_copy(problem.text, sizeof problem.text, text);
    utf8_copy(problem.remedy, sizeof problem.remedy, remedy);
    replace(sc, code, &problem, 1);
}

void condition_clear(struct sidecar *sc, enum condition_code code)
{
    replace(sc, code, NULL, 0);
}

void condition_set_if(struct sidecar *sc, bool holds, enum condition_code code, const char *text)
{
    if (holds)
        condition_set(sc, code, text, NULL);
    else
        condition_clear(sc, code);
}

void condition_set_each(struct sidecar *sc, enum condition_code code, const struct problem *problems,
                        size_t count)
{
    while (count > 0 && !problems[count - 1].text[0])
        count--;
    replace(sc, code, problems, count);
}

bool condition_holds(const struct sidecar *sc, enum condition_code code)
{
    return conditions_find(&sc->conditions, code) != NULL;
}
