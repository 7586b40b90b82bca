/* Which step of a move needs which request of the source, and in which versions. */
#pragma once

#include "broker/features/mirror/task/task.h"

struct source_need {
    int16_t api_key, version_min, version_max;
    const char *step;    /* what is not possible without it; NULL: `check` does not say */
    const char *without; /* the word of --without that leaves this step out */
    bool is_optional;    /* the move works without this step */
};

/* A request that is not in the table is Millrace's own, and has version 0. */
struct source_need source_need_of(int16_t api_key);
/* Names each step that a broker of the source does not serve. Returns false after a problem. */
bool requests_check(struct mirror_task *task, const struct metadata_response *m);
