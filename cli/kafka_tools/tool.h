/*
 * What the tools share. A tool is a table of options and a table of actions. Functions that return
 * an int return an exit status, after saying what is wrong.
 */
#pragma once

#include "cli/client/cluster.h"
#include "proto/text/regex.h"

struct tool_call;

enum arity {
    SWITCH,
    ONE,     /* it has one value */
    MANY,    /* it has a value, and may be repeated */
    OPTIONAL /* as ONE, but the value may be left out */
};

struct tool_option {
    const char *names; /* with blanks between them; the code uses the first */
    enum arity arity;
    const char *actions; /* those that take it, with blanks between them; NULL: all */
};

struct tool_action {
    const char *name; /* "": the tool has no other action */
    int (*run)(struct tool_call *t);
};

struct tool {
    const char *name;
    const struct tool_action *actions; /* ends with a name of NULL */
    const struct tool_option *options; /* the same */
    bool by_word;                      /* the action is a word without dashes */
};

extern const struct tool KAFKA_TOPICS, KAFKA_CONFIGS, KAFKA_ACLS, KAFKA_CONSUMER_GROUPS,
    KAFKA_CONSOLE_PRODUCER, KAFKA_CONSOLE_CONSUMER, KAFKA_GET_OFFSETS, KAFKA_CLUSTER,
    KAFKA_BROKER_API_VERSIONS;

/* kafka-broker-api-versions, which is an action of kafka-cluster, too. */
int api_versions_run(struct tool_call *t);

/* One run of a tool. */
struct tool_call {
    const struct tool *tool;
    const struct tool_action *action;
    VEC(struct call_option {
        const struct tool_option *option;
        const char *value; /* "" for a switch */
    })
    given;
    struct arena arena; /* it lives as long as the process */
    struct cluster cluster;
};

/* --- options.c --- */

[[nodiscard]] int call_parse(struct tool_call *t, int count, char **words);
void call_usage(const struct tool *tool);
bool call_is(const struct call_option *given, const char *name);
/* The option's value; NULL: it was not given. */
const char *call_value(const struct tool_call *t, const char *name);
bool call_has(const struct tool_call *t, const char *name);
/* Each value of an option in turn: *at begins with 0. Returns NULL at the end. */
const char *call_next(const struct tool_call *t, const char *name, size_t *at);
/* How many of these options were given. The names have blanks between them. */
int call_count(const struct tool_call *t, const char *names);
/* Refuses more than one of these options, or fewer than `least`. */
[[nodiscard]] int call_one_of(const struct tool_call *t, const char *names, int least);
/* If the option was not given, *out stays. */
[[nodiscard]] int call_number(const struct tool_call *t, const char *name, int64_t min, int64_t max,
                              int64_t *out);

/* Properties of a reader or a formatter, or settings. Their values are kept as they are. */
struct pairs {
    struct pair {
        struct slice key, value; /* each has a NUL behind it */
    } *items;
    int32_t count;
};

/* A later value replaces an earlier one. */
void pairs_put(struct tool_call *t, struct pairs *p, struct slice key, struct slice value);
struct slice pairs_get(const struct pairs *p, const char *key, const char *absent);
/* Reads a properties file. */
[[nodiscard]] int pairs_read(struct tool_call *t, struct pairs *p, const char *path);
/* Reads the file of one option and the key=value of another. Keys that are not `known` have no
 * effect, as in Kafka, and are named. Switches must be true or false. */
[[nodiscard]] int pairs_gather(struct tool_call *t, struct pairs *p, const char *file_option,
                               const char *option, const char *known);
bool pairs_is_true(const struct pairs *p, const char *key, bool absent);

/* --- session.c --- */

/* Reads the client's files and properties. */
[[nodiscard]] int call_settings(struct tool_call *t);
/* Connects. Like Kafka's tools, it waits a minute for a broker that is not there yet. */
[[nodiscard]] int call_connect(struct tool_call *t);
/* Asks the bootstrap broker in the newest version that both know. */
[[nodiscard]] int call_ask(struct tool_call *t, int16_t api_key, const void *in, void *out);
/* The brokers, sorted by id. Each of them is a node of t->cluster, unless it is fenced. */
[[nodiscard]] int call_brokers(struct tool_call *t, bool fenced,
                               struct describe_cluster_response *out);
/* The caller frees *out. */
[[nodiscard]] int pattern_read(struct slice text, struct regex **out);
/* Marks the topics of a list of expressions, and names each expression that matches none. As in
 * Kafka, a comma means "or", and blanks and outer quotes do not count. */
[[nodiscard]] int topics_mark(const struct tool_call *t, struct slice list,
                              const struct metadata_response *m, bool *marked);
/* The topics, sorted by name. `pattern` is such a list; NULL: all. */
[[nodiscard]] int call_topics(struct tool_call *t, const char *pattern, bool internal,
                              struct metadata_response *out);
/* The groups of all brokers, sorted by name. */
[[nodiscard]] int call_groups(struct tool_call *t, struct list_groups_response *out);
