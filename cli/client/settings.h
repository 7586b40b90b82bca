/*
 * The settings of a client, as Java's and librdkafka's properties files name them. Names of
 * librdkafka are kept under Java's name, so `sasl.mechanisms` is found as `sasl.mechanism`.
 */
#pragma once

#include "proto/base/slice.h"
#include "proto/base/vec.h"

struct setting {
    char *key, *value;
};

struct settings {
    VEC(struct setting) list;
};

/* Later values replace earlier ones. Blanks around a value are dropped, except in passwords. */
void settings_put(struct settings *s, const char *key, const char *value);
/* Drops the blanks around the passwords of keys and stores, too. Returns whether there were any. */
bool settings_trim_ssl(struct settings *s);
/* Reads "key=value". Returns an exit status. */
int settings_put_pair(struct settings *s, const char *pair) MUST_CHECK;
/* Whether this program looks at a setting. The others are for Java or librdkafka. */
bool setting_is_used(const char *key);
/* Reads a properties file. Returns an exit status. */
int settings_read(struct settings *s, const char *path) MUST_CHECK;
/* Reads ~/.config/millrace/NAME.properties. Returns an exit status. */
int settings_read_profile(struct settings *s, const char *name) MUST_CHECK;
/* Fills in the values of config.providers, and warns of values that are not understood. One file
 * serves many commands, so only a wrong security.protocol is refused. Returns an exit status. */
int settings_check(struct settings *s) MUST_CHECK;
/* Refuses a word that is not understood, for a command that depends on it. */
int setting_require_known(const struct settings *s, const char *key) MUST_CHECK;
/* Sets sasl.username and sasl.password from sasl.jaas.config, or from the section KafkaClient of
 * the JAAS file in KAFKA_OPTS, unless a user is set. Returns an exit status. */
int settings_read_jaas(struct settings *s) MUST_CHECK;

/* Returns NULL if there is no such setting, or if it is empty. */
const char *setting(const struct settings *s, const char *key);
bool setting_is(const struct settings *s, const char *key, const char *value);
/* Returns `absent` if there is no such setting, or no whole number in it. */
int64_t setting_number(const struct settings *s, const char *key, int64_t absent);
