/* Topic settings: checking values, and finding the value in force. */
#include "coord/image/topic_config.h"

#include <errno.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>

#include "coord/image/image_internal.h"
#include "coord/image/image_resources.h"
#include "coord/image/min_isr.h"
#include "proto/base/search.h"

const struct topic_config *topic_config_find(struct slice name)
{
    int count = topic_configs_count;
    int at = SEARCH(i, count, slice_compare(slice_from_text(topic_configs[i].name), name) < 0);
    bool found = at < count && slice_equals_text(name, topic_configs[at].name);
    return found ? &topic_configs[at] : nullptr;
}

static bool words_contain(const char *words, struct slice wanted)
{
    struct slice rest = slice_from_text(words);
    struct slice word;
    while (slice_next(&rest, ' ', &word)) {
        if (slice_equal(word, wanted))
            return true;
    }
    return false;
}

/* Reads one of server_names: its name, and its milliseconds per unit (1 when none are given). */
static bool next_server_name(struct slice *rest, struct slice *name, int64_t *unit)
{
    if (!slice_next(rest, ' ', name))
        return false;
    *unit = 1;
    const uint8_t *star = memchr(name->data, '*', name->size);
    if (star != nullptr) {
        *unit = strtoll((const char *)star + 1, nullptr, 10);
        name->size = (size_t)(star - name->data);
    }
    return true;
}

const struct topic_config *topic_config_find_server(struct slice server_name, int64_t *unit)
{
    for (int i = 0; i < topic_configs_count; i++) {
        struct slice rest = slice_from_text(topic_configs[i].server_names);
        struct slice name;
        while (next_server_name(&rest, &name, unit)) {
            if (slice_equal(name, server_name))
                return &topic_configs[i];
        }
    }
    return nullptr;
}

/* Accepts a whole decimal number only. */
static bool parse_number(struct slice value, int64_t *number)
{
    char text[32];
    if (value.size == 0 || value.size >= sizeof(text))
        return false;
    memcpy(text, value.data, value.size);
    text[value.size] = '\0';
    if (text[0] != '-' && text[0] != '+' && (text[0] < '0' || text[0] > '9'))
        return false;
    char *end;
    errno = 0;
    *number = strtoll(text, &end, 10);
    return errno == 0 && *end == '\0' && end[-1] >= '0' && end[-1] <= '9';
}

static bool parse_double(struct slice value, double *number)
{
    char text[32];
    if (value.size == 0 || value.size >= sizeof(text))
        return false;
    memcpy(text, value.data, value.size);
    text[value.size] = '\0';
    if (strspn(text, "0123456789.eE+-") != value.size)
        return false;
    char *end;
    *number = strtod(text, &end);
    return *end == '\0';
}

static bool equals_ignoring_case(struct slice value, const char *word)
{
    if (value.size != strlen(word))
        return false;
    for (size_t i = 0; i < value.size; i++) {
        uint8_t c = value.data[i];
        if ((c >= 'A' && c <= 'Z' ? c + 32 : c) != word[i])
            return false;
    }
    return true;
}

bool topic_config_is_true(struct slice value)
{
    return equals_ignoring_case(value, "true");
}

static bool number_allowed(const struct topic_config *config, int64_t number)
{
    if (config->type == CONFIG_INT && (number > INT32_MAX || number < INT32_MIN))
        return false;
    if (number < config->min || number > config->max)
        return false;
    return number != 0 || strcmp(config->name, "compression.gzip.level") != 0;
}

/* True for "*" or pairs like 0:1,1:2. */
static bool throttle_allowed(struct slice value)
{
    struct slice word;
    struct slice rest = value;
    if (value.size == 0 || slice_equals_text(value, "*"))
        return true;
    while (slice_next(&rest, ',', &word)) {
        const uint8_t *colon = word.size > 0 ? memchr(word.data, ':', word.size) : nullptr;
        int64_t number;
        if (colon == nullptr)
            return false;
        size_t before = (size_t)(colon - word.data);
        if (!parse_number(slice_of(word.data, before), &number) ||
            !parse_number(slice_of(colon + 1, word.size - before - 1), &number))
            return false;
    }
    return true;
}

static bool list_allowed(const struct topic_config *config, struct slice value)
{
    struct slice rest = value;
    struct slice word;
    if (strstr(config->name, "throttled.replicas") != nullptr)
        return throttle_allowed(value);
    if (value.size == 0 || config->values == nullptr)
        return true;
    while (slice_next(&rest, ',', &word)) {
        if (!words_contain(config->values, word))
            return false;
    }
    return true;
}

