/* See mirror_json.h. */
#include "proto/text/mirror_json.h"

#include "proto/base/json.h"

struct slice mirror_topic_state(const struct describe_mirrors_mirror *m,
                                const struct describe_mirrors_topic *topic)
{
    return m->paused && slice_equals_text(topic->state, "following") ? SLICE("paused")
                                                                     : topic->state;
}

static void known_number(struct buffer *b, const char *key, int64_t value)
{
    if (value >= 0)
        json_key_number(b, key, value);
    else
        json_key_text(b, key, SLICE_NULL);
}

static void list_open(struct buffer *b, const char *key)
{
    json_key(b, key);
    json_open(b, '[');
}

static void topic_json(struct buffer *b, const struct describe_mirrors_mirror *m,
                       const struct describe_mirrors_topic *t)
{
    json_open(b, '{');
    json_key_text(b, "topic", t->name);
    json_key_text(b, "state", mirror_topic_state(m, t));
    json_key_text(b, "reason", t->reason.size > 0 ? t->reason : SLICE_NULL);
    json_key_number(b, "partitions", t->count);
    known_number(b, "lag", t->lag);
    known_number(b, "lag_ms", t->lag_ms);
    json_key_number(b, "forgotten", t->forgotten);
    if (t->partitions_count > 0)
        list_open(b, "each");
    FOR_EACH (p, t->partitions, t->partitions_count) {
        json_open(b, '{');
        json_key_number(b, "partition", p->index);
        known_number(b, "end", p->end);
        known_number(b, "source_end", p->source_end);
        known_number(b, "lag_ms", p->lag_ms);
        known_number(b, "mirror_end", p->mirror_end);
        known_number(b, "lost_from", p->lost_from);
        known_number(b, "lost_to", p->lost_to);
        json_close(b, '}');
    }
    if (t->partitions_count > 0)
        json_close(b, ']');
    json_close(b, '}');
}

void mirror_json(struct buffer *b, const struct describe_mirrors_mirror *m)
{
    json_open(b, '{');
    json_key_text(b, "name", m->name);
    json_key_text(b, "source", m->source);
    json_key_text(b, "cluster_id", m->cluster_id);
    json_key_text(b, "state", m->state.size > 0 ? m->state : SLICE_NULL);
    json_key(b, "paused");
    json_bool(b, m->paused);
    known_number(b, "offsets_age_ms", m->offsets_age_ms);
    list_open(b, "findings");
    FOR_EACH (it, m->findings, m->findings_count) {
        json_open(b, '{');
        json_key(b, "problem");
        json_bool(b, it->problem);
        json_key_text(b, "sentence", it->sentence);
        json_close(b, '}');
    }
    json_close(b, ']');
    list_open(b, "topics");
    FOR_EACH (t, m->topics, m->topics_count)
        topic_json(b, m, t);
    json_close(b, ']');
    json_close(b, '}');
}
