#pragma once
/*
 * Loads a shared library at its first use. Linked, libcurl and libmicrohttpd would bring 25 more libraries
 * into each start of the program, and more than double its time.
 *
 *     #define FUNCTIONS(X) X(foo_open) X(foo_close)
 *     LIBRARY_DEFINE(foo, "libfoo.so.1", FUNCTIONS);
 *
 * Once foo_load() has returned NULL, foo.foo_open() works. Otherwise it returns why it does not. It can
 * block, and any thread may call it.
 */
#include <pthread.h>
#include <stddef.h>

#define LIBRARY_ERROR_SIZE 200

/* @names ends with NULL. @ret_error stays empty if all were found. */
void library_load(const char *soname, const char *const *names, void **ret_functions,
                  char ret_error[LIBRARY_ERROR_SIZE]);

#define LIBRARY_POINTER(function) typeof(function) *(function);
#define LIBRARY_NAME(function)    #function,

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @name
#define LIBRARY_DEFINE(name, soname, FUNCTIONS)                                                              \
    static struct {                                                                                          \
        FUNCTIONS(LIBRARY_POINTER)                                                                           \
    } name;                                                                                                  \
    static char name##_error[LIBRARY_ERROR_SIZE];                                                            \
    static void name##_open(void)                                                                            \
    {                                                                                                        \
        library_load(soname, (const char *const[]){FUNCTIONS(LIBRARY_NAME) NULL}, (void **)&name,            \
                     name##_error);                                                                          \
    }                                                                                                        \
    static const char *name##_load(void)                                                                     \
    {                                                                                                        \
        static pthread_once_t once = PTHREAD_ONCE_INIT;                                                      \
                                                                                                             \
        pthread_once(&once, name##_open);                                                                    \
        return name##_error[0] ? name##_error : NULL;                                                        \
    }                                                                                                        \
    static_assert(sizeof name % sizeof(void *) == 0, "it is filled as an array")
// NOLINTEND(bugprone-macro-parentheses)
