/* `millrace restore`: fills the empty folders of a node from its backup. */
#pragma once

#include "broker/core/config/config.h"
#include "proto/base/vec.h"

struct point_listener;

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
    /* Makes this node the only voter, with the metadata in this file. */
    int (*take_over)(const struct config *c, const char *file);
    /* Whether a broker answers there that may belong to this cluster. */
    bool (*answers)(const struct point_listener *at, const char *cluster_id);
};

/* Prints what it did and what comes next, or why it failed. */
int restore_run(const struct config *c, const struct restore_options *options) MUST_CHECK;
