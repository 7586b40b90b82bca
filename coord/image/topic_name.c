/* Topic names are also names of folders and metrics. The rules come from that. */
#include "coord/image/topic_name.h"

#include <stdio.h>

#include "coord/image/image_internal.h"
#include "proto/base/vec.h"

bool topic_name_is_internal(struct slice name)
{
    return slice_equals_text(name, "__consumer_offsets") ||
           slice_equals_text(name, "__transaction_state") || slice_equal(name, QUEUES_TOPIC);
}

bool topic_holds_queues(const struct image_topic *t)
{
    return t != nullptr && memcmp(&t->id, QUEUES_TOPIC_ID, strlen(QUEUES_TOPIC_ID)) == 0 &&
           slice_equal(t->name, QUEUES_TOPIC);
}

bool offsets_topic_is(const struct image_topic *t)
{
    return t != nullptr && memcmp(&t->id, OFFSETS_TOPIC_ID, strlen(OFFSETS_TOPIC_ID)) == 0 &&
           slice_equal(t->name, OFFSETS_TOPIC);
}

/* With another number of partitions, an operator has sized the offsets' topic. */
bool topic_follows_brokers(const struct image_topic *t)
{
    return topic_holds_queues(t) ||
           (offsets_topic_is(t) && t->partitions_count == OFFSETS_TOPIC_PARTITIONS);
}

static bool character_allowed(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
}

static enum error_code check_form(struct slice name, struct reason *reason)
{
    if (name.size == 0)
        return reason_refuse(reason, ERR_INVALID_TOPIC_EXCEPTION,
                             "Topic name is invalid: it is empty");
    if (slice_equals_text(name, ".") || slice_equals_text(name, ".."))
        return reason_refuse(reason, ERR_INVALID_TOPIC_EXCEPTION,
                             "Topic name is invalid: it cannot be \".\" or \"..\"");
    if (name.size > TOPIC_NAME_SIZE_MAX)
        return reason_refuse(reason, ERR_INVALID_TOPIC_EXCEPTION,
                             "Topic name is invalid: it is longer than %d characters",
                             TOPIC_NAME_SIZE_MAX);
    FOR_EACH (c, name.data, name.size) {
        if (!character_allowed(*c))
            return reason_refuse(reason, ERR_INVALID_TOPIC_EXCEPTION,
                                 "Topic name is invalid: it may have letters, digits, '.', '_' "
                                 "and '-' only");
    }
    return ERR_NONE;
}

bool topic_name_valid(struct slice name)
{
    struct reason reason;
    return check_form(name, &reason) == ERR_NONE;
}

enum error_code topic_name_check(struct slice name, struct reason *reason)
{
    if (slice_equals_text(name, "__cluster_metadata"))
        return reason_refuse(reason, ERR_INVALID_REQUEST,
                             "Creation of internal topic __cluster_metadata is prohibited");
    return check_form(name, reason);
}

static bool any_begins_with(const struct image *img, struct slice prefix)
{
    int32_t at = image_topic_position(img, prefix);
    return at < img->topics_count && img->topics[at]->name.size >= prefix.size &&
           memcmp(img->topics[at]->name.data, prefix.data, prefix.size) == 0;
}

/* Tries '.' and '_' at each such place of `spelling` from `at` on, as long as a topic begins like
 * that. It finds the first topic in the order of names; the refusal names it, on all versions. */
static const struct image_topic *find_spelling(const struct image *img, struct slice name,
                                               uint8_t *spelling, size_t at)
{
    while (at < name.size && spelling[at] != '.' && spelling[at] != '_')
        at++;
    if (at == name.size) {
        struct slice whole = slice_of(spelling, name.size);
        return slice_equal(whole, name) ? nullptr : image_find_topic(img, whole);
    }
    const struct image_topic *found = nullptr;
    for (const char *c = "._"; *c != '\0' && found == nullptr; c++) {
        spelling[at] = (uint8_t)*c;
        if (any_begins_with(img, slice_of(spelling, at + 1)))
            found = find_spelling(img, name, spelling, at + 1);
    }
    return found;
}

const struct image_topic *topic_name_find_colliding(const struct image *img, struct slice name)
{
    uint8_t spelling[TOPIC_NAME_SIZE_MAX];
    if (name.size == 0 || name.size > sizeof(spelling))
        return nullptr;
    memcpy(spelling, name.data, name.size);
    return find_spelling(img, name, spelling, 0);
}
