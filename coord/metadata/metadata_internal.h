/* What the files of the state machine (metadata*.c, slots.c, elect.c) share. */
#pragma once

#include "coord/image/image_internal.h"
#include "coord/metadata/metadata.h"
#include "coord/metadata/placement.h"
#include "proto/base/buffer.h"
#include "proto/base/map.h"

#define REASON_SIZE 200

/* The last batch of one process. Several processes of a node are remembered, because a batch of a
 * process that has ended may still arrive late. It may even be the first one of that process. */
struct stream {
    int32_t node_id;
    struct uuid incarnation;
    int64_t sequence;
    int64_t used_index;   /* index of the last batch; the lowest is deleted first */
    struct slice results; /* encoded; owned */
};

#define STREAMS_PER_NODE 4

struct metadata {
    struct image *img;              /* the current state; readers may hold references to it */
    struct placement_counts placed; /* of img; changes with the replicas of any partition */
    int64_t next_producer_id;
    VEC(struct stream) streams; /* sorted by node id, then incarnation */
    struct map txns;            /* transactional id -> struct txn */
};

/* The command that is being applied, and the place for its effects. */
struct apply {
    struct metadata *m;
    int64_t index;
    struct arena *arena;
    struct changes *changes;
    struct slice value;       /* of the result, in the arena */
    char reason[REASON_SIZE]; /* why the command was refused; "" for no reason */
};

/* Returns the image for changes. Older pointers into the image are invalid afterwards. */
struct image *apply_image(struct apply *a);
void apply_changed(struct apply *a, struct change change);
/* Sets a result that is one number. */
void apply_answer_int64(struct apply *a, int64_t value);

/* Writes the reason and returns code. A reason from an apply_*() function is stored with the
 * results, so its text is part of the state: see rule 3 in level.h before you change it. */
enum error_code refuse(char reason[REASON_SIZE], enum error_code code, const char *fmt, ...)
    PRINTF(3, 4);

/* metadata_brokers.c */
enum error_code apply_form_cluster(struct apply *a, const struct form_cluster *c);
enum error_code apply_register_broker(struct apply *a, const struct register_broker *c);
enum error_code apply_fence_broker(struct apply *a, const struct broker_change *c);
enum error_code apply_demote_broker(struct apply *a, const struct demote_broker *c);
enum error_code apply_fence_brokers(struct apply *a, const struct fence_brokers *c);
enum error_code apply_unfence_broker(struct apply *a, const struct broker_change *c);
enum error_code apply_shutdown_broker(struct apply *a, const struct broker_change *c);
enum error_code apply_unregister_broker(struct apply *a, const struct broker_change *c);
enum error_code apply_allocate_producer_ids(struct apply *a, const struct allocate_producer_ids *c);

/* metadata_topics.c */
enum error_code apply_create_topic(struct apply *a, const struct create_topic *c);
enum error_code apply_delete_topic(struct apply *a, const struct delete_topic *c);
enum error_code apply_create_partitions(struct apply *a, const struct create_partitions *c);

/* Remembers that a replica was removed from a node; with -1 and -1, that the topic was deleted. */
void removal_note(struct apply *a, struct uuid topic_id, int32_t partition, int32_t node_id);

/* CREATE_PARTITIONS, also for a topic that follows a mirror. */
enum error_code partitions_add(struct apply *a, const struct create_partitions *c);

/* metadata_mirrors.c */
enum error_code apply_create_mirror(struct apply *a, const struct create_mirror *c);
enum error_code apply_delete_mirror(struct apply *a, const struct delete_mirror *c);
enum error_code apply_mirror_topic(struct apply *a, const struct mirror_topic *c);
enum error_code apply_change_mirrored(struct apply *a, const struct change_mirrored *c);
enum error_code apply_note_mirrored(struct apply *a, const struct note_mirrored *c);
enum error_code apply_put_mirror_point(struct apply *a, const struct put_mirror_point *c);
struct wire_writer;
void topic_mirror_digest(const struct image_topic *topic, struct wire_writer *w);

/* metadata_configs.c */
enum error_code apply_alter_configs(struct apply *a, const struct alter_configs *c);
enum error_code apply_alter_resource(struct apply *a, const struct alter_resource *c);

/* metadata_access.c */
enum error_code apply_alter_users(struct apply *a, const struct alter_users *c);
enum error_code apply_create_token(struct apply *a, const struct create_token *c);
enum error_code apply_expire_token(struct apply *a, const struct expire_token *c);
enum error_code apply_create_acls(struct apply *a, const struct change_acls *c);
enum error_code apply_delete_acls(struct apply *a, const struct change_acls *c);
enum error_code apply_form_with_users(struct apply *a, const struct form_with_users *c);

