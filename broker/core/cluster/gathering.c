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
    /* A broker that is starting may be the controller a moment later, and some clients only know
     * the brokers of their first answer. The first topics should also be spread over brokers that
     * have not registered yet. Most brokers are needed to give the partitions their leaders. */
    int coming = MAX(img->brokers_count, img->topics_count == 0 ? expected : 0);
    bool awaits = serving + down < coming || 2 * serving < img->brokers_count;
    return awaits ? CLUSTER_GATHERS : CLUSTER_STARTED;
}

bool gathering_lacks(const struct image *img, int expected, int replicas)
{
    return replicas > img->brokers_count && replicas <= expected;
}
