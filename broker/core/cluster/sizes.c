/* Sends one DescribeLogDirs to each broker. */
#include "broker/core/cluster/sizes.h"

#include <errno.h>
#include <stdlib.h>

#include "proto/base/logging.h"
#include "proto/messages.h"

constexpr int VERSION = 5;
constexpr int ANSWER_MS = 5000;
constexpr int RESERVE_PERCENT = 10; /* of a disk; `doctor` complains about less */

struct sizes_survey {
    struct image *img;
    struct balance_sizes sizes;
    void (*done)(void *arg, struct balance_sizes *sizes);
    void *arg;
};

static void finished(void *arg)
{
    struct sizes_survey *s = arg;
    s->done(s->arg, &s->sizes);
    balance_sizes_deinit(&s->sizes);
    image_unref(s->img);
    free(s);
}

static void topic_take(struct sizes_survey *s, int32_t node_id,
                       const struct describe_log_dirs_topic_result *t)
{
    const struct image_topic *topic = image_find_topic(s->img, t->name);
    for (int32_t i = 0; topic != nullptr && i < t->partitions_count; i++) {
        struct balance_size one = {topic->id, t->partitions[i].partition_index, node_id,
                                   t->partitions[i].partition_size};
        if (!t->partitions[i].is_future_key)
            vec_push(&s->sizes.list, one);
    }
}

/* The broker chooses the folder of a new replica, so the fullest one counts. */
static struct balance_room room_of(int32_t node_id, const struct describe_log_dirs_response *r)
{
    int64_t used = 0, least = INT64_MAX, usable = INT64_MAX;
    FOR_EACH (dir, r->results, r->results_count) {
        FOR_EACH (t, dir->topics, dir->topics_count)
            FOR_EACH (p, t->partitions, t->partitions_count)
                used += p->is_future_key ? 0 : p->partition_size;
        if (dir->error_code != ERR_NONE || dir->is_cordoned)
            continue;
        least = MIN(least, dir->usable_bytes - dir->total_bytes / 100 * RESERVE_PERCENT);
        usable = MIN(usable, dir->usable_bytes);
    }
    if (least == INT64_MAX)
        least = usable = -1;
    return (struct balance_room){node_id, used, least, usable};
}

static void answered(void *arg, int32_t node_id, int err, const void *response)
{
    struct sizes_survey *s = arg;
    const struct describe_log_dirs_response *r = response;
    if (err != 0 && err != -ECANCELED)
        LOG_WARN("a broker did not tell how large its partitions are, balancing without that",
                 "broker=%d error=\"%s\"", node_id, strerror(-err));
    s->sizes.partial = s->sizes.partial || err != 0;
    if (err == 0 && r->error_code == ERR_NONE)
        vec_push(&s->sizes.rooms, room_of(node_id, r));
    for (int32_t i = 0; err == 0 && i < r->results_count; i++) {
        FOR_EACH (t, r->results[i].topics, r->results[i].topics_count)
            topic_take(s, node_id, t);
    }
}

void sizes_ask(struct peers *peers, struct net_thread *thread, struct image *img,
               void (*done)(void *arg, struct balance_sizes *sizes), void *arg)
{
    struct sizes_survey *s = mem_zalloc(sizeof(*s));
    *s = (struct sizes_survey){.img = image_ref(img), .done = done, .arg = arg};
    struct describe_log_dirs_request in;
    describe_log_dirs_request_init(&in);
    in.topics_count = -1; /* all topics */
    struct peers_question question = {.api_key = API_DESCRIBE_LOG_DIRS,
                                      .version = VERSION,
                                      .message = &in,
                                      .timeout_ms = ANSWER_MS,
                                      .except = -1,
                                      .answered = answered,
                                      .done = finished,
                                      .arg = s};
    peers_ask(peers, thread, img, &question);
}
