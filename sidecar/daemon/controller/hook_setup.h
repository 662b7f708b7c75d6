#pragma once
/*
 * The settings that all hooks share, including precheck and notify. Any thread may call these functions,
 * because a reload changes nothing that they read.
 */
#include "controller/hook/hook.h"
#include "daemon/context.h"

static inline struct hook_facts hook_setup_facts(const struct context *ctx)
{
    struct hook_facts facts = config_hook_facts(ctx->config);

    facts.promote_cgroup = ctx->cgroups.controller;
    return facts;
}

static inline struct hook_spec hook_setup_spec(const struct context *ctx, enum hook_kind kind,
                                               const char *path, const char *cgroup, uint64_t budget_ns)
{
    return (struct hook_spec){.kind = kind,
                              .path = path,
                              .launcher = ctx->launcher_path,
                              .cgroup = cgroup[0] ? cgroup : NULL,
                              .page_fd = -1,
                              .budget_ns = budget_ns};
}
