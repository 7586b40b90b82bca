/* Writes a time. */
#include "proto/base/time_text.h"

#include <stdio.h>
#include <time.h>

void time_text(int64_t ms, char out[32])
{
    time_t seconds = (time_t)(ms / 1000 - (ms % 1000 < 0));
    char text[24];
    struct tm parts;
    if (gmtime_r(&seconds, &parts) == nullptr || parts.tm_year > 8099 || parts.tm_year < -1900) {
        snprintf(out, 32, "%lld", (long long)ms);
        return;
    }
    strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &parts);
    snprintf(out, 32, "%s.%03dZ", text, (int)(ms - (int64_t)seconds * 1000));
}
