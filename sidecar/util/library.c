#include "util/library.h"

#include <dlfcn.h>
#include <stdio.h>

void library_load(const char *soname, const char *const *names, void **ret_functions,
                  char ret_error[LIBRARY_ERROR_SIZE])
{
    void *library = dlopen(soname, RTLD_NOW | RTLD_LOCAL);
    bool found = library != NULL;

    for (size_t i = 0; found && names[i]; i++)
        found = (ret_functions[i] = dlsym(library, names[i])) != NULL;
    if (!found)
        snprintf(ret_error, LIBRARY_ERROR_SIZE, "%s", dlerror());
}
