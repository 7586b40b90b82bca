/* A UUID as registries and records show it. Kafka's own ids are shown in base64. */
#pragma once

#include "proto/base/buffer.h"

/* Appends text such as 123e4567-e89b-42d3-a456-426614174000. */
static inline void guid_append(struct buffer *out, const uint8_t bytes[static 16])
{
    char text[36], *at = text;
    for (int i = 0; i < 16; i++) {
        if (i >= 4 && i <= 10 && i % 2 == 0)
            *at++ = '-';
        *at++ = "0123456789abcdef"[bytes[i] >> 4];
        *at++ = "0123456789abcdef"[bytes[i] & 15];
    }
    buffer_append(out, text, sizeof(text));
}
