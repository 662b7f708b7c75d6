#pragma once
/*
 * Computes the answer of a shipped check hook without running the hook.
 *
 * Checks run all day, on every member. A shell script and its children cost more CPU time than everything
 * else on an idle member. hooks/process and hooks/systemd say "running" if a process of the controller lives,
 * and otherwise "stopped". A few system calls give the same answer.
 *
 * This applies only to exact copies of the shipped files. A hook still runs if it was changed, wraps a
 * shipped hook, or shares a folder with other hooks. A shipped hook also runs if the answer is unexpected. We
 * expect "running" on the leader, and "stopped" on a follower.
 *
 * Reading the environment of a hung process can hang. Do not call this from a thread that must not wait.
 */
#include "hook/hook.h"

enum shipped_kind { SHIPPED_NONE, SHIPPED_PROCESS, SHIPPED_SYSTEMD };

/* Which shipped hook is @path? */
enum shipped_kind shipped_kind(const char *path);

/* HOOK_OK or HOOK_STOPPED: the check hook would say the same. HOOK_NOT_RUN: run it. */
enum hook_outcome shipped_check(enum shipped_kind kind, const struct hook_facts *facts);
