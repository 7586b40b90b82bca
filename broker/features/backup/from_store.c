/* Objects stay in the tier's store if it has them all. Nothing is written to any store. */
#include "broker/features/backup/from_store.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "broker/core/cluster/folders.h"
#include "broker/features/backup/former.h"
#include "broker/features/backup/heads.h"
#include "broker/features/backup/moment.h"
#include "broker/features/backup/newer.h"
#include "broker/features/tier/store/folder.h"
#include "coord/database/point_brokers.h"
#include "coord/image/topic_name.h"
#include "proto/base/crc32c.h"
#include "proto/base/time_text.h"
#include "proto/text/names.h"
#include "proto/text/progress.h"
#include "replication/tier/marks.h"

struct coming {
    const struct config *config;
    const struct restore_options *options;
    int32_t node_id, first_id; /* the second one gets the metadata */
    VEC(int32_t) brokers;      /* they get the records */
    bool read_only;
    struct places places;
    struct moment m;
    struct stored tier; /* beside a backup */
    struct newer newer;
    bool has_tier; /* it could be read */
};

bool from_store_is_url(const char *text)
{
    return strstr(text, "://") != nullptr || folder_store_exists(text);
}

/* --- Before anything is written --- */

static struct slice without_slash(const char *url)
{
    size_t size = strlen(url);
    return slice_of(url, size - (size > 0 && url[size - 1] == '/'));
}

static bool is_among(int32_t id, const int32_t *ids, size_t count)
{
    FOR_EACH (it, ids, count)
        if (*it == id)
            return true;
    return false;
}

static int check_options(const struct coming *k)
{
    const struct restore_options *o = k->options;
    const struct config *c = k->config;
    const char *wrong = nullptr;
    if (o->first != nullptr || o->with.count > 0 || o->uncut_compacted)
        wrong = "--first, --with and --accept compacted-transactions are only for the backups of "
                "single nodes";
    else if (o->nodes.list.count == 0 && (!c->is_broker || !c->is_controller))
        wrong = "this node is not both broker and controller. Run the command on a controller and "
                "on a broker, and name their ids on both: --nodes CONTROLLER,BROKER";
    else if (o->nodes.list.count > 0 &&
             !is_among(k->node_id, o->nodes.list.items, o->nodes.list.count))
        wrong = "--nodes lacks this node. Start it with empty folders after the restore";
    else if (k->node_id == k->first_id && !c->is_controller)
        wrong = "the first of --nodes gets the metadata, so it must be a controller";
    if (wrong != nullptr)
        fprintf(stderr, "millrace: %s\n", wrong);
    return wrong != nullptr ? -EINVAL : 0;
}

/* `found` is the result of moment_find(). */
static int check_url(const struct coming *k, int found)
{
    const char *url = store_is_wanted(k->config) ? config_text(k->config, CONFIG_STORE_URL) : "";
    if (found == 0 && !k->m.is_backup && k->options->store_is_lost) {
        fprintf(stderr,
                "millrace: --accept lost-store needs a backup, and this is the tier's store\n");
        return -EINVAL;
    }
    if ((found == 0 ? k->m.is_backup : *url == '\0') || !k->config->is_broker ||
        slice_equal(without_slash(url), without_slash(k->m.stored.url)))
        return found;
    fprintf(stderr,
            "millrace: for the tier's store, remote.storage.url in the node's file must be "
            "this URL, with remote.log.storage.system.enable=true: the node goes on using it\n");
    return -EINVAL;
}

static int brokers_replace(struct coming *k)
{
    struct point_file *file = &k->m.file;
    size_t count = k->options->brokers.list.count, thinned = 0;
    FOR_EACH (log, file->logs.items, file->logs.count)
        thinned += (size_t)log->replication_factor > count;
    int err = point_brokers_replace(k->m.path, file, k->options->brokers.list.items, count);
    if (err != 0)
        fprintf(stderr, "millrace: %s\n", file->reason);
    else if (thinned > 0)
        printf("Partitions that get fewer replicas: %zu. They get %zu, and a min.insync.replicas "
               "above that is lowered.\n",
               thinned, count);
    return err;
}

