/* Checks one value by its line of config.def, and puts it into its usual form. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "broker/core/config/config_internal.h"
#include "proto/base/buffer.h"
#include "proto/text/names.h"

/* Returns the allowed word that differs in letter case only, or else the value itself. */
static struct slice word_of(const char *words, struct slice value)
{
    struct slice rest = slice_from_text(words), word;
    while (slice_next(&rest, ' ', &word))
        if (slice_equal_any_case(word, value))
            return word;
    return value;
}

/* Leaves out empty entries, as Kafka does: "a, b," becomes "a,b". */
static char *list_usual(const char *words, const char *value)
{
    struct slice rest = slice_from_text(value), entry;
    struct buffer out = {0};
    while (names_next(&rest, &entry)) {
        entry = word_of(words, entry);
        buffer_printf(&out, "%s" SLICE_FMT, out.size > 0 ? "," : "", SLICE_ARG(entry));
    }
    char *text = slice_to_text(buffer_slice(&out));
    buffer_deinit(&out);
    return text;
}

static char *word_usual(const char *words, const char *value)
{
    return slice_to_text(word_of(words, slice_from_text(value)));
}

static int64_t whole(double real)
{
    if (real >= (double)INT64_MAX)
        return INT64_MAX;
    return real > (double)INT64_MIN ? (int64_t)real : INT64_MIN;
}

static char *number_usual(const struct topic_config *rule, const char *value)
{
    char text[24];
    int64_t number =
        rule->type == CONFIG_DOUBLE ? whole(strtod(value, nullptr)) : strtoll(value, nullptr, 10);
    snprintf(text, sizeof(text), "%" PRId64, number);
    return mem_strdup(text);
}

/* A limit may be a word, "-1", besides the numbers within its bounds. */
static bool is_no_limit(const struct topic_config *rule, const char *value)
{
    return (rule->type == CONFIG_INT || rule->type == CONFIG_LONG) && rule->values != nullptr &&
           strcmp(rule->values, value) == 0;
}

/* A variable that a compose file does not fill in gives an empty list. An empty log.cleanup.policy
 * would keep all records until the disk is full. */
static bool is_missing(const struct topic_config *rule, const char *usual)
{
    return rule->type == CONFIG_LIST && *usual == '\0' && rule->default_value != nullptr &&
           *rule->default_value != '\0';
}

char *config_value_usual(const struct topic_config *rule, const char *value)
{
    char *usual = nullptr;
    if (is_no_limit(rule, value))
        return mem_strdup(value);
    if (rule->type == CONFIG_LIST)
        usual = list_usual(rule->values, value);
    else if (rule->type == CONFIG_BOOLEAN)
        usual = word_usual("true false", value);
    else
        usual = word_usual(rule->values, value);
    if (is_missing(rule, usual) || !topic_config_allows(rule, slice_from_text(usual))) {
        free(usual);
        return nullptr;
    }
    bool is_whole = rule->type == CONFIG_INT || rule->type == CONFIG_LONG ||
                    (rule->type == CONFIG_DOUBLE && rule->default_value == nullptr);
    if (!is_whole)
        return usual;
    char *number = number_usual(rule, usual);
    free(usual);
    return number;
}

/* Writes "a, b or c". */
static void words_right(const char *words, char *out, size_t size)
{
    struct slice rest = slice_from_text(words), word;
    size_t used = 0;
    while (slice_next(&rest, ' ', &word) && used < size) {
        const char *before = used == 0 ? "" : slice_is_null(rest) ? " or " : ", ";
        int wrote = snprintf(out + used, size - used, "%s" SLICE_FMT, before,
                             SLICE_ARG(word.size > 0 ? word : SLICE("nothing")));
        used += (size_t)wrote;
    }
}

void config_value_right(const struct topic_config *rule, char *out, size_t size)
{
    const char *beside = rule->values != nullptr ? ", or -1 for no limit" : "";
    if (rule->type == CONFIG_BOOLEAN) {
        snprintf(out, size, "true or false");
    } else if (rule->type == CONFIG_LIST && rule->values == nullptr) {
        snprintf(out, size, "at least one entry");
    } else if (rule->type == CONFIG_STRING || rule->type == CONFIG_LIST) {
        words_right(rule->values, out, size);
        size_t used = strlen(out);
        if (rule->type == CONFIG_LIST)
            snprintf(out + used, size - used, ", or several with commas between them");
    } else if (rule->max == INT64_MAX) {
        snprintf(out, size, "a number of %" PRId64 " or more%s", rule->min, beside);
    } else {
        snprintf(out, size, "a number from %" PRId64 " to %" PRId64 "%s", rule->min, rule->max,
                 beside);
    }
}