bool topic_config_allows(const struct topic_config *config, struct slice value)
{
    int64_t number;
    double real;
    switch (config->type) {
    case CONFIG_BOOLEAN:
        return topic_config_is_true(value) || equals_ignoring_case(value, "false");
    case CONFIG_INT:
    case CONFIG_LONG:
        return parse_number(value, &number) && number_allowed(config, number);
    case CONFIG_DOUBLE:
        return parse_double(value, &real) && real >= (double)config->min &&
               (real <= (double)config->max || config->max == INT64_MAX);
    case CONFIG_LIST:
        return list_allowed(config, value);
    case CONFIG_STRING:
    case CONFIG_PASSWORD:
        return config->values == nullptr || words_contain(config->values, value);
    }
    return false;
}

static void describe_range(const struct topic_config *config, char *out, size_t size)
{
    if (config->type == CONFIG_BOOLEAN)
        snprintf(out, size, "true or false");
    else if (config->values != nullptr)
        snprintf(out, size, "one of %s", config->values);
    else if (config->type == CONFIG_LIST)
        snprintf(out, size, "partition:broker pairs, or *");
    else
        snprintf(out, size, "a number from %lld to %lld", (long long)config->min,
                 (long long)config->max);
    if (strlen(out) == size - 1) /* only whole words */
        *strrchr(out, ' ') = '\0';
}

enum error_code topic_config_check(const struct topic_config *config, struct slice value,
                                   struct reason *reason)
{
    if (!slice_is_null(value) && topic_config_allows(config, value))
        return ERR_NONE;
    char range[100];
    describe_range(config, range, sizeof(range));
    if (slice_is_null(value))
        return reason_refuse(reason, ERR_INVALID_CONFIG,
                             "Null value not supported for %s; it has to be %s", config->name,
                             range);
    return reason_refuse(reason, ERR_INVALID_CONFIG,
                         "Invalid value %.*s for configuration %s: it has to be %s",
                         (int)MIN(value.size, 40), (const char *)value.data, config->name, range);
}

enum error_code topic_config_check_named(struct slice name, struct slice value,
                                         struct reason *reason)
{
    const struct topic_config *config = topic_config_find(name);
    if (config != nullptr)
        return topic_config_check(config, value, reason);
    return reason_refuse(reason, ERR_INVALID_CONFIG, "Unknown topic config name: %.*s",
                         (int)MIN(name.size, 100), (const char *)name.data);
}

enum error_code server_config_check_named(struct slice name, struct slice value,
                                          struct reason *reason)
{
    int64_t unit;
    const struct topic_config *config = topic_config_find_server(name, &unit);
    int64_t number;
    if (slice_is_null(value))
        return reason_refuse(reason, ERR_INVALID_CONFIG, "Null value not supported for %.*s",
                             (int)MIN(name.size, 100), (const char *)name.data);
    if (config == nullptr)
        return ERR_NONE;
    if (unit == 1)
        return topic_config_check(config, value, reason);
    if (parse_number(value, &number) && number >= -1 && number <= INT64_MAX / unit)
        return ERR_NONE;
    return reason_refuse(reason, ERR_INVALID_CONFIG, "Invalid value %.*s for configuration %.*s",
                         (int)MIN(value.size, 40), (const char *)value.data,
                         (int)MIN(name.size, 100), (const char *)name.data);
}

/* Converts the value to milliseconds if the layer has another unit. */
static struct slice converted(struct slice value, int64_t unit, char text[24])
{
    int64_t number;
    if (unit == 1 || !parse_number(value, &number))
        return value;
    if (number < 0)
        return SLICE("-1");
    int64_t product;
    if (ckd_mul(&product, number, unit))
        product = INT64_MAX;
    snprintf(text, 24, "%lld", (long long)product);
    return slice_from_text(text);
}

static void layer_set(struct topic_config_layer *layer, struct slice name, struct slice value,
                      int64_t unit, enum config_source source)
{
    layer->name = (const char *)name.data;
    layer->name_size = name.size;
    layer->source = source;
    layer->value = converted(value, unit, layer->text);
}

/* The default of min.insync.replicas is shown as the topic's first partition has it. */
static struct slice default_of(const struct image *img, const struct image_topic *topic,
                               const struct topic_config *config)
{
    if (topic == nullptr || topic->partitions_count == 0 ||
        strcmp(config->name, TOPIC_MIN_ISR) != 0)
        return slice_from_text(config->default_value);
    return min_isr_wanted(img, MIN_ISR_UNSET, &topic->partitions[0]) > 1 ? SLICE("2") : SLICE("1");
}

