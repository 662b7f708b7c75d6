#include "daemon/status/condition.h"

#include <string.h>

#include "util/log.h"
#include "util/utf8.h"

static void log_set(const struct context *ctx, enum condition_code code, const struct problem *problem)
{
    const struct condition_kind *kind = condition_kind(code);
    const struct condition_log *log = kind->log;

    if (!log || (kind->effects & EFFECT_UNPUBLISHED))
        return;
    log_warning(
        log->event, ctx->lease->role == LEASE_LEADER && log->set_as_leader ? log->set_as_leader : log->set,
        problem->remedy[0] ? problem->remedy : NULL, "lease=%s member=%s%s why=%s", ctx->config->name,
        ctx->config->member, kind->effects & EFFECT_UNFIT ? " may_lead=no" : "", LOG_QUOTE(problem->text));
}

static void log_if_cleared(const struct context *ctx, enum condition_code code)
{
    const struct condition_kind *kind = condition_kind(code);

    CONDITIONS_FOREACH (c, &ctx->conditions)
        if (condition_kind(c->code)->log == kind->log)
            return;
    if (kind->log)
        log_info(kind->log->event, kind->log->cleared, NULL, "lease=%s member=%s%s", ctx->config->name,
                 ctx->config->member, kind->effects & EFFECT_UNFIT ? " may_lead=yes" : "");
}

/* The list has sanitised texts, so @problem is sanitised for the comparison. */
static bool is_listed(const struct context *ctx, enum condition_code code, const struct problem *problem)
{
    const struct problem clean = problem_printable(problem);

    CONDITIONS_FOREACH (c, &ctx->conditions)
        if (c->code == code && strcmp(c->text, clean.text) == 0 && strcmp(c->remedy, clean.remedy) == 0)
            return true;
    return false;
}

static void replace(struct context *ctx, enum condition_code code, const struct problem *problems,
                    size_t count)
{
    size_t before = 0, added = 0;

    CONDITIONS_FOREACH (c, &ctx->conditions)
        before += c->code == code;
    for (size_t i = 0; i < count; i++) {
        if (is_listed(ctx, code, &problems[i]))
            continue;
        added++;
        log_set(ctx, code, &problems[i]);
    }
    if (added == 0 && count == before)
        return;
    conditions_remove(&ctx->conditions, code);
    for (size_t i = 0; i < count; i++)
        conditions_add(&ctx->conditions, code, problems[i].text, problems[i].remedy);
    log_if_cleared(ctx, code);
    if (!(condition_kind(code)->effects & EFFECT_UNPUBLISHED) && !ctx->lease->exited)
        ctx->heartbeat_due = ctx->status_due = true;
}

void condition_set(struct context *ctx, enum condition_code code, const char *text, const char *remedy)
{
    struct problem problem;

    utf8_copy(problem.text, sizeof problem.text, text);
    utf8_copy(problem.remedy, sizeof problem.remedy, remedy);
    replace(ctx, code, &problem, 1);
}

void condition_clear(struct context *ctx, enum condition_code code)
{
    replace(ctx, code, NULL, 0);
}

void condition_set_if(struct context *ctx, bool holds, enum condition_code code, const char *text)
{
    if (holds)
        condition_set(ctx, code, text, NULL);
    else
        condition_clear(ctx, code);
}

void condition_set_each(struct context *ctx, enum condition_code code, const struct problem *problems,
                        size_t count)
{
    while (count > 0 && !problems[count - 1].text[0])
        count--;
    replace(ctx, code, problems, count);
}

bool condition_holds(const struct context *ctx, enum condition_code code)
{
    return conditions_find(&ctx->conditions, code) != NULL;
}
