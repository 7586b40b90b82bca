/* Demotions, troubles, and how long syncs take. */
#include <stdio.h>

#include "broker/observe/metrics/metrics_internal.h"
#include "broker/self.h"
#include "coord/image/demotion.h"
#include "coord/quorum/quorum.h"
#include "replication/replicas/folder_health.h"

#define SYNCS "millrace_log_dir_sync_seconds"

/* The controller reports them, because a demoted broker may not answer a scrape. */
static void demotions_print(const struct services *from, struct exposition *e)
{
    static const char NAME[] = "millrace_broker_demoted";
    struct quorum_status status;
    if (!metric_begin(e, NAME, "gauge",
                      "1 for a broker that runs, but had to give up roles. Only the active "
                      "controller reports it."))
        return;
    quorum_status(from->quorum, &status);
    struct image *img = status.leader ? quorum_image(from->quorum) : nullptr;
    for (int i = 0; img != nullptr && i < img->brokers_count; i++) {
        metric_row(e, NAME);
        metric_label_number(e, "broker", img->brokers[i]->node_id);
        metric_value(e, img->brokers[i]->demotion.kind != DEMOTION_NONE);
    }
    image_unref(img);
}

static void troubles_print(const struct services *from, struct exposition *e)
{
    static const char NAME[] = "millrace_troubles";
    struct trouble_list list = {0};
    if (!metric_begin(e, NAME, "gauge", "Lasting errors of this node with folders and peers."))
        return;
    troubles_list(from->self->troubles, &list);
    for (enum trouble_kind kind = 0; kind < TROUBLE_KINDS; kind++) {
        int count = 0;
        FOR_EACH (one, list.all.items, list.all.count)
            count += one->kind == kind;
        metric_row(e, NAME);
        metric_label(e, "kind", slice_from_text(trouble_kind_name(kind)));
        metric_value(e, count);
    }
    vec_deinit(&list.all);
}

static void dir_row(struct exposition *e, const char *name, const char *path)
{
    metric_row(e, name);
    metric_label(e, "dir", slice_from_text(path));
}

static void syncs_print(struct exposition *e, const char *path, struct folder_syncs syncs)
{
    uint64_t count = 0;
    for (int b = 0; b < FOLDER_SYNC_BUCKETS; b++) {
        char bound[32] = "+Inf";
        if (b < FOLDER_SYNC_BUCKETS - 1)
            snprintf(bound, sizeof(bound), "%g", (double)FOLDER_SYNC_BOUNDS_US[b] / 1e6);
        count += syncs.counts[b];
        dir_row(e, SYNCS "_bucket", path);
        metric_label(e, "le", slice_from_text(bound));
        metric_value(e, (int64_t)count);
    }
    dir_row(e, SYNCS "_sum", path);
    metric_real(e, (double)syncs.sum_us / 1e6);
    dir_row(e, SYNCS "_count", path);
    metric_value(e, (int64_t)count);
}

void metrics_health_print(const struct services *from, struct exposition *e)
{
    demotions_print(from, e);
    troubles_print(from, e);
    if (!metric_begin(e, SYNCS, "histogram", "How long the syncs of files in a log folder took."))
        return;
    for (int i = 0; i < replicas_dirs_count(from->replicas); i++)
        syncs_print(e, replicas_dir_path(from->replicas, i),
                    replicas_folder_syncs(from->replicas, i));
}
