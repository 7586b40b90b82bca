/* See choice.h. */
#include "broker/features/mirror/task/choice.h"

#include "broker/features/mirror/task/task.h"
#include "coord/image/topic_rules.h"

static bool is_of_provider(struct slice name)
{
    for (struct slice rest = SLICE(MIRROR_PROVIDERS_TOPICS), start; slice_next(&rest, ',', &start);)
        if (name.size >= start.size && slice_equal(slice_of(name.data, start.size), start))
            return true;
    return false;
}

static bool is_spelled_out(const struct image_resource *mirror, struct slice name)
{
    for (struct slice rest = mirror_setting(mirror, MIRROR_TOPICS), one;
         slice_next(&rest, '|', &one);)
        if (slice_equal(one, name))
            return true;
    return false;
}

bool choice_has(const struct image_resource *mirror, const struct regex *topics,
                const struct regex *except, struct slice name)
{
    return topic_name_valid(name) &&
           topic_allows(topic_kind_of_name(name), TOPIC_COPY_BY_MIRROR, nullptr) == ERR_NONE &&
           (topics == nullptr || regex_matches(topics, name)) &&
           (except == nullptr || !regex_matches(except, name)) &&
           (!is_of_provider(name) || is_spelled_out(mirror, name));
}

bool choice_is_source(const struct image_topic *copy, struct uuid source_id)
{
    return uuid_is_zero(copy->mirror->source_id) || uuid_equal(copy->mirror->source_id, source_id);
}

static struct regex *pattern_of(const struct image_resource *mirror, const char *key)
{
    struct slice text = mirror_setting(mirror, key);
    struct regex *re;
    return !slice_is_null(text) && regex_new(REGEX_RE2, text, &re, nullptr) == 0 ? re : nullptr;
}

bool claims_have(struct claims *c, const struct image *img, struct slice name)
{
    int count;
    const struct image_resource *all = image_mirrors(img, &count);
    if (!c->is_read) {
        FOR_EACH (m, all, count) {
            if (mirror_is_over(img, m->name))
                continue;
            struct claim claim = {m, pattern_of(m, MIRROR_TOPICS), pattern_of(m, MIRROR_EXCEPT)};
            vec_push(&c->mirrors, claim);
        }
    }
    c->is_read = true;
    FOR_EACH (it, c->mirrors.items, c->mirrors.count)
        if (choice_has(it->mirror, it->topics, it->except, name))
            return true;
    return false;
}

void claims_deinit(struct claims *c)
{
    FOR_EACH (it, c->mirrors.items, c->mirrors.count) {
        regex_free(it->topics);
        regex_free(it->except);
    }
    vec_deinit(&c->mirrors);
}
