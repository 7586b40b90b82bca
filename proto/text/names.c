/* See names.h. */
#include "proto/text/names.h"

#include <ctype.h>

static bool is_separator(uint8_t c)
{
    return c == ',' || c == '\n' || c == '\r';
}

static struct slice gap_skip(struct slice s, size_t at)
{
    while (at < s.size && (is_separator(s.data[at]) || isspace(s.data[at])))
        at++;
    return slice_of(s.data + at, s.size - at);
}

static bool next(struct slice *rest, bool pattern, struct slice *entry)
{
    if (slice_is_null(*rest))
        return false;
    struct slice s = gap_skip(*rest, 0);
    size_t end = 0;
    bool in_class = false;
    for (int depth = 0; end < s.size; end++) {
        uint8_t c = s.data[end];
        bool repeated = end + 1 < s.size && memchr("?*+{", s.data[end + 1], 4) != nullptr;
        if (is_separator(c) && (!pattern || (depth <= 0 && !in_class && !repeated)))
            break;
        end += pattern && c == '\\' && end + 1 < s.size;
        in_class = in_class ? c != ']' : c == '[';
        depth += in_class ? 0 : (c == '(' || c == '{') - (c == ')' || c == '}');
    }
    *entry = slice_trim(slice_of(s.data, end));
    s = gap_skip(s, end);
    *rest = s.size > 0 ? s : SLICE_NULL;
    return true;
}

bool names_next(struct slice *rest, struct slice *entry)
{
    return next(rest, false, entry);
}

bool names_next_pattern(struct slice *rest, struct slice *entry)
{
    return next(rest, true, entry);
}

bool names_have(struct slice list, struct slice name)
{
    for (struct slice entry; name.size > 0 && names_next(&list, &entry);)
        if (slice_equal(entry, name))
            return true;
    return false;
}

int names_find_word(const char *list, struct slice word)
{
    struct slice rest = slice_from_text(list), entry;
    for (int i = 0; word.size > 0 && names_next(&rest, &entry); i++)
        if (slice_equal_any_case(entry, word))
            return i;
    return -1;
}
