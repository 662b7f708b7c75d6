#pragma once
/*
 * The two processes above a part of a promote hook (controller/proc/tree.h).
 *
 * The outer supervisor is the sidecar's child. It writes the controller's log (controller/controller_log.h).
 * After the end of the supervisor it kills all remaining processes, and exits. The supervisor is the hook's
 * parent. It forwards the hook's output and reports the hook's end. It stays until every process that the
 * hook started has ended. If one of the two is killed, the other kills the tree.
 */
/*
 * Forks the single-threaded caller into three processes, and returns in the process that will run the hook.
 * @record is the path of the tree's record. @report_fd is the write end of a pipe for struct child_report. If
 * the read end is closed, an unfinished hook is killed with all that it started. The hook's output goes to
 * the caller's stdout. What is printed after the hook's end goes to the controller's log.
 *
 * Unless @output_fd is -1, the hook keeps the caller's session, priority and descriptors instead. The
 * supervisors then leave that session after their fork, and have @output_fd as their stdout.
 *
 * *@cgroup is the cgroup for the hook, or NULL. It becomes NULL if the hook's process is already there.
 *
 * Returns 0 or a negative errno. -EBUSY: processes of the last promote still run.
 */
int supervise_fork(const char *record, int report_fd, int output_fd, const char **cgroup);
