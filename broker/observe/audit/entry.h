/* What the files of this folder share. */
#pragma once

#include "broker/core/requests/request.h"

struct audit {
    struct events *events;
    struct request *req;
    const char *operation; /* if there is no `req` */
    const char *kind;
    bool unanswered; /* the client left before the result was known */
    int refused;     /* entries so far */
    /* These fields are for the next entry. The texts are pairs of keys and values. */
    struct buffer change, before;
    int16_t err;
    bool done;    /* at least one part of it succeeded */
    int left_out; /* refused parts that had no room */
    bool always;  /* it is logged whatever the log level is */
};

#define AUDITED(name, key, kind)                                                                   \
    void audit_##name(struct audit *a, const struct name##_request *in,                            \
                      const struct name##_response *out);
#include "broker/observe/audit/audit.def"
#undef AUDITED

/* Defines one of these functions. After an error of the whole request, the answer may have fewer
 * items than the request. */
#define AUDIT(name)                                                                                \
    void audit_##name(struct audit *a, const struct name##_request *in [[maybe_unused]],           \
                      const struct name##_response *out)

/* Appends a blank and a pair to one of the texts. */
void audit_add(struct buffer *text, const char *fmt, ...) PRINTF(2, 3);
/* Adds one part of the next entry, such as a partition, with its result. Refused parts are only
 * counted once the first line is full. */
void audit_part(struct audit *a, int16_t err, const char *fmt, ...) PRINTF(3, 4);
/* Writes the entry. If `err` is ERR_NONE, the result comes from the parts. `details` is for the
 * event. */
void audit_entry(struct audit *a, int16_t err, const char *resource, struct slice name,
                 const char *details);
