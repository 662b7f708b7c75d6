/* Preloaded: while the file $ONE_THREAD exists, a process gets only its first further thread. */
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

int pthread_create(pthread_t *thread, const pthread_attr_t *attr, void *(*start_routine)(void *), void *arg)
{
    static atomic_uint calls;
    typeof(pthread_create) *real = dlsym(RTLD_NEXT, "pthread_create");
    const char *path = getenv("ONE_THREAD");

    return calls++ > 0 && path && access(path, F_OK) == 0 ? EAGAIN : real(thread, attr, start_routine, arg);
}
