#include "controller/proc/reap.h"

#include <pthread.h>
#include <sys/wait.h>

/* Global, because children belong to the whole process. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pid_t unreaped[REAP_MAX];
static unsigned unreaped_count;

void reap_later(pid_t pid)
{
    pthread_mutex_lock(&lock);
    if (unreaped_count < REAP_MAX)
        unreaped[unreaped_count++] = pid;
    pthread_mutex_unlock(&lock);
}

unsigned reap_and_count_left(void)
{
    unsigned left = 0;

    pthread_mutex_lock(&lock);
    for (unsigned i = 0; i < unreaped_count; i++)
        if (waitpid(unreaped[i], NULL, WNOHANG) == 0)
            unreaped[left++] = unreaped[i];
    unreaped_count = left;
    pthread_mutex_unlock(&lock);
    return left;
}
