/*
 * The settings of a client, for the command line and for a mirror's source. Names of librdkafka are
 * kept under Java's name, so `sasl.mechanisms` is found as `sasl.mechanism`.
 *
 * A function with `why` returns 0, or -EINVAL after it has added a sentence there.
 */
#pragma once

#include "broker/core/net/tls_client.h"
#include "proto/text/properties.h"

struct settings {
    struct properties all; /* each key once */
};

const char *setting_name(const char *key);
/* Later values replace earlier ones. Blanks around a value are dropped, except in passwords. */
void settings_put(struct settings *s, const char *key, const char *value);
/* Adds a properties file. Returns NULL, or what is wrong. */
[[nodiscard]] const char *settings_load(struct settings *s, const char *path);
/* Whether a setting says where and how to connect. */
bool setting_is_for_login(const char *key);
/* Fills in the values of config.providers, and checks security.protocol. A value that is not used
 * is left alone, as its provider may be one of another client. */
[[nodiscard]] int settings_finish(struct settings *s, bool (*is_used)(const char *key),
                                  struct buffer *why);

/* Returns NULL if there is no such setting. */
const char *setting_or_empty(const struct settings *s, const char *key);
/* Returns NULL if it is empty, too. */
const char *setting(const struct settings *s, const char *key);
/* Whether it is one of these words, in any letter case. They have commas between them. */
bool setting_is(const struct settings *s, const char *key, const char *words);
/* Returns `absent` if there is no such setting, or no whole number in it. */
int64_t setting_number(const struct settings *s, const char *key, int64_t absent);

bool settings_want_tls(const struct settings *s);
bool settings_want_sasl(const struct settings *s);
bool settings_want_token(const struct settings *s); /* OAUTHBEARER */
/* As tls_new_for_client(). *out is NULL if no TLS is wanted. */
[[nodiscard]] const char *settings_tls(struct settings *s, struct tls **out, struct buffer *why);
/* *out is NULL if no SASL is wanted. */
[[nodiscard]] int settings_mechanism(const struct settings *s, const char **out,
                                     struct buffer *why);
/* Sets sasl.username and sasl.password, or sasl.oauthbearer.…, in `to` from sasl.jaas.config, or
 * else from the section KafkaClient of the file at `path`, which may be NULL. After 0, `why` may
 * have a warning. */
[[nodiscard]] int settings_jaas(const struct settings *s, const char *path, struct settings *to,
                                struct buffer *why);
