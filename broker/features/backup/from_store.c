/* Loads the metadata and the tails. Objects stay in the store, and nothing is written there. */
#include "broker/features/backup/from_store.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/features/backup/former.h"
#include "broker/features/backup/places.h"
#include "broker/features/backup/rebuild.h"
#include "coord/image/topic_name.h"
#include "proto/base/time_text.h"
#include "proto/text/progress.h"

struct coming {
    const struct config *config;
    const struct restore_options *options;
    int32_t node_id;
    struct places places;
    struct stored stored;
    struct restore_objects all;
    const struct restore_object *point;
    int64_t newest_ms; /* of its tails */
    char path[FS_PATH_MAX];
    struct point_file file;
    struct backup_file metadata; /* the same file, for its transactions */
    struct rebuild *logs;        /* one for each of file.logs */
    struct map by_key;           /* struct piece_key -> the same */
};

bool from_store_is_url(const char *text)
{
    return strncmp(text, "s3://", 5) == 0 || strncmp(text, "file://", 7) == 0;
}

/* --- Before anything is written --- */

static struct slice without_slash(const char *url)
{
    size_t size = strlen(url);
    return slice_of(url, size - (size > 0 && url[size - 1] == '/'));
}

static int check_options(const struct coming *k)
{
    const struct restore_options *o = k->options;
    const char *url = config_text(k->config, CONFIG_STORE_URL);
    const char *wrong = NULL;
    if (o->first != NULL || o->with.count > 0 || o->uncut || o->uncut_compacted)
        wrong = "--first, --with and --uncut are only for backups in folders";
    else if (url == NULL || !slice_equal(without_slash(url), without_slash(o->dir)))
        wrong = "remote.storage.url in the node's file must be this URL: the node goes on using it";
    else if (config_text(k->config, CONFIG_TIER_RESTORE_KEY) == NULL)
        wrong = "the node's file must have the cluster's remote.storage.restore.key";
    else if (!k->config->is_broker || !k->config->is_controller)
        wrong = "restore on a node that is both broker and controller";
    if (wrong != NULL)
        fprintf(stderr, "millrace: %s\n", wrong);
    return wrong != NULL ? -EINVAL : 0;
}

/* Several clusters may share a store. */
static int find_cluster(struct coming *k)
{
    const char *id = config_text(k->config, CONFIG_CLUSTER_ID);
    struct stored_keys folders = {0};
    struct stored *s = &k->stored;
    if (id != NULL && *id != '\0') {
        tier_prefix(slice_from_text(id), s->prefix);
        return 0;
    }
    int err = stored_list(s, "", &folders);
    FOR_EACH (folder, folders.list.items, folders.list.count) {
        size_t size = strlen(folder->text);
        if (err != 0 || size >= TIER_PREFIX_SIZE || folder->text[size - 1] != '/')
            continue;
        err = stored_report(s, restore_points_list(&s->hands, folder->text, &k->all, &s->outcome));
        if (err != 0 || stored_newest_point(&k->all) == NULL)
            continue;
        if (s->prefix[0] != '\0') {
            fprintf(stderr,
                    "millrace: the store has several clusters. Set cluster.id, such as "
                    "%.*s or %.*s\n",
                    (int)strlen(s->prefix) - 1, s->prefix, (int)size - 1, folder->text);
            err = -EINVAL;
        }
        memcpy(s->prefix, folder->text, size + 1);
    }
    vec_deinit(&folders.list);
    return err;
}

static int find_point(struct coming *k)
{
    struct stored *s = &k->stored;
    int err = find_cluster(k);
    if (err == 0)
        err = stored_list_points(s, &k->all);
    if (err != 0 || (k->point = stored_newest_point(&k->all)) != NULL)
        return err;
    fprintf(stderr,
            "millrace: %s has no restore point%s. Brokers write them while "
            "remote.storage.restore.key is set\n",
            k->options->dir, s->prefix[0] != '\0' ? " of this cluster.id" : "");
    return -ENOENT;
}

