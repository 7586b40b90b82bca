/*
 * Shared libraries that only some settings need. They are loaded when such a setting is read, so
 * other nodes neither load them nor need them. A library stays loaded until the process ends.
 */
#pragma once

#include <stddef.h>

#include "proto/base/check.h"

/* For a list of functions, F(name) …: the fields of a struct, and rows for library_load() that fill
 * the struct at `library`. The types come from the library's headers. */
#define LIBRARY_FIELD(name) typeof(name) *name;
#define LIBRARY_ROW(name)   {#name, &library->name},

struct library_function {
    const char *name;
    void *pointer; /* gets the function's address */
};

/* Returns NULL, or why that is not possible. The text is valid until the thread's next call. */
[[nodiscard]] const char *library_load(const char *file, const struct library_function *functions,
                                       size_t count);
