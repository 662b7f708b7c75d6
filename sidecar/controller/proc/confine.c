#include "controller/proc/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/audit.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pwd.h>
#include <signal.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "util/macro.h"

#define NOBODY 65534

#if defined(__x86_64__) && !defined(__ILP32__)
#define ARCHITECTURE AUDIT_ARCH_X86_64
#elif defined(__AARCH64EL__)
#define ARCHITECTURE AUDIT_ARCH_AARCH64
#endif

#ifdef ARCHITECTURE

#define LOAD(field)    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define RETURN(action) BPF_STMT(BPF_RET | BPF_K, action)
#define REFUSE         RETURN(SECCOMP_RET_ERRNO | EPERM)
#define ALLOW(call)    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_##call, 0, 1), RETURN(SECCOMP_RET_ALLOW)

/*
 * Allows only the listed system calls. Any other fails with EPERM, and does not kill the process: a newer
 * library may try a call that it can do without.
 */
static bool install_filter(void)
{
    /* clang-format off */
    static struct sock_filter filter[] = {
        LOAD(arch), BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ARCHITECTURE, 1, 0), REFUSE,
        LOAD(nr),
        /* connections */
        ALLOW(accept4), ALLOW(read), ALLOW(write), ALLOW(writev), ALLOW(recvfrom), ALLOW(recvmsg),
        ALLOW(sendto), ALLOW(sendmsg), ALLOW(getsockopt), ALLOW(setsockopt), ALLOW(getsockname),
        ALLOW(getpeername), ALLOW(shutdown), ALLOW(close),
        /* waiting */
        ALLOW(ppoll), ALLOW(epoll_create1), ALLOW(epoll_ctl), ALLOW(epoll_pwait), ALLOW(eventfd2),
        ALLOW(futex), ALLOW(sched_yield), ALLOW(clock_nanosleep), ALLOW(restart_syscall),
        /* memory */
        ALLOW(brk), ALLOW(mmap), ALLOW(mremap), ALLOW(munmap), ALLOW(mprotect), ALLOW(madvise),
        /* the process itself; readlink tells whether its program was replaced */
        ALLOW(clock_gettime), ALLOW(gettimeofday), ALLOW(getrandom), ALLOW(getpid), ALLOW(gettid),
        ALLOW(rt_sigprocmask), ALLOW(rt_sigreturn), ALLOW(exit), ALLOW(exit_group), ALLOW(readlinkat),
#ifdef __x86_64__
        ALLOW(poll), ALLOW(epoll_wait), ALLOW(time), ALLOW(readlink),
#endif
        /* fcntl only for flags: F_SETOWN would send signals */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fcntl, 1, 0), REFUSE,
        LOAD(args[1]), BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, F_SETFL, 0, 1), REFUSE,
        RETURN(SECCOMP_RET_ALLOW),
    };
    /* clang-format on */
    const struct sock_fprog program = {.len = ARRAY_SIZE(filter), .filter = filter};

    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

#else

static bool install_filter(void)
{
    return false;
}

#endif

/* False: we are still root. A container may have no other user, or may not allow a change. */
static bool drop_root(void)
{
    const struct passwd *user = getpwnam(CONFINE_USER);
    uid_t uid = user && user->pw_uid != 0 ? user->pw_uid : NOBODY;
    gid_t gid = user && user->pw_gid != 0 ? user->pw_gid : NOBODY;

    return setgroups(0, NULL) == 0 && setresgid(gid, gid, gid) == 0 && setresuid(uid, uid, uid) == 0;
}

/* A sidecar that is not root may have capabilities, too. */
static int drop_capabilities(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {};

    return (int)syscall(SYS_capset, &header, none);
}

int confine_self(pid_t parent)
{
    int gaps = (getuid() == 0 || geteuid() == 0) && !drop_root() ? CONFINE_STILL_ROOT : 0;

    /* After drop_root(): a change of user resets PR_SET_DUMPABLE and PR_SET_PDEATHSIG. */
    if (chdir("/") < 0 || drop_capabilities() < 0 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ||
        prctl(PR_SET_DUMPABLE, 0) < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0)
        return -errno;
    if (getppid() != parent)
        return -ESRCH;
    return install_filter() ? gaps : gaps | CONFINE_NO_FILTER;
}
