/* See broker_layers.h. */
#include "broker/core/config/broker_layers.h"

#include <inttypes.h>
#include <stdckdint.h>

#include "broker/core/config/config_internal.h"
#include "coord/image/image_resources.h"

constexpr int SOURCES_COUNT = 4;

static const enum config_source SOURCES[SOURCES_COUNT] = {
    CONFIG_SOURCE_DYNAMIC_BROKER, CONFIG_SOURCE_DYNAMIC_DEFAULT_BROKER, CONFIG_SOURCE_STATIC_BROKER,
    CONFIG_SOURCE_DEFAULT};
/* The values that elections ignore are listed behind the default, so that tools can find them. */
static const enum config_source ELECTION_SOURCES[SOURCES_COUNT] = {
    CONFIG_SOURCE_DYNAMIC_DEFAULT_BROKER, CONFIG_SOURCE_DEFAULT, CONFIG_SOURCE_DYNAMIC_BROKER,
    CONFIG_SOURCE_STATIC_BROKER};

/* Returns NULL for a setting that only topics inherit, or that only Kafka has. */
static const struct config_name *name_find(struct slice name)
{
    FOR_EACH (n, config_names, config_names_count)
        if (slice_equals_text(name, n->name))
            return n;
    return nullptr;
}

static struct slice value_at(const struct config *c, const struct image *img,
                             enum config_source source, struct slice name)
{
    if (source == CONFIG_SOURCE_STATIC_BROKER) {
        FOR_EACH (g, c->given.items, c->given.count)
            if (slice_equals_text(name, g->name))
                return slice_from_text(g->value);
        return SLICE_NULL;
    }
    if (img == nullptr)
        return SLICE_NULL;
    return source == CONFIG_SOURCE_DYNAMIC_BROKER
               ? image_broker_config(img, (int32_t)config_number(c, CONFIG_NODE_ID), name)
               : image_cluster_config(img, name);
}

static struct topic_config_layer layer_of(struct slice name, struct slice value,
                                          enum config_source source)
{
    return (struct topic_config_layer){
        .name = (const char *)name.data, .name_size = name.size, .value = value, .source = source};
}

int broker_layers(const struct config *c, const struct image *img, struct slice name,
                  struct slice initial, struct topic_config_layer layers[TOPIC_CONFIG_LAYERS_MAX])
{
    struct slice names[(TOPIC_CONFIG_LAYERS_MAX - 1) / (SOURCES_COUNT - 1)] = {name};
    const struct config_name *known = name_find(name);
    size_t names_count = known == nullptr;
    FOR_EACH (n, config_names, config_names_count) {
        if (known == nullptr || n->key != known->key)
            continue;
        CHECK(names_count < ARRAY_COUNT(names));
        names[names_count++] = slice_from_text(n->name);
    }
    int count = 0;
    const enum config_source *order =
        slice_equals_text(name, TOPIC_UNCLEAN_ELECTION) ? ELECTION_SOURCES : SOURCES;
    FOR_EACH (source, order, SOURCES_COUNT) {
        if (*source == CONFIG_SOURCE_DEFAULT) {
            layers[count++] = layer_of(names[0], initial, *source);
            continue;
        }
        FOR_EACH (it, names, names_count) {
            struct slice value = value_at(c, img, *source, *it);
            if (!slice_is_null(value))
                layers[count++] = layer_of(*it, value, *source);
        }
    }
    return count;
}

struct slice broker_value_convert(struct slice value, struct slice from, struct slice to,
                                  struct arena *arena)
{
    const struct config_name *given = name_find(from), *wanted = name_find(to);
    int64_t number;
    if (given == nullptr || wanted == nullptr || given->unit == wanted->unit ||
        !slice_to_number(value, 0, INT64_MAX, &number)) /* -1 has no unit */
        return arena_copy(arena, value);
    if (ckd_mul(&number, number, given->unit) || number % wanted->unit != 0)
        return SLICE_NULL;
    return arena_printf(arena, "%" PRId64, number / wanted->unit);
}

bool broker_synonym_next(int *at, struct broker_synonym *out)
{
    while (*at < config_names_count) {
        const struct config_name *n = &config_names[(*at)++];
        *out = (struct broker_synonym){slice_from_text(n->name), n->key, config_rule(n).type};
        if (strcmp(n->name, config_name(n->key)) != 0)
            return true;
    }
    return false;
}
