/* The arguments of a call, from its path, its query or its body. A wrong one fails the call. */
#pragma once

#include "broker/console/call.h"
#include "proto/text/position.h"

/* Reads the body, and refuses names that the route does not have: a misspelled dry_run must not
 * delete anything. */
[[nodiscard]] bool arguments_check(struct call *c);

/* Returns NULL if it is not given, or null. The parameter `name` replaces a "-" in the path,
 * because a path cannot hold every name. */
const struct json *argument(const struct call *c, const char *name);
/* Returns a string, a number or a boolean as text with a zero behind it; a null slice for NULL. */
struct slice argument_scalar(struct call *c, const struct json *value);
struct slice argument_text(struct call *c, const char *name);
struct slice argument_needed(struct call *c, const char *name); /* never null */
/* These return -1 if it is not given. */
int64_t argument_whole(struct call *c, const struct json *value, int64_t min, int64_t max);
int32_t argument_number(struct call *c, const char *name, int32_t min, int32_t max);
int64_t argument_time_ms(struct call *c, const char *name);
int argument_choice(struct call *c, const char *name, const char *words); /* "a, b": 0 or 1 */
bool argument_flag(struct call *c, const char *name, bool otherwise);
/* Reads oldest, newest, offset:N or time:T. With `shifts` also shift:N, as POSITION_STORED. */
struct position argument_position(struct call *c, const char *name, bool shifts);

/* The argument `topic`, which has to exist, and which the caller has to be allowed to see. NULL: it
 * is not given, or the call has failed. */
const struct image_topic *argument_topic(struct call *c);
/* The arguments `partition` and `broker`, which have to exist. -1: not given. */
int32_t argument_partition(struct call *c, const struct image_topic *topic);
int32_t argument_broker(struct call *c);