/* A log goes to the first of its replicas that is restored, or else to each broker in turn. */
static int assign_nodes(struct coming *k)
{
    struct point_file *file = &k->m.file;
    const struct restore_options *o = k->options;
    bool known = true;
    if (o->brokers.list.count > 0 && brokers_replace(k) != 0)
        return -EIO;
    const int32_t *ids = o->nodes.list.count > 0 ? o->nodes.list.items : &k->node_id;
    FOR_EACH (id, ids, MAX(o->nodes.list.count, (size_t)1))
        if (is_among(*id, file->brokers.items, file->brokers.count))
            vec_push(&k->brokers, *id);
        else
            known = known && *id == k->first_id;
    if (!known || k->brokers.count == 0) {
        fprintf(stderr, "millrace: %s must be one of the cluster's brokers:",
                o->nodes.list.count > 0 ? "each of --nodes, but for a controller at first,"
                                        : "node.id");
        FOR_EACH (id, file->brokers.items, file->brokers.count)
            fprintf(stderr, " %d", *id);
        fprintf(stderr, ". If it gets others, name all of them with --brokers\n");
        return -EINVAL;
    }
    FOR_EACH (log, file->logs.items, file->logs.count) {
        char *at = log->replicas;
        do
            log->node_id = (int32_t)strtol(at, &at, 10);
        while (!(known = is_among(log->node_id, k->brokers.items, k->brokers.count)) &&
               *at++ == ',');
        if (!known)
            log->node_id = k->brokers.items[(size_t)(log - file->logs.items) % k->brokers.count];
    }
    return 0;
}

/* Notes the topics of --keep-records. */
static int kept_topics_find(struct coming *k)
{
    struct slice rest = slice_from_text(k->options->kept), name;
    while (names_next(&rest, &name)) {
        bool found = false;
        FOR_EACH (log, k->m.file.logs.items, k->m.file.logs.count)
            if (slice_equals_text(name, log->topic))
                found = log->keeps_records = true;
        if (!found) {
            fprintf(stderr, "millrace: --keep-records: there is no topic " SLICE_FMT "\n",
                    SLICE_ARG(name));
            return -EINVAL;
        }
    }
    return 0;
}

static int bear_damage(const struct coming *k, int err)
{
    if (err == -EBADMSG && !k->options->skip_damaged)
        fprintf(stderr, "millrace: `millrace restore --accept damaged` restores the rest\n");
    return err == -EBADMSG && k->options->skip_damaged ? 0 : err;
}

static bool may_give_up(const struct coming *k)
{
    return k->options->accepts_loss || k->options->choice.at_ms > 0 || k->read_only;
}

/* --- The tier's store --- */

/* Several nodes must all use it, or none. Otherwise one leaves records in the store, and the
 * metadata of another one does not name them. */
static int do_without_tier(const struct coming *k)
{
    bool alone = k->options->nodes.list.count <= 1;
    if (alone && may_give_up(k))
        return 0;
    fprintf(stderr,
            "millrace: the cluster had a tier, whose store may have newer records. This node needs "
            "the brokers' remote.* settings, and must reach it. If it is lost, add --accept "
            "lost-store%s\n",
            alone ? "" : " on all of --nodes");
    return -EINVAL;
}

/* Its newest point is all that there is. So that is restored, even if it lacks objects. */
static int check_heads(struct coming *k)
{
    bool strict = k->options->dry_run || k->options->choice.at_ms > 0;
    struct heads heads = {.stored = &k->m.stored,
                          .reads_all = k->options->dry_run && !k->options->trusts_store,
                          .trusts_pages = !strict};
    int err = stored_generation(&k->m.stored, &k->m.file.generation);
    if (!k->options->checks_tails_only) {
        FOR_EACH (log, k->m.file.logs.items, k->m.file.logs.count)
            if (err == 0 && log->head.size > 0)
                err = heads_check(&heads, log);
    }
    return err == 0 && strict && heads.faults > 0 ? bear_damage(k, -EBADMSG) : err;
}

