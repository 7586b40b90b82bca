/*
 * Lists as people write them. Commas or line ends stand between the entries. White space around an
 * entry does not count, nor does a comma too many.
 */
#pragma once

#include "proto/base/slice.h"

/* Takes the next entry off `rest`. Returns false at the end, when `rest` is null. A list without
 * entries gives one empty entry, so that an empty variable is not taken for "all". */
bool names_next(struct slice *rest, struct slice *entry);
/* The same for regular expressions. A comma in brackets, or behind a backslash, ends no entry. */
bool names_next_pattern(struct slice *rest, struct slice *entry);
bool names_have(struct slice list, struct slice name);
/* Returns the position of a word in any letter case, from 0 on, or -1. */
int names_find_word(const char *list, struct slice word);
