/* See file_names.h. */
#include "replication/log/files/file_names.h"

#include <string.h>

constexpr int NAME_DIGITS = 20;

bool log_parse_name(const char *name, const char *suffix, int64_t *offset)
{
    uint64_t value = 0;
    for (int i = 0; i < NAME_DIGITS; i++) {
        if (name[i] < '0' || name[i] > '9' || value > INT64_MAX / 10)
            return false;
        value = value * 10 + (uint64_t)(name[i] - '0');
    }
    *offset = (int64_t)value;
    return value <= INT64_MAX && strcmp(name + NAME_DIGITS, suffix) == 0;
}

bool file_name_ends_with(const char *name, const char *suffix)
{
    size_t n = strlen(name), s = strlen(suffix);
    return n > s && strcmp(name + n - s, suffix) == 0;
}