static void newer_seen(void *arg, const struct restore_object *tail, const struct piece *piece)
{
    struct coming *k = arg;
    struct rebuild *r = map_find(&k->m.by_key, MAP_KEY(piece->key));
    if (r != nullptr && k->options->choice.at_ms == 0 && piece->end_offset > r->needed_end)
        rebuild_add(r, &(struct rebuild_source){.stored = &k->tier, .tail = tail, .piece = *piece});
}

/* A backup has all records. The tier's store saves the disks' space, and may have newer ones. Its
 * objects are read, because a damaged one must not take the place of the backup's copy. */
static int use_tier(struct coming *k)
{
    struct moment *m = &k->m;
    struct tier_options options = {0};
    tier_prefix(slice_from_text(m->file.cluster_id), k->tier.prefix);
    tier_prefix(slice_from_text(m->file.cluster_id), options.prefix);
    int err = stored_open(&k->tier, k->config);
    if (err != 0)
        return err;
    err = stored_report(&k->tier,
                        tier_check_store(&k->tier.hands, &options,
                                         slice_from_text(m->file.store_id), &k->tier.outcome));
    if (err != 0)
        return do_without_tier(k);
    k->has_tier = true;
    k->newer = (struct newer){
        .stored = &k->tier, .file = &m->file, .path = m->path, .each = newer_seen, .arg = k};
    m->parts.stored = &k->tier;
    err = newer_find(&k->newer);
    FOR_EACH (r, m->logs, m->file.logs.count) {
        struct heads heads = {
            .stored = &k->tier, .reads_all = !k->options->trusts_store, .is_quiet = true};
        if (k->options->choice.at_ms == 0)
            rebuild_add_newer(r, &k->tier, m->file.generation);
        if (err == 0 && r->log->tiered && !r->log->compacted && r->log->head.size > 0) {
            progress_show(r - m->logs, (int64_t)m->file.logs.count, "checking the store: %s-%d",
                          r->log->topic, r->log->partition);
            err = heads_check(&heads, r->log);
            r->log->drops_head = heads.faults > 0;
        }
    }
    progress_clear();
    return err;
}

static int find_sources(struct coming *k)
{
    int err = bear_damage(k, moment_gather(&k->m));
    k->m.parts.uncut = k->options->uncut;
    if (err != 0 || !k->m.is_backup)
        return err != 0 ? err : check_heads(k);
    if (k->m.file.store_id[0] == '\0' || k->options->take_over == nullptr ||
        k->options->store_is_lost)
        return 0;
    return store_is_wanted(k->config) ? use_tier(k) : do_without_tier(k);
}

static int check_former(struct coming *k)
{
    const struct moment *m = &k->m;
    char address[FORMER_ADDRESS_SIZE];
    if (m->file.store_id[0] == '\0' && !store_is_wanted(k->config))
        return 0;
    if (!m->is_backup || store_is_wanted(k->config))
        return former_check_gone(k->options, m->path, m->file.cluster_id);
    int err = former_find(k->options, m->path, m->file.cluster_id, address);
    k->read_only = k->read_only || address[0] != '\0'; /* the node may get a store later */
    return err;
}

/* --- The logs --- */

static bool is_read(const struct coming *k, const struct point_log *log)
{
    return k->options->dry_run ? !k->options->reads_nothing : log->node_id == k->node_id;
}

/* It goes on after damage, so that all of it is named. */
static int plan_logs(struct coming *k)
{
    int err = 0;
    FOR_EACH (r, k->m.logs, k->m.file.logs.count)
        err = rebuild_plan(r, &k->m.parts, is_read(k, r->log)) ?: err;
    return bear_damage(k, err);
}

