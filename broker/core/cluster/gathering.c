/* Judges whether the brokers of a starting cluster are there. */
#include "broker/core/cluster/gathering.h"

#include "broker/core/config/first_topics.h"

int gathering_expected(const struct config *c, int voters_count)
{
    struct slice rest = slice_from_text(config_text(c, CONFIG_CREATE_TOPICS));
    struct first_topic topic;
    int expected = MAX(voters_count, (int)config_number(c, CONFIG_REPLICATION_FACTOR));
    while (first_topic_next(&rest, &topic) > 0)
        expected = MAX(expected, (int)topic.replication_factor);
    return expected;
}

enum cluster_start gathering_judge(const struct image *img, int expected)
{
    int serving = 0, down = 0;
    if (img == NULL)
        return CLUSTER_NOBODY_SERVES;
    FOR_EACH (b, img->brokers, img->brokers_count) {
        serving += !(*b)->fenced;
        down += (*b)->fenced && !(*b)->starting;
    }
    if (serving == 0)
        return CLUSTER_NOBODY_SERVES;
    /* The first topics should be spread over all brokers. Later, most brokers are enough to give
     * the partitions their leaders. */
    bool is_new = img->topics_count == 0;
    bool awaits = (is_new && serving + down < expected) || 2 * serving < img->brokers_count;
    return awaits ? CLUSTER_GATHERS : CLUSTER_STARTED;
}

bool gathering_lacks(const struct image *img, int expected, int replicas)
{
    return replicas > img->brokers_count && replicas <= expected;
}
