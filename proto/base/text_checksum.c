/* Makes and checks the checksum line of a text. */
#include "proto/base/text_checksum.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/crc32c.h"

#define KEY "checksum="

static void line_make(uint32_t crc, char line[TEXT_CHECKSUM_SIZE])
{
    snprintf(line, TEXT_CHECKSUM_SIZE, KEY "%08" PRIx32 "\n", crc);
}

void text_checksum_make(const char *text, char line[TEXT_CHECKSUM_SIZE])
{
    line_make(crc32c(0, text, strlen(text)), line);
}

enum text_checksum text_checksum_check(const char *text)
{
    char right[TEXT_CHECKSUM_SIZE];
    const char *line = strstr(text, KEY);
    if (line == nullptr)
        return TEXT_UNCHECKED;
    const char *rest = line + strnlen(line, sizeof(right) - 1);
    line_make(crc32c(crc32c(0, text, (size_t)(line - text)), rest, strlen(rest)), right);
    return strncmp(line, right, sizeof(right) - 1) == 0 ? TEXT_INTACT : TEXT_DAMAGED;
}
