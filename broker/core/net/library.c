/* Loads a shared library. */
#include "broker/core/net/library.h"

#include <dlfcn.h>
#include <string.h>

const char *library_load(const char *file, const struct library_function *functions, size_t count)
{
    void *library = dlopen(file, RTLD_NOW | RTLD_LOCAL);
    if (library == nullptr)
        return dlerror();
    for (size_t i = 0; i < count; i++) {
        void *address = dlsym(library, functions[i].name);
        if (address == nullptr)
            return dlerror();
        memcpy(functions[i].pointer, &address, sizeof(address));
    }
    return nullptr;
}
