/* Reads the list in `create.topics`. */
#include "broker/core/config/first_topics.h"

#include <ctype.h>
#include <errno.h>

#include "coord/image/topic_name.h"

constexpr int DIGITS_MAX = 6;

/* An empty text is the default, -1. */
static bool count_parse(struct slice text, int32_t *count)
{
    *count = text.size > 0 ? 0 : -1;
    for (size_t i = 0; i < text.size; i++) {
        if (!isdigit(text.data[i]) || text.size > DIGITS_MAX)
            return false;
        *count = *count * 10 + text.data[i] - '0';
    }
    return *count != 0;
}

static struct slice part_next(struct slice *entry)
{
    struct slice part;
    return slice_next(entry, ':', &part) ? part : SLICE("");
}

static bool is_policy(struct slice text)
{
    return slice_equals_text(text, "compact") || slice_equals_text(text, "delete");
}

/* The comma in "delete,compact" does not end the topic. */
static struct slice policies_join(struct slice first, struct slice *list)
{
    struct slice rest = *list, second;
    if (!slice_next(&rest, ',', &second) || !is_policy(second))
        return first;
    *list = rest;
    return slice_equal(first, second) ? first : SLICE("compact,delete");
}

int first_topic_next(struct slice *list, struct first_topic *out)
{
    struct slice entry;
    int32_t replicas;
    if (!slice_next(list, ',', &entry))
        return 0;
    out->name = part_next(&entry);
    bool right = topic_name_valid(out->name) && count_parse(part_next(&entry), &out->partitions) &&
                 count_parse(part_next(&entry), &replicas) && replicas <= INT16_MAX;
    out->policy = part_next(&entry);
    if (out->policy.size == 0)
        out->policy = SLICE_NULL;
    else if (is_policy(out->policy))
        out->policy = policies_join(out->policy, list);
    else
        right = false;
    if (!right || !slice_is_null(entry))
        return -EINVAL;
    out->replication_factor = (int16_t)replicas;
    return 1;
}