int topic_config_layers(const struct image *img, const struct image_topic *topic,
                        const struct topic_config *config, const struct config_node *node,
                        struct topic_config_layer layers[TOPIC_CONFIG_LAYERS_MAX])
{
    int count = 0;
    if (node != nullptr && strcmp(config->name, TOPIC_UNCLEAN_ELECTION) == 0)
        node = nullptr;
    struct slice name = slice_from_text(config->name);
    struct slice value = topic != nullptr ? image_topic_config(topic, name) : SLICE_NULL;
    if (!slice_is_null(value))
        layer_set(&layers[count++], name, value, 1, CONFIG_SOURCE_TOPIC);

    struct slice rest = node != nullptr ? slice_from_text(config->server_names) : SLICE_NULL;
    int64_t unit;
    while (next_server_name(&rest, &name, &unit)) {
        value = image_broker_config(img, node->node_id, name);
        if (!slice_is_null(value))
            layer_set(&layers[count++], name, value, unit, CONFIG_SOURCE_DYNAMIC_BROKER);
    }
    rest = slice_from_text(config->server_names);
    while (next_server_name(&rest, &name, &unit)) {
        value = configs_find(img->broker_configs, img->broker_configs_count, name);
        if (!slice_is_null(value))
            layer_set(&layers[count++], name, value, unit, CONFIG_SOURCE_DYNAMIC_DEFAULT_BROKER);
    }
    rest = node != nullptr && node->static_value != nullptr ? slice_from_text(config->server_names)
                                                            : SLICE_NULL;
    while (next_server_name(&rest, &name, &unit)) {
        char text[64];
        snprintf(text, sizeof(text), SLICE_FMT, SLICE_ARG(name));
        value = node->static_value(node->arg, text);
        if (!slice_is_null(value) && count < TOPIC_CONFIG_LAYERS_MAX - 1)
            layer_set(&layers[count++], name, value, unit, CONFIG_SOURCE_STATIC_BROKER);
    }
    rest = slice_from_text(config->server_names ? config->server_names : config->name);
    if (next_server_name(&rest, &name, &unit))
        layer_set(&layers[count++], name, default_of(img, topic, config), 1, CONFIG_SOURCE_DEFAULT);
    return count;
}

/* The strongest layer with an allowed value. An older version may have stored a value that is not
 * allowed; it is skipped. */
static struct topic_config_layer *in_force(const struct image *img, const struct image_topic *topic,
                                           const struct topic_config *config,
                                           const struct config_node *node,
                                           struct topic_config_layer *layers)
{
    CHECK(config != nullptr);
    int count = topic_config_layers(img, topic, config, node, layers);
    int i = 0;
    while (i < count - 1 && !topic_config_allows(config, layers[i].value))
        i++;
    return &layers[i];
}

int64_t topic_config_number(const struct image *img, const struct image_topic *topic,
                            const char *name, const struct config_node *node)
{
    const struct topic_config *config = topic_config_find(slice_from_text(name));
    struct topic_config_layer layers[TOPIC_CONFIG_LAYERS_MAX];
    struct slice value = in_force(img, topic, config, node, layers)->value;
    if (config->type == CONFIG_BOOLEAN)
        return topic_config_is_true(value);
    int64_t number = 0;
    CHECK(parse_number(value, &number));
    return number;
}

bool topic_config_is_set(const struct image *img, const struct image_topic *topic, const char *name)
{
    const struct topic_config *config = topic_config_find(slice_from_text(name));
    struct topic_config_layer layers[TOPIC_CONFIG_LAYERS_MAX];
    return in_force(img, topic, config, nullptr, layers)->source != CONFIG_SOURCE_DEFAULT;
}

bool topic_config_list_has(const struct image *img, const struct image_topic *topic,
                           const char *name, const char *word, const struct config_node *node)
{
    const struct topic_config *config = topic_config_find(slice_from_text(name));
    struct topic_config_layer layers[TOPIC_CONFIG_LAYERS_MAX];
    struct slice rest = in_force(img, topic, config, node, layers)->value;
    struct slice item;
    while (slice_next(&rest, ',', &item)) {
        if (slice_equals_text(item, word))
            return true;
    }
    return false;
}

bool topic_config_is_shown(const struct topic_config *config, const struct image_topic *topic)
{
    return !config->ours || config->server_names != nullptr ||
           !slice_is_null(image_topic_config(topic, slice_from_text(config->name)));
}