static int read_logs(struct coming *k)
{
    bool dry = k->options->dry_run;
    size_t count = k->m.file.logs.count, written = 0;
    int err = 0;
    for (size_t i = 0; (err == 0 || (dry && err == -EBADMSG)) && i < count; i++) {
        char dir[FS_PATH_MAX];
        const struct point_log *log = k->m.logs[i].log;
        if (!is_read(k, log))
            continue;
        if (!dry)
            place_of_log(k->places.log_dirs.items[written++ % k->places.log_dirs.count],
                         &(struct backup_log){.topic = log->topic, .partition = log->partition},
                         dir);
        progress_show((int64_t)i, (int64_t)count, "%s-%d", log->topic, log->partition);
        err = rebuild_run(&k->m.logs[i], &k->m.parts, dry ? nullptr : dir) ?: err;
    }
    progress_clear();
    downloads_deinit(&k->m.downloads);
    if (err != 0 || !k->has_tier || newer_tell(&k->newer) == 0 || may_give_up(k))
        return bear_damage(k, err);
    fprintf(stderr,
            "millrace: they do not fit the backup's metadata, or were compacted. Add --accept "
            "newer-records. To keep them, restore from the tier's store, and then the other "
            "topics with `millrace topic restore`\n");
    return -ECANCELED;
}

static void print_log(const struct coming *k, const struct rebuild *r)
{
    const struct point_log *log = r->log;
    bool first = log->partition == 0;
    if (first && !k->m.is_backup && slice_equal(slice_from_text(log->topic), QUEUES_TOPIC))
        printf("Queues come back without their state, and may deliver finished records again.\n");
    else if (first && !r->has_records && !log->tiered && log->head.size == 0)
        printf("%s is not tiered, and comes back empty.\n", log->topic);
    else if (first && !r->has_records)
        printf("%s had stopped its uploads, and comes back with what the store has.\n", log->topic);
    else if (first && k->options->dry_run && k->options->take_over != nullptr)
        printf("%s comes back.\n", log->topic);
    if (r->has_records && log->log_end_offset < r->newest_end)
        printf("%s-%d ends at offset %" PRId64 ", not %" PRId64 ": %s.\n", log->topic,
               log->partition, log->log_end_offset, r->newest_end,
               log->log_end_offset < r->read_end ? "a transaction there is newer than the metadata"
                                                 : "the next records are missing");
}

/* A node's file does not tell which other brokers the cluster will have. */
static void print_brokers(const struct coming *k)
{
    const struct point_file *file = &k->m.file;
    if (k->options->take_over == nullptr || k->options->brokers.list.count > 0 ||
        file->brokers.count < 2)
        return;
    printf("The cluster needs the brokers");
    FOR_EACH (id, file->brokers.items, file->brokers.count)
        printf(" %d", *id);
    printf(". If it gets fewer or others, restore with --brokers instead.\n");
}

static void print_summary(const struct coming *k)
{
    const struct moment *m = &k->m;
    char taken[32], newest[32];
    int64_t bytes = 0, count = 0, longer = 0;
    FOR_EACH (r, m->logs, m->file.logs.count) {
        bytes += k->options->dry_run || is_read(k, r->log) ? r->bytes : 0;
        count += m->is_backup || r->log->tiered;
        longer += m->is_backup && r->log->log_end_offset > r->needed_end;
        print_log(k, r);
    }
    if (k->options->take_over != nullptr) {
        FOR_EACH (gone, m->file.gone.items, m->file.gone.count)
            if (gone->name != nullptr)
                printf("The deleted topic %s cannot be undeleted after a restore.\n", gone->name);
    }
    time_text(m->point->written_ms, taken);
    time_text(m->newest_ms, newest);
    printf("%s %" PRId64 " %spartitions; %.1f MB of them %s.\n",
           k->options->dry_run ? "A restore would bring back" : "Restored", count,
           m->is_backup ? "" : "tiered ", (double)bytes / 1e6,
           k->options->dry_run ? "need disk space" : "are on this node");
    printf("Topics, offsets and transactions are as of %s.\n", taken);
    if (m->newest_ms > m->point->written_ms)
        printf("Other records reach up to %s.\n", newest);
    if (longer > 0)
        printf("%" PRId64 " partitions have newer records from the tier's store.\n", longer);
    if (k->options->take_over != nullptr)
        printf("For the restored records, retention.ms counts from the restore.\n");
    print_brokers(k);
    if (k->options->dry_run)
        return;
    printf("Node %d is restored%s. ", k->node_id,
           k->read_only ? ", and will never write to the store" : "");
    if (k->options->nodes.list.count > 1)
        printf("Restore all of --nodes before any starts. Start node %d first.\n", k->first_id);
    else
        printf("Start it, then the other nodes with empty folders.\n");
}

