/* Reads lists of partitions and of brokers. */
#include "cli/admin/chosen.h"

#include "cli/args.h"
#include "proto/base/json.h"
#include "proto/text/names.h"

int numbers_read(struct cluster *c, const char *text, const char *what, int32_t **out,
                 int32_t *count)
{
    int status = STATUS_DONE;
    *out = arena_need(&c->arena, sizeof(**out) * (strlen(text) + 1));
    *count = 0;
    if (text[0] == ',' || strstr(text, ",,") != nullptr) /* as from a script's empty variable */
        return say(STATUS_USAGE, "a %s is missing in \"%s\"", what, text);
    struct slice rest = slice_from_text(text), entry;
    while (status == STATUS_DONE && names_next(&rest, &entry)) {
        struct slice word = arena_printf(&c->arena, SLICE_FMT, SLICE_ARG(entry));
        status = word_number((const char *)word.data, INT32_MAX, what, &(*out)[(*count)++]);
    }
    return status;
}

struct slice numbers_text(struct cluster *c, const int32_t *numbers, int32_t count)
{
    struct buffer b = {0};
    for (int32_t i = 0; i < count; i++)
        buffer_printf(&b, "%s%d", i > 0 ? "," : "", numbers[i]);
    struct slice text = arena_printf(&c->arena, SLICE_FMT, SLICE_ARG(buffer_slice(&b)));
    buffer_deinit(&b);
    return text;
}

void numbers_json(struct buffer *b, const char *key, const int32_t *numbers, int32_t count)
{
    json_key(b, key);
    json_open(b, '[');
    FOR_EACH (it, numbers, count)
        json_number(b, *it);
    json_close(b, ']');
}

static int order(const void *one, const void *other)
{
    const struct chosen_partition *a = one, *b = other;
    int by_name = slice_compare(a->topic, b->topic);
    int32_t x = a->p->partition_index, y = b->p->partition_index;
    return by_name != 0 ? by_name : (x > y) - (x < y);
}

const struct chosen_partition *chosen_find(const struct chosen *all, struct slice topic,
                                           int32_t partition)
{
    struct metadata_partition p = {.partition_index = partition};
    struct chosen_partition key = {topic, &p};
    return bsearch(&key, all->items, all->count, sizeof(key), order);
}

int32_t chosen_run(const struct chosen *all, size_t at)
{
    size_t end = at;
    while (end < all->count && slice_equal(all->items[end].topic, all->items[at].topic))
        end++;
    return (int32_t)(end - at);
}

static void take_all(struct cluster *c, const struct metadata_response *m, struct chosen *out)
{
    size_t count = 1;
    FOR_EACH (topic, m->topics, m->topics_count)
        count += (size_t)topic->partitions_count;
    *out = (struct chosen){.items = arena_need(&c->arena, sizeof(*out->items) * count)};
    FOR_EACH (topic, m->topics, m->topics_count)
        FOR_EACH (p, topic->partitions, topic->partitions_count)
            out->items[out->count++] = (struct chosen_partition){topic->name, p};
    qsort(out->items, out->count, sizeof(*out->items), order);
}

static struct slice topic_of(const char *word)
{
    return slice_trim(slice_of(word, strcspn(word, ":")));
}

/* Marks the partitions that a word names. */
static int mark(struct cluster *c, const struct chosen *all, const char *word, bool *named)
{
    struct slice topic = topic_of(word);
    int32_t *numbers, count;
    const char *colon = strchr(word, ':');
    if (colon == nullptr) {
        for (size_t i = 0; i < all->count; i++)
            named[i] = named[i] || slice_equal(all->items[i].topic, topic);
        return STATUS_DONE;
    }
    int status = numbers_read(c, colon + 1, "partition", &numbers, &count);
    if (status != STATUS_DONE)
        return status;
    FOR_EACH (number, numbers, count) {
        const struct chosen_partition *found = chosen_find(all, topic, *number);
        if (found == nullptr)
            return say(STATUS_USAGE, "topic " SLICE_FMT " has no partition %d", SLICE_ARG(topic),
                       *number);
        named[found - all->items] = true;
    }
    return status;
}

int chosen_read(struct cluster *c, char **words, size_t count, struct chosen *out)
{
    struct slice *names = arena_need(&c->arena, sizeof(*names) * (count + 1));
    struct metadata_response m;
    int32_t topics = 0;
    FOR_EACH (word, words, count) {
        int32_t at = topics - 1;
        while (at >= 0 && !slice_equal(names[at], topic_of(*word)))
            at--;
        if (at < 0)
            names[topics++] = topic_of(*word);
    }
    int status =
        count > 0 ? cluster_topics(c, names, topics, &m) : cluster_metadata(c, nullptr, -1, &m);
    if (status != STATUS_DONE)
        return status;
    take_all(c, &m, out);
    bool *named = arena_need(&c->arena, out->count + 1);
    for (size_t i = 0; i < count && status == STATUS_DONE; i++)
        status = mark(c, out, words[i], named);
    size_t kept = 0;
    for (size_t i = 0; i < out->count; i++)
        if (count == 0 || named[i])
            out->items[kept++] = out->items[i];
    out->count = kept;
    return status;
}