/* The next generation must be above all that the store knows, whatever this node's clock says. */
static int find_generation(struct coming *k)
{
    char folder[STORE_KEY_SIZE];
    struct stored_keys marks = {0};
    size_t size = (size_t)snprintf(folder, sizeof(folder), "%sgenerations/", k->stored.prefix);
    int err = stored_list(&k->stored, folder, &marks);
    FOR_EACH (mark, marks.list.items, marks.list.count)
        k->file.generation = MAX(k->file.generation, (int64_t)strtoll(mark->text + size, NULL, 10));
    vec_deinit(&marks.list);
    return err;
}

static int report(const struct coming *k, int err)
{
    if (err != 0)
        fprintf(stderr, "millrace: %s\n", k->file.reason);
    return err;
}

static int check_node(const struct coming *k)
{
    FOR_EACH (id, k->file.brokers.items, k->file.brokers.count)
        if (*id == k->node_id)
            return 0;
    fprintf(stderr,
            "millrace: node.id is %d, but it must be one of the cluster's brokers:", k->node_id);
    FOR_EACH (id, k->file.brokers.items, k->file.brokers.count)
        fprintf(stderr, " %d", *id);
    fprintf(stderr, "\n");
    return -EINVAL;
}

static int read_metadata(struct coming *k)
{
    snprintf(k->path, sizeof(k->path), "%s/" BACKUP_METADATA, k->places.log_dirs.items[0]);
    mode_t mask = umask(077); /* it has the hashes of passwords */
    int err = stored_get_point(&k->stored, k->config, k->point, k->path);
    umask(mask);
    if (err == 0)
        err = report(k, point_file_read(k->path, false, &k->file));
    if (err == 0)
        err = check_node(k);
    if (err == 0)
        err = backup_file_begin(k->path, k->node_id, k->point->written_ms);
    return err == 0 ? backup_file_read(k->path, &k->metadata) : err;
}

static void piece_seen(void *arg, const struct restore_object *tail, const struct piece *piece)
{
    struct coming *k = arg;
    struct rebuild *r = map_find(&k->by_key, MAP_KEY(piece->key));
    k->newest_ms = MAX(k->newest_ms, tail->written_ms);
    if (r != NULL)
        rebuild_see(r, k->point, tail, piece);
}

static int bear_damage(const struct coming *k, int err)
{
    if (err == -EBADMSG && !k->options->skip_damaged)
        fprintf(stderr, "millrace: add --skip-damaged to restore the rest\n");
    return err == -EBADMSG && k->options->skip_damaged ? 0 : err;
}

static int read_tails(struct coming *k)
{
    struct stored *s = &k->stored;
    const struct restore_object *point = k->point;
    k->logs = mem_zalloc((k->file.logs.count + 1) * sizeof(*k->logs));
    for (size_t i = 0; i < k->file.logs.count; i++) {
        struct point_log *log = &k->file.logs.items[i];
        struct piece_key key = {log->topic_id, log->partition};
        k->logs[i] = (struct rebuild){.log = log, .needed_end = -1};
        if (log->tiered)
            map_put(&k->by_key, MAP_KEY(key), &k->logs[i]);
    }
    struct piece_reader reader = {point->generation,
                                  restore_points_floor(&k->all, point->generation, point->index),
                                  piece_seen, k};
    k->newest_ms = point->written_ms;
    int err = restore_points_read_pieces(&s->hands, s->prefix, &k->all, &reader, &s->outcome);
    return bear_damage(k, stored_report(s, err));
}

/* --- The logs --- */

