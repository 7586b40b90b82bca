/*
 * Reads the files that people save: settings, plans, certificates, tokens.
 *
 * Text may be UTF-8 or UTF-16, with or without a byte order mark. Other bytes are taken for
 * Latin-1, as in Java. A file may be a pipe, and has at most 64 MiB.
 *
 * Each function returns NULL, or what is wrong. Like the result of strerror(), that is valid until
 * the thread's next call. `out` is overwritten, and is empty after an error.
 */
#pragma once

#include "proto/base/json.h"

/* Gives UTF-8 with a NUL behind it. Line ends stay, because they may be a part of a password. */
[[nodiscard]] const char *text_file_read(const char *path, struct buffer *out);
/* Its two steps, for a file that may be binary, and for text from elsewhere. */
[[nodiscard]] const char *text_file_bytes(const char *path, struct buffer *out);
[[nodiscard]] const char *text_decode(struct slice bytes, struct buffer *out);
/* Frees a text that may hold a secret. */
void text_wipe(struct buffer *text);

/* Takes a line off `rest`, without its LF, CRLF or CR. Returns false at the end. */
bool text_next_line(struct slice *rest, struct slice *line);
/* Returns "line 7: " and the problem. */
const char *text_problem_at(int line, const char *problem);
/* Like json_read(), but names the line of a mistake. */
[[nodiscard]] const char *text_json(struct arena *arena, struct slice text,
                                    const struct json **out);
