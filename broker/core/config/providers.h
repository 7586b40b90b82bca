/* Kafka's config.providers, for the settings of a node and of a client. */
#pragma once

#include "proto/base/buffer.h"

/* The settings that declare the providers. */
struct providers {
    const char *(*find)(const void *settings, const char *key); /* NULL: it is not set */
    const void *settings;
};

/* Returns true for config.providers and the keys that begin so. */
bool config_is_provider(const char *name);
/* Appends `text` with ${env:HOST} and the like replaced. *variable is the last one that was looked
 * up, or null if there is none. Returns NULL, or why that variable has no value. */
[[nodiscard]] const char *providers_fill_in(const struct providers *p, const char *text,
                                            struct buffer *out, struct slice *variable);