static int restore_logs(struct coming *k)
{
    struct rebuild_parts parts = {.stored = &k->stored,
                                  .point = k->point,
                                  .metadata = &k->metadata,
                                  .skip_damaged = k->options->skip_damaged};
    MAP_FOR_EACH (entry, &k->metadata.txns)
        if (txn_is_ending(((const struct txn *)entry->value)->state))
            vec_push(&parts.ending, entry->value);
    /* The cluster ran on for long, so objects below the newest start may be deleted. */
    bool is_old = k->newest_ms - k->point->written_ms >
                  config_number(k->config, CONFIG_TIER_RESTORE_MS) * 2 +
                      config_number(k->config, CONFIG_TIER_DELETE_DELAY_MS) / 2;
    int err = 0;
    for (size_t i = 0; err == 0 && i < k->file.logs.count; i++) {
        char dir[FS_PATH_MAX];
        struct rebuild *r = &k->logs[i];
        struct point_log *log = r->log;
        place_of_log(k->places.log_dirs.items[i % k->places.log_dirs.count],
                     &(struct backup_log){.topic = log->topic, .partition = log->partition}, dir);
        progress_show((int64_t)i, (int64_t)k->file.logs.count, "%s-%d", log->topic, log->partition);
        if (is_old)
            log->start_offset = MAX(log->start_offset, r->newest_start);
        err = rebuild_run(r, &parts, dir);
    }
    progress_clear();
    vec_deinit(&parts.ending);
    return bear_damage(k, err);
}

static void print_summary(const struct coming *k)
{
    char taken[32], newest[32];
    int64_t bytes = 0, tiered = 0;
    FOR_EACH (r, k->logs, k->file.logs.count) {
        bytes += r->bytes;
        tiered += r->log->tiered;
        if (r->log->partition == 0 && slice_equal(slice_from_text(r->log->topic), QUEUES_TOPIC))
            printf("Queues come back without their state, and deliver finished records again.\n");
        else if (r->log->partition == 0 && !r->log->tiered)
            printf("%s is not tiered, and comes back empty.\n", r->log->topic);
        else if (r->log->partition == 0 && r->left_out)
            printf("%s had stopped its uploads, and comes back with what the store has.\n",
                   r->log->topic);
    }
    time_text(k->point->written_ms, taken);
    time_text(k->newest_ms, newest);
    printf("Restored %" PRId64 " tiered partitions; %.1f MB of them are on this node.\n"
           "Topics, offsets and transactions are as of %s. Other records reach up to %s.\n",
           tiered, (double)bytes / 1e6, taken, newest);
    printf("Node %d is restored%s. Start it, then the other nodes with empty folders.\n",
           k->node_id, k->options->read_only ? ", and will never write to the store" : "");
}

static int fill(struct coming *k)
{
    int err = places_restore_begin(&k->places, k->file.cluster_id, k->node_id);
    if (err == 0)
        err = restore_logs(k);
    if (err == 0)
        err = report(k, point_file_settle(k->path, &k->file, k->node_id));
    if (err == 0 && k->options->read_only)
        err = report(k, point_file_set_read_only(k->path, k->file.reason));
    if (err == 0)
        err = k->options->take_over(k->config, k->path);
    if (err == 0)
        err = places_restore_end(&k->places);
    if (err == 0)
        print_summary(k);
    else
        fprintf(stderr, "millrace: empty this node's folders before you try again\n");
    return err;
}

int from_store_run(const struct config *c, const struct restore_options *options)
{
    struct coming k = {
        .config = c, .options = options, .node_id = (int32_t)config_number(c, CONFIG_NODE_ID)};
    int err = check_options(&k);
    if (err == 0)
        err = places_init(&k.places, c);
    if (err == 0)
        err = stored_open(&k.stored, c);
    if (err == 0)
        err = find_point(&k);
    if (err == 0)
        err = places_take(&k.places);
    if (err == 0)
        err = read_metadata(&k);
    if (err == 0)
        err = former_check_gone(options, k.path, k.file.cluster_id);
    if (err == 0)
        err = find_generation(&k);
    if (err == 0)
        err = read_tails(&k);
    if (err == 0)
        err = fill(&k);
    if (k.path[0] != '\0')
        (void)unlink(k.path);
    FOR_EACH (r, k.logs, k.logs != NULL ? k.file.logs.count : 0)
        vec_deinit(&r->sources);
    free(k.logs);
    map_deinit(&k.by_key);
    backup_file_deinit(&k.metadata);
    point_file_deinit(&k.file);
    vec_deinit(&k.all.list);
    stored_close(&k.stored);
    places_deinit(&k.places);
    return err;
}
