/*
 * Copies what is not a record. Each function compares the source with the task's image, and
 * submits the difference. In a dry task it reports the difference instead. It returns false after
 * a problem.
 */
#pragma once

#include "broker/features/mirror/task/task.h"

/* --- topics.c --- */

/* The source's brokers and these topics. With count -1 all topics, and with `rights` also what the
 * mirror's user may do with them. NULL after a problem. */
const struct metadata_response *topics_ask(struct mirror_task *task,
                                           const struct image_topic **topics, int32_t count,
                                           bool rights);
/* Says for each of the mirror's topics whether the source still has it, and not another topic of
 * its name. Most requests know only names, so call this after reading and before writing. */
const bool *topics_confirm(struct mirror_task *task, const struct image_topic **topics,
                           int32_t count);
/* Whether the mirror's filter chooses this topic. */
bool topics_choose(const struct mirror_task *task, struct slice name);
int16_t topics_replicas(const struct mirror_task *task, const struct metadata_topic_result *source);
/* Adds partitions. Creates the chosen topics that are missing, but only after the ACLs were
 * copied. */
bool topics_copy(struct mirror_task *task, const struct metadata_response *m);

/* --- patterns.c --- */

/* Names each part of the patterns for topics and groups that matches nothing at the source. */
void check_patterns(struct mirror_task *task, const struct metadata_response *m);

/* --- settings.c --- */

/* The source's settings of these topics, in their order. An item is NULL after a problem. */
const struct describe_configs_result **settings_ask(struct mirror_task *task,
                                                    const struct slice *names, int32_t count);
/* The settings that `topic` needs to behave as at the source. NULL: it is not created yet. */
struct image_config *settings_wanted(struct mirror_task *task, const struct image_topic *topic,
                                     const struct describe_configs_result *source, int32_t *count);
bool settings_copy(struct mirror_task *task, const struct image_topic **topics, int32_t count);

/* --- access.c. *count is the number of ACLs or quotas at the source. --- */

bool acls_copy(struct mirror_task *task, int32_t *count);
bool quotas_copy(struct mirror_task *task, int32_t *count);
/* From now on all ACLs and quotas here count as copies, and so follow the source. */
void access_hand_over(struct mirror_task *task, bool with_acls, bool with_quotas);

/* --- tier_settings.c --- */

constexpr int TIER_SETTINGS = 6;
/* Appends those of a new topic to its others, which have room for TIER_SETTINGS more. */
void tier_settings_add(struct mirror_task *task, const struct describe_configs_result *source,
                       struct image_config *configs, int32_t *count);
void tier_settings_follow(struct mirror_task *task, const struct image_topic *topic,
                          const struct describe_configs_result *source);

/* --- group_settings.c --- */

bool group_settings_copy(struct mirror_task *task, const struct slice *groups, int32_t count);
bool group_settings_copy_all(struct mirror_task *task);
void group_settings_hand_over(struct mirror_task *task);

/* --- users.c --- */

/* Stores the keys of SCRAM users. Users that exist here are kept, unless `replace` is set. */
bool users_import(struct mirror_task *task, const struct alter_mirror_user *users, int32_t count,
                  bool replace);
/* Names the source's SCRAM users that cannot log in here. Returns their number; -1: not known. */
int users_missing(struct mirror_task *task, bool is_problem);
