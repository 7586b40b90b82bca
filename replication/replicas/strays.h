/*
 * Folders in the log folders that are not a replica of this node. Those that are kept have names
 * that end with -stray. The calls that take a function come from the thread that calls
 * replicas_apply().
 */
#pragma once

#include "replication/replicas/replicas.h"

enum folder_fate {
    FOLDER_SERVED,  /* the metadata has the replica on this node */
    FOLDER_KEPT,    /* its topic is deleted, and may come back (shelf.h) */
    FOLDER_DELETED, /* the cluster deleted its topic for good */
    FOLDER_MOVED,   /* the cluster moved the replica away */
    /* The folder may come from a backup or another cluster, or the metadata may be older. */
    FOLDER_UNKNOWN
};

/* Compares the logs that were loaded with the first complete metadata image. Deleted and moved ones
 * are deleted, the former with all that was set aside of their topics. Unknown ones are renamed to
 * <name>.<id>-stray and kept, as Apache Kafka does. So is a folder that was put here by hand. */
void strays_sort_out(struct replicas *rs,
                     enum folder_fate (*fate)(void *arg, struct uuid topic_id, int32_t index),
                     void *arg);
/* Deletes what was set aside of the topics for which deleted() is true. */
void strays_delete(struct replicas *rs, bool (*deleted)(void *arg, struct uuid topic_id),
                   void *arg);

struct strays_size {
    int64_t folders, bytes;
};
/* Adds up what is set aside. This reads the disk. Any thread. */
void strays_measure(struct replicas *rs);
/* The result of the last strays_measure(). Any thread. */
struct strays_size strays_size(const struct replicas *rs);
