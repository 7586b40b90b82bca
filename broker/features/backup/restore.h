/* `millrace restore`: fills the empty folders of a node from its backup. */
#pragma once

#include "broker/core/config/config.h"
#include "proto/base/vec.h"

struct point_listener;

/* Which backup or restore point of a store is meant. All zero: the newest. */
struct restore_choice {
    const char *cluster_id; /* NULL: the store has only one cluster */
    int64_t owner;          /* 0: only one has this id */
    int64_t at_ms;          /* the newest up to this time, and no later records */
    const char *topic;      /* the newest that has this topic */
    bool skips_damaged;     /* the newest that can be read */
    bool takes_incomplete;  /* also a backup that was made without some records */
};

struct restore_ids {
    VEC(int32_t) list;
};

struct restore_options {
    const char *dir; /* this node's backup */
    /* The backup that began first, or its metadata's file. All nodes name the same one. It may be
     * NULL in a cluster of one broker. */
    const char *first;
    bool uncut;             /* keep transactions that are newer than the metadata */
    bool uncut_compacted;   /* keep them only where a cut could lose keys */
    bool skip_damaged;      /* a damaged log ends before its damage */
    bool read_only;         /* the cluster will not write to its store */
    bool takes_store;       /* also from a cluster that still runs */
    VEC(const char *) with; /* the other nodes' backups, named like `first` */
    /* Only for from_store.h: */
    struct restore_choice choice;
    const struct config *store; /* the settings for `dir`; NULL: those of the node */
    struct restore_ids
        nodes; /* the first gets the metadata, and the brokers among them the records */
    struct restore_ids brokers; /* of the restored cluster; none: those of the backup */
    const char *kept;           /* a list of the topics that get retention.ms=-1; may be NULL */
    bool accepts_loss;
    bool trusts_store;  /* objects that stay in the tier's store are not read */
    bool store_is_lost; /* the tier's store is not asked */
    bool dry_run;
    bool checks_tails_only, reads_nothing; /* a dry run for `tier verify` */
    /* Makes this node the only voter, with the metadata in this file. */
    int (*take_over)(const struct config *c, const char *file);
    /* Whether a broker answers there that may belong to this cluster. */
    bool (*answers)(const struct point_listener *at, const char *cluster_id);
};

/* Prints what it did and what comes next, or why it failed. */
[[nodiscard]] int restore_run(const struct config *c, const struct restore_options *options);
