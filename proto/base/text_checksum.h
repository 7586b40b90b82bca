/*
 * A checksum in a small text file: the line "checksum=" with the CRC32C of all other lines, in hex.
 * Readers that do not know the line skip it. If it is the first line, it also shows that the file
 * was cut short.
 */
#pragma once

constexpr int TEXT_CHECKSUM_SIZE = 19; /* the line and a NUL */

enum text_checksum { TEXT_UNCHECKED, TEXT_INTACT, TEXT_DAMAGED };

/* Makes the line for `text`, which has no such line yet. */
void text_checksum_make(const char *text, char line[TEXT_CHECKSUM_SIZE]);
/* TEXT_UNCHECKED: the text has no such line, as older versions wrote it. */
enum text_checksum text_checksum_check(const char *text);
