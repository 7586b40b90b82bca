/* What reading, checking and showing the configuration share. */
#pragma once

#include "broker/core/config/config.h"
#include "broker/core/config/providers.h"

/* One name of a setting. */
struct config_name {
    const char *name;
    enum config_key key;
    int64_t unit; /* how many of the setting's units are one of this name's; 1: the same */
};

/* All names. Those of one setting are in their order of precedence. */
extern const struct config_name config_names[];
extern const int config_names_count;
/* Returns NULL if the server has no setting with this name. */
const struct config_name *config_name_find(const char *name);

/* What is allowed for a value under this name. */
struct topic_config config_rule(const struct config_name *name);
/* Returns true if the value is kept as text. */
bool config_is_text(enum config_key key);

/* Checks a value, and returns it in its usual form, which the caller frees: words in their usual
 * letter case, lists without blanks, whole numbers. Returns NULL if it is not allowed. */
[[nodiscard]] char *config_value_usual(const struct topic_config *rule, const char *value);
#define CONFIG_UNEXPECTED "a configuration value may not mean what you expect"
/* For a value that may not mean what it seems to, this logs CONFIG_UNEXPECTED and returns the value
 * that counts, which the caller frees. Otherwise it returns NULL. */
[[nodiscard]] char *config_surprising_value(const struct config *c, const struct config_given *g,
                                            const struct config_name *name);
/* Writes what would be allowed. */
void config_value_right(const struct topic_config *rule, char *out, size_t size);

/* Finds a listener's own setting, listener.name.NAME.ssl.… Returns false if no connection would use
 * it. */
bool config_override_parse(const char *name, struct config_override *out);

/* Gives all keys their defaults. */
void config_reset(struct config *c);
/* Adds a setting. It replaces an earlier one with the same name. */
void config_give(struct config *c, const char *name, const char *value, const char *where);
const struct config_given *config_given_find(const struct config *c, const char *name);
/* The listener's own setting, or else the one for all listeners. */
const struct config_given *config_given_for_listener(const struct config *c, const char *listener,
                                                     enum config_key key);
/* Returns the given setting that decides this key: the one whose name has the highest precedence.
 * NULL: none was given. */
const struct config_given *config_given_for(const struct config *c, enum config_key key,
                                            int64_t *unit);

/* The same as config_refuse(), for one that was given. A secret's value is not shown. */
[[nodiscard]] int config_refuse_given(const struct config_given *g, bool secret, const char *right);

/* Replaces ${env:HOST} and the like in all settings. Returns 0, or -EINVAL after logging why a
 * value is missing. */
[[nodiscard]] int config_fill_in(struct config *c);