/* metadata_partitions.c */
enum error_code apply_alter_partition(struct apply *a, const struct alter_partition *c);
enum error_code apply_elect_leaders(struct apply *a, const struct elect_leaders *c);
/* Checks every partition again after brokers became active or inactive. `unclean`: this broker may
 * have lost data (-1: none). `new_disk`: it may have lost all of it. */
void partitions_reconsider(struct apply *a, int32_t unclean, bool new_disk);
/* Checks one topic's partitions again after its settings changed. */
void topic_reconsider(struct apply *a, struct uuid topic_id);

/* metadata_reassign.c */
enum error_code apply_alter_reassignment(struct apply *a, const struct alter_reassignment *c);
/* Ends the partition's move if the replicas that have to be in sync are in sync now. */
void reassignment_settle(struct apply *a, struct uuid topic_id, int32_t index);

struct election;
/* Pointers into the image are invalid afterwards. */
void partition_store_changed(struct apply *a, const struct election *e, struct uuid topic_id,
                             int32_t index);
/* Whether a planned change has to wait for this leader's verdict. */
bool handover_is_possible(const struct election *e);
/* Acts on a verdict whose epochs were checked. */
enum error_code handover_end(struct apply *a, const struct alter_partition *c);
/* After each command: moves go on whose handover has ended, in whatever way. */
void handovers_follow(struct apply *a, size_t first_change);

/* metadata_offline.c */
enum error_code apply_replica_failed(struct apply *a, const struct replica_failed *c);
enum error_code apply_report_logs(struct apply *a, const struct report_logs *c);
/* A broker registered again. Its replicas are no longer marked offline, and have to report anew. */
void replicas_return(struct apply *a, int32_t node_id);

/* metadata_tier.c */
enum error_code apply_tier_commit(struct apply *a, const struct tier_commit *c);
/* Empties the heads of a topic. Its objects are garbage then. */
void tier_switch_off(struct apply *a, struct uuid topic_id);

/* metadata_groups.c */
enum error_code apply_put_group(struct apply *a, const struct put_group *c);
enum error_code apply_put_group_parts(struct apply *a, const struct put_group_parts *c);
enum error_code apply_commit_offsets(struct apply *a, const struct commit_offsets *c);
enum error_code apply_delete_offsets(struct apply *a, const struct delete_offsets *c);

/* Checks that the group belongs to this slot and that `epoch` is the slot's current epoch. */
enum error_code check_slot(struct apply *a, int32_t slot, int32_t epoch, struct slice group);
/* True when the topic was deleted after the commit was sent. Such a commit must not be stored,
 * because a later topic of the same name would begin at that offset. */
bool commit_is_late(const struct apply *a, const struct command_offset *row);
/* True from LEVEL_NEWEST_OFFSETS on. */
bool commits_newest(const struct apply *a);
enum error_code check_offsets(struct apply *a, const struct commit_offsets *c);

/* metadata_shares.c */
enum error_code apply_put_shares(struct apply *a, const struct put_shares *c);
enum error_code apply_delete_shares(struct apply *a, const struct delete_shares *c);
/* Delete the share-partitions of a topic or a group that was deleted. */
void shares_forget_topic(struct apply *a, struct uuid topic_id);
void shares_forget_group(struct apply *a, struct slice group);

/* metadata_txns.c */
enum error_code apply_init_txn_producer(struct apply *a, const struct init_txn_producer *c);
enum error_code apply_add_to_txn(struct apply *a, const struct add_to_txn *c);
enum error_code apply_commit_txn_offsets(struct apply *a, const struct commit_txn_offsets *c);
enum error_code apply_end_txn(struct apply *a, const struct end_txn *c);
enum error_code apply_time_out_txn(struct apply *a, const struct time_out_txn *c);
enum error_code apply_complete_txn(struct apply *a, const struct complete_txn *c);
enum error_code apply_forget_txn(struct apply *a, const struct forget_txn *c);
enum error_code apply_import_txns(struct apply *a, const struct import_txns *c);
void metadata_txns_free(struct metadata *m);
/* Writes every transactional id and its state, in a fixed order. */
void metadata_txns_digest(const struct metadata *m, struct wire_writer *w);

/* Gives every slot without an active coordinator to an active broker. Then evens out the numbers of
 * slots by moving as few as possible. */
void slots_assign(struct apply *a);
