/* Reads the list in `create.topics`. */
#include "broker/config/first_topics.h"

#include <ctype.h>
#include <errno.h>

#include "coord/image/topic_name.h"

#define DIGITS_MAX 6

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
    else if (!slice_equals_text(out->policy, "compact") &&
             !slice_equals_text(out->policy, "delete"))
        right = false;
    if (!right || !slice_is_null(entry))
        return -EINVAL;
    out->replication_factor = (int16_t)replicas;
    return 1;
}
