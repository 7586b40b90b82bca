/*
 * The server's configuration, like Kafka's server.properties. The keys, their defaults and what is
 * allowed are in config.def.
 *
 * The order of precedence is: `--set key=value`, the environment, the file, the default. In the
 * environment KAFKA_NODE_ID=1 is node.id=1, and `_` `__` `___` stand for `.` `_` `-`, as in the
 * Kafka images.
 *
 * Settings are first gathered, under the names that were given. Then config_apply() checks them all
 * and gives the keys their values. So it does not matter in which order they stand. An unknown key
 * is logged as a warning. An invalid value stops the start. The log line has the key, the value,
 * where it stands, and what would be right.
 *
 * After config_check() the configuration is constant, so any thread may read it.
 */
#pragma once

#include <stdint.h>

#include "coord/image/topic_config.h"
#include "proto/base/arena.h"
#include "proto/base/check.h"
#include "proto/base/slice.h"
#include "proto/base/vec.h"

enum config_key {
#define KEY(id, name, type, initial, text, min, max, words) id,
#include "broker/core/config/config.def"
    CONFIG_COUNT
};

struct listener_address {
    char name[64];
    char host[256]; /* "" if none was given: all addresses */
    int32_t port;
    int16_t security_protocol;
};

/* A key for one listener only, listener.name.NAME.KEY, or for one of its SASL mechanisms,
 * listener.name.NAME.MECHANISM.KEY */
struct config_override {
    char listener[64];
    char mechanism[24]; /* "" for all */
    enum config_key key;
    char *text; /* owned */
};

/* A setting as it was given. */
struct config_given {
    char *name;  /* owned; "log.retention.hours" */
    char *value; /* owned; config_apply() puts it into its usual form */
    char *where; /* owned; "server.properties:12", "KAFKA_LOG_RETENTION_HOURS" or "--set" */
    /* Owned; the value with its ${…}, if a config provider gave a part of it, which may be a
     * secret. */
    char *unfilled;
};

constexpr int LISTENERS_MAX = 16;

struct config {
    VEC(struct config_given) given; /* each name once: the last one counts */
    /* set by config_apply() */
    int64_t numbers[CONFIG_COUNT];
    char *texts[CONFIG_COUNT]; /* owned; NULL: not set */
    bool is_set[CONFIG_COUNT];
    VEC(struct config_override) overrides;
    /* set by config_check() */
    struct listener_address listeners[LISTENERS_MAX]; /* for clients and brokers */
    int listeners_count;
    struct listener_address advertised[LISTENERS_MAX];
    int advertised_count;
    struct listener_address controller; /* port 0: none configured */
    struct listener_address http;       /* name "": none configured */
    struct listener_address metrics;    /* likewise */
    struct listener_address registry;   /* likewise */
    char inter_broker_listener[64];     /* "" if this node is no broker */
    bool is_controller;
    bool is_broker; /* false: it only votes, and has neither replicas nor clients */
    int processors; /* set by machine_fit() */
};

void config_init(struct config *c);
void config_deinit(struct config *c);

/* Each returns 0, or -EINVAL after logging what is wrong and what would be right. */
[[nodiscard]] int config_read_file(struct config *c, const char *path);
[[nodiscard]] int config_read_environment(struct config *c, char **environment);
[[nodiscard]] int config_set(struct config *c, const char *assignment); /* "key=value" */
/* Checks each setting that was gathered, and gives the keys their values. */
[[nodiscard]] int config_apply(struct config *c);
/* Does the same, and checks what several settings say together. */
[[nodiscard]] int config_check(struct config *c);
/* Logs that the value of this key is wrong, where it stands, and what would be right. Returns
 * -EINVAL. */
[[nodiscard]] int config_refuse(const struct config *c, enum config_key key, const char *right);

/* People say "never" with the largest number, which cannot be added to a clock. So a time counts as
 * a hundred years at most. */
constexpr int64_t CONFIG_MS_MAX = INT64_C(36525) * 24 * 3600 * 1000;
int64_t config_bounded(enum config_key key, int64_t number);

static inline int64_t config_number(const struct config *c, enum config_key key)
{
    return config_bounded(key, c->numbers[key]);
}

/* For times that clients can give as well. Their users cope with any number. */
static inline int64_t config_unbounded(const struct config *c, enum config_key key)
{
    return c->numbers[key];
}

static inline const char *config_text(const struct config *c, enum config_key key)
{
    return c->texts[key];
}

/* Returns the listener's own value (`listener.name.…`), or else the value for all listeners. */
const char *config_listener_text(const struct config *c, const char *listener, enum config_key key);
/* The same, but config providers are asked again, which may read files. The caller frees *text.
 * Returns NULL, or why there is no value. */
[[nodiscard]] const char *config_listener_text_now(const struct config *c, const char *listener,
                                                   enum config_key key, char **text);
/* The listener that other brokers use. Call it after config_check(). */
const struct listener_address *config_inter_broker(const struct config *c);
/* Returns the value for one SASL mechanism of a listener, or else the listener's. */
const char *config_mechanism_text(const struct config *c, const char *listener,
                                  const char *mechanism, enum config_key key);
int64_t config_mechanism_number(const struct config *c, const char *listener, const char *mechanism,
                                enum config_key key);
/* Returns the value under exactly this name. `mechanism` may be "". NULL: there is none. */
const char *config_override_text(const struct config *c, const char *listener,
                                 const char *mechanism, enum config_key key);
/* Returns true for passwords and private keys, which must never be shown. */
bool config_is_secret(enum config_key key);

/* Makes the path of the quorum's folder. It is in metadata.log.dir, or else in the first of
 * log.dirs that has one, so that a new disk may come first. In a new node it is in the first of
 * them. Returns 0 or -ENAMETOOLONG. */
[[nodiscard]] int config_quorum_dir(const struct config *c, char *path, size_t size);
/* Parses a number for this key. Returns -EINVAL if it is not a number or is out of range. */
[[nodiscard]] int config_parse_number(enum config_key key, const char *text, int64_t *number);

/* The table of keys, for DescribeConfigs. The value is written to `text`. */
const char *config_name(enum config_key key);
void config_value_text(const struct config *c, enum config_key key, char *text, size_t size);
enum config_type config_type(enum config_key key);
/* Returns the default, in the arena. It is a null slice for a text without a default. A number that
 * was not given has the default that machine_fit() left. */
struct slice config_initial_text(const struct config *c, enum config_key key, struct arena *arena);
/* Returns true if the server has a setting with this name. */
bool config_is_known(struct slice name);
/* Returns the value that was set under this name, as text, or a null slice. */
struct slice config_set_text(const struct config *c, const char *name);