/* The next generation must be above all that the store knows, whatever this node's clock says. A
 * cluster that has lost its store may begin with a new one. */
static int write_metadata(struct coming *k)
{
    struct point_file *file = &k->m.file;
    int err = k->has_tier ? stored_generation(&k->tier, &file->generation) : 0;
    if (err != 0)
        return err;
    if (k->m.is_backup && !k->has_tier && !(k->read_only && store_is_wanted(k->config)))
        file->store_id[0] = '\0';
    err = point_file_settle(k->m.path, file, k->brokers.items[0]);
    if (err == 0 && k->read_only)
        err = point_file_set_read_only(k->m.path, file->reason);
    if (err != 0)
        fprintf(stderr, "millrace: %s\n", file->reason);
    return err == 0 ? k->options->take_over(k->config, k->m.path) : err;
}

/* Several nodes must have used the same point, and agree which of them has which records. Each
 * compares that with the metadata at its first start. */
static int origin_note(struct coming *k)
{
    struct point_file *file = &k->m.file;
    char text[FOLDER_ORIGIN_SIZE];
    file->restored_from_ms = k->m.point->written_ms;
    file->restored_plan = 0;
    FOR_EACH (log, file->logs.items, file->logs.count) {
        uint8_t plan[5] = {log->drops_head};
        wire_store(plan + 1, (uint32_t)log->node_id, 4);
        file->restored_plan = crc32c((uint32_t)file->restored_plan, plan, sizeof(plan));
    }
    snprintf(text, sizeof(text), "%" PRId64 " %" PRId64 "\n", file->restored_from_ms,
             file->restored_plan);
    return k->node_id != k->first_id ? places_write(&k->places, 0, FOLDER_ORIGIN, text) : 0;
}

static int fill(struct coming *k)
{
    int err = places_restore_begin(&k->places, k->m.file.cluster_id, k->node_id);
    if (err == 0 && (err = read_logs(k) ?: origin_note(k)) != 0) {
        places_restore_undo(&k->places);
        return err;
    }
    if (err == 0)
        err = places_sync(&k->places);
    if (err == 0 && k->node_id == k->first_id)
        err = write_metadata(k);
    scratch_remove(k->m.scratch);
    if (err == 0)
        err = places_restore_end(&k->places);
    if (err != 0)
        fprintf(stderr, "millrace: empty this node's folders before you try again\n");
    return err;
}

int from_store_run(const struct config *c, const struct restore_options *o)
{
    struct coming k = {.config = c,
                       .options = o,
                       .node_id = (int32_t)config_number(c, CONFIG_NODE_ID),
                       .read_only = o->read_only,
                       .m.choice = o->choice};
    bool on_node = o->take_over != nullptr;
    k.first_id = o->nodes.list.count > 0 ? o->nodes.list.items[0] : k.node_id;
    int err = on_node ? check_options(&k) : 0;
    if (err == 0) {
        err = moment_find(&k.m, o->store != nullptr ? o->store : c, o->dir);
        err = on_node ? check_url(&k, err) : err;
    }
    if (err == 0 && !o->dry_run && (err = places_init(&k.places, c)) == 0)
        err = places_take(&k.places);
    if (err == 0)
        err = moment_load(&k.m, o->dry_run ? nullptr : k.places.log_dirs.items[0]);
    if (err == 0 && on_node)
        err = moment_check_whole(&k.m) ?: kept_topics_find(&k);
    if (err == 0 && !o->dry_run)
        err = check_former(&k);
    if (err == 0 && on_node)
        err = assign_nodes(&k);
    if (err == 0)
        err = find_sources(&k);
    if (err == 0)
        err = plan_logs(&k);
    if (err == 0)
        err = o->dry_run ? read_logs(&k) : fill(&k);
    if (err == 0)
        print_summary(&k);
    if (err == 0 && !on_node)
        err = moment_check_whole(&k.m);
    moment_deinit(&k.m);
    newer_deinit(&k.newer);
    stored_close(&k.tier);
    vec_deinit(&k.brokers);
    places_deinit(&k.places);
    return err;
}
