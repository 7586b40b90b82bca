/* Checks a topic's settings for tiered storage, by the rules of Apache Kafka. */
#pragma once

#include "broker/core/config/config.h"
#include "coord/metadata/command.h"

/* Call these after metadata_check_*() has allowed the command. ERR_INVALID_CONFIG with a sentence
 * in `reason`. `failure` says why the store fails for this broker; "": it does not. */
enum error_code topic_tier_check_create(const struct config *c, const struct image *img,
                                        const struct create_topic *command, const char *failure,
                                        char reason[200]) MUST_CHECK;
enum error_code topic_tier_check_alter(const struct config *c, const struct image *img,
                                       const struct alter_configs *command, const char *failure,
                                       char reason[200]) MUST_CHECK;
