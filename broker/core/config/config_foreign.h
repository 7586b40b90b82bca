/*
 * Settings of an Apache Kafka broker that have no effect here. Settings that Kafka can change at
 * run time are accepted, checked, and shown once they are set, so that scripts keep working. The
 * others are refused, as Kafka does.
 */
#pragma once

#include "coord/image/topic_config.h"

/* The settings that Kafka can change at run time. */
extern const struct topic_config config_foreign[];
extern const int config_foreign_count;

/* Returns NULL if there is none with this name. */
const struct topic_config *config_foreign_find(struct slice name);
/* Returns true if Kafka has a setting with this name and reads it only when it starts. */
bool config_foreign_is_static(struct slice name);
/* Returns true if Kafka has or had a setting with this name that does no harm when it is left
 * out. */
bool config_foreign_has(struct slice name);
/* Returns NULL, or, if the setting asks for protection that this broker does not have, what to
 * write instead. The node must not start with it. */
const char *config_foreign_guard(const char *name);
/* Brokers store settings of other software, too. What is not known here may be a secret. */
bool config_may_be_secret(struct slice name);
