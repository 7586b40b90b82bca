/* Finds a point, and the sources of its logs. */
#include "broker/features/backup/moment.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "broker/features/backup/catalog.h"
#include "broker/features/backup/manifest.h"
#include "proto/base/time_text.h"

constexpr int DAMAGED_MAX = 3; /* points in a row; more look like a wrong key */

/* --- Which cluster --- */

int moment_enter(struct moment *m, const char *folder)
{
    struct stored *s = &m->stored;
    snprintf(s->prefix, sizeof(s->prefix), "%.*s", TIER_PREFIX_SIZE - 1, folder);
    int err = stored_list_points(s, &m->all);
    m->is_backup = err == 0 && stored_newest_point(&m->all) == nullptr;
    if (!m->is_backup)
        return err;
    snprintf(s->prefix, sizeof(s->prefix), "%.*s" BACKUPS_FOLDER, TIER_PREFIX_SIZE - 1, folder);
    return stored_list_points(s, &m->all);
}

struct slice moment_cluster_id(const struct moment *m)
{
    return slice_of(m->stored.prefix, strcspn(m->stored.prefix, "/"));
}

static void cluster_tell(struct moment *m)
{
    struct catalog catalog = {.stored = &m->stored, .all = &m->all, .scratch = m->scratch};
    struct catalog_entry e = {.point = stored_newest_point(&m->all), .bytes = -1};
    char time[32];
    time_text(e.point->written_ms, time);
    fprintf(stderr, "  --cluster " SLICE_FMT "  newest: %s", SLICE_ARG(moment_cluster_id(m)), time);
    if (m->is_backup && m->scratch[0] != '\0' && catalog_read(&catalog, &e) == 0 && e.bytes >= 0)
        fprintf(stderr, ", %" PRId64 " partitions, %.1f MB", e.partitions, (double)e.bytes / 1e6);
    fprintf(stderr, "\n");
    map_deinit(&e.tail_ids);
}

static int clusters_refuse(struct moment *m)
{
    (void)!scratch_make(nullptr, m->scratch);
    fprintf(stderr, "millrace: the store has several clusters. Choose one:\n");
    FOR_EACH (folder, m->clusters.list.items, m->clusters.list.count)
        if (moment_enter(m, folder->text) == 0 && stored_newest_point(&m->all) != nullptr)
            cluster_tell(m);
    return -EINVAL;
}

/* Several clusters may share a store. */
static int find_cluster(struct moment *m)
{
    struct stored_keys folders = {0};
    int err = stored_list(&m->stored, "", &folders);
    FOR_EACH (key, folders.list.items, folders.list.count) {
        struct slice folder = slice_from_text(key->text);
        if (err == 0 && folder.size < TIER_PREFIX_SIZE && folder.data[folder.size - 1] == '/' &&
            !slice_equals_text(folder, "lost+found/") && (err = moment_enter(m, key->text)) == 0 &&
            stored_newest_point(&m->all) != nullptr)
            vec_push(&m->clusters.list, *key);
    }
    vec_deinit(&folders.list);
    return err == 0 && m->clusters.list.count > 1 && !m->takes_any_cluster ? clusters_refuse(m)
                                                                           : err;
}

int moment_find(struct moment *m, const struct config *c, const char *url)
{
    struct store_key folder = {0};
    const char *id = m->choice.cluster_id ?: config_text(c, CONFIG_CLUSTER_ID);
    bool named = id != nullptr && *id != '\0';
    tier_prefix(slice_from_text(named ? id : ""), folder.text);
    if (named)
        vec_push(&m->clusters.list, folder);
    int err = stored_open_url(&m->stored, c, url);
    if (err == 0 && !named)
        err = find_cluster(m);
    if (err == 0 && m->clusters.list.count > 0)
        err = moment_enter(m, m->clusters.list.items[0].text);
    if (m->choice.owner != 0)
        restore_points_keep_own(&m->all, m->choice.owner);
    if (err != 0 || stored_newest_point(&m->all) != nullptr)
        return err;
    fprintf(stderr,
            "millrace: %s has no backup and no restore point%s. Brokers write restore points while "
            "remote.storage.restore.key is set\n",
            url, named ? " of this cluster.id" : "");
    return -ENOENT;
}

/* --- Which point --- */

static int check_one_owner(const struct moment *m)
{
    const struct restore_object *point = m->point;
    FOR_EACH (o, m->all.list.items, m->all.list.count) {
        if (o->is_tail || o->generation != point->generation || o->owner == point->owner ||
            o->owner == 0 || point->owner == 0)
            continue;
        fprintf(stderr,
                "millrace: two clusters with one cluster.id have restore points here. Add --owner "
                "%" PRId64 " or --owner %" PRId64 "; --dry-run shows the topics of each\n",
                point->owner, o->owner);
        return -EINVAL;
    }
    return 0;
}

static int read_point(struct moment *m)
{
    point_file_deinit(&m->file);
    int err = check_one_owner(m);
    if (err == 0)
        err = stored_get_point(&m->stored, m->point, m->path);
    if (err == 0 && (err = point_file_read(m->path, true, &m->file)) != 0)
        fprintf(stderr, "millrace: %s\n", m->file.reason);
    return err;
}

/* Half a topic is none. An earlier backup has the one that it was restored from. */
static bool has_topic(const struct moment *m)
{
    char time[32];
    FOR_EACH (log, m->file.logs.items, m->file.logs.count) {
        if (strcmp(log->topic, m->choice.topic) != 0)
            continue;
        time_text(m->point->written_ms, time);
        if (log->is_unfinished)
            fprintf(stderr, "millrace: at %s, %s was only half restored. Looking further back\n",
                    time, log->topic);
        return !log->is_unfinished;
    }
    return false;
}

/* Names backups that people may have meant instead. */
static void others_tell(const struct moment *m)
{
    const struct restore_object *next = nullptr, *other = nullptr;
    char time[32];
    if (m->is_backup) {
        FOR_EACH (o, m->all.list.items, m->all.list.count) {
            if (!o->is_tail && o > m->point && next == nullptr && o->written_ms > m->choice.at_ms)
                next = o;
            if (!o->is_tail && o < m->point && o->needs_index != m->point->needs_index)
                other = o;
        }
    }
    if (m->choice.at_ms > 0 && next != nullptr) {
        time_text(next->written_ms, time);
        fprintf(stderr, "millrace: the next later backup is of %s\n", time);
    } else if (m->choice.at_ms == 0 && other != nullptr) {
        time_text(other->written_ms, time);
        fprintf(stderr,
                "millrace: the backup of %s is of another history, and may have other records. "
                "See `millrace backup list`\n",
                time);
    }
}

static int choose(struct moment *m)
{
    char time[32];
    int damaged = 0;
    for (size_t i = m->all.list.count; i-- > 0;) {
        m->point = &m->all.list.items[i];
        if (m->point->is_tail || (m->choice.at_ms > 0 && m->point->written_ms > m->choice.at_ms))
            continue;
        if (damaged > 0 && !m->choice.skips_damaged) {
            time_text(m->point->written_ms, time);
            fprintf(stderr, "millrace: the one before it is of %s. --accept damaged takes that\n",
                    time);
            break;
        }
        int err = read_point(m);
        if (err == -EBADMSG ? ++damaged == DAMAGED_MAX
                            : err != 0 || m->choice.topic == nullptr || has_topic(m))
            return err;
    }
    if (damaged == 0)
        fprintf(stderr, "millrace: %s has nothing%s%s%s. See `millrace backup list`\n",
                m->stored.url, m->choice.topic != nullptr ? " with the topic " : "",
                m->choice.topic ?: "", m->choice.at_ms > 0 ? " from that time or before" : "");
    return -ENOENT;
}

int moment_load(struct moment *m, const char *parent)
{
    int err = scratch_make(parent, m->scratch);
    snprintf(m->path, sizeof(m->path), "%s/" BACKUP_METADATA, m->scratch);
    if (err == 0)
        err = choose(m);
    if (err != 0)
        return err;
    others_tell(m);
    err = backup_file_begin(m->path, -1, m->point->written_ms);
    if (err != 0 || (err = backup_file_read(m->path, &m->metadata)) != 0)
        return err;
    m->newest_ms = m->point->written_ms;
    m->downloads.path = m->path;
    m->parts = (struct rebuild_parts){.stored = &m->stored,
                                      .generation = m->file.generation,
                                      .metadata = &m->metadata,
                                      .downloads = &m->downloads,
                                      .skip_damaged = m->choice.skips_damaged};
    MAP_FOR_EACH (entry, &m->metadata.txns)
        if (txn_is_ending(((const struct txn *)entry->value)->state))
            vec_push(&m->parts.ending, entry->value);
    m->logs = mem_zalloc((m->file.logs.count + 1) * sizeof(*m->logs));
    for (size_t i = 0; i < m->file.logs.count; i++) {
        struct point_log *log = &m->file.logs.items[i];
        struct piece_key key = {log->topic_id, log->partition};
        m->logs[i] = (struct rebuild){.log = log,
                                      .has_records = m->is_backup || log->tiered,
                                      .keeps_offsets = m->is_backup,
                                      .needed_end = -1};
        map_put(&m->by_key, MAP_KEY(key), &m->logs[i]);
    }
    return 0;
}

int moment_check_whole(const struct moment *m)
{
    if (catalog_lacks_tell(&m->file, m->choice.topic) == 0 || m->choice.takes_incomplete ||
        !m->is_backup)
        return 0;
    fprintf(stderr, "millrace: this backup is incomplete. Restore it with --accept incomplete, or "
                    "choose a whole one from `millrace backup list` with --at\n");
    return -ENODATA;
}

/* --- The sources --- */

static void gather_backup(struct moment *m)
{
    struct map tails = manifest_tails(&m->all);
    FOR_EACH (r, m->logs, m->file.logs.count) {
        struct manifest manifest = manifest_decode(buffer_slice(&r->log->saved.pieces));
        FOR_EACH (p, manifest.pieces.items, manifest.pieces.count) {
            struct rebuild_source source = {.stored = &m->stored,
                                            .tail = map_find(&tails, MAP_KEY(p->tail_id)),
                                            .piece = p->piece,
                                            .is_named = true};
            if (source.tail != nullptr)
                rebuild_add(r, &source);
        }
        vec_deinit(&manifest.pieces);
        r->needed_end = r->newest_end = manifest_end_of(r->log);
        r->log->start_offset = r->log->saved.start_offset;
        r->log->drops_head = true;
    }
    map_deinit(&tails);
}

static void piece_seen(void *arg, const struct restore_object *tail, const struct piece *piece)
{
    struct moment *m = arg;
    struct rebuild *r = map_find(&m->by_key, MAP_KEY(piece->key));
    if (r == nullptr || !r->log->tiered ||
        (tail->owner != 0 && m->point->owner != 0 && tail->owner != m->point->owner))
        return;
    if (m->choice.at_ms == 0)
        m->newest_ms = MAX(m->newest_ms, tail->written_ms);
    bool covers = restore_piece_covers(tail, piece, m->point->index, r->log->leader_epoch);
    r->has_records = r->has_records && !(covers && piece->kind == PIECE_LEFT_OUT);
    if (covers && (r->needed_end < 0 || piece->end_offset < r->needed_end))
        r->needed_end = piece->end_offset;
    r->newest_start = MAX(r->newest_start, piece->start_offset);
    if (piece->end_offset > r->log->end_offset)
        rebuild_add(r,
                    &(struct rebuild_source){.stored = &m->stored, .tail = tail, .piece = *piece});
}

/* Records that were deleted after the point stay deleted. But a transaction that has consumed them
 * since is undone, and has to read them again, as long as their objects are there. */
static int64_t start_of(const struct moment *m, const struct rebuild *r)
{
    const struct config *c = &m->stored.config;
    bool is_old =
        m->newest_ms - m->point->written_ms > config_number(c, CONFIG_TIER_RESTORE_MS) * 2 +
                                                  config_number(c, CONFIG_TIER_DELETE_DELAY_MS) / 2;
    int64_t held = m->metadata.txns.count > 0 && !is_old ? r->log->lowest_commit : INT64_MAX;
    return MAX(r->log->start_offset, MIN(r->newest_start, held));
}

int moment_gather(struct moment *m)
{
    struct stored *s = &m->stored;
    if (m->is_backup) {
        gather_backup(m);
        return 0;
    }
    struct piece_reader reader = {m->point->generation, restore_points_floor(&m->all, m->point),
                                  piece_seen, m};
    int read = stored_report(
        s, restore_points_read_pieces(&s->hands, s->prefix, &m->all, &reader, &s->outcome));
    int err = read == 0 || read == -EBADMSG
                  ? stored_list_objects(s, m->file.logs.items, m->file.logs.count)
                  : read;
    FOR_EACH (r, m->logs, m->file.logs.count) {
        if (r->log->tiered)
            rebuild_add_newer(r, s, m->point->generation);
        if (m->choice.at_ms == 0)
            r->log->start_offset = start_of(m, r);
        else if (r->needed_end >= 0)
            r->newest_end = r->needed_end;
    }
    return err != 0 ? err : read;
}

void moment_deinit(struct moment *m)
{
    downloads_deinit(&m->downloads);
    scratch_remove(m->scratch);
    if (m->logs != nullptr) {
        FOR_EACH (r, m->logs, m->file.logs.count)
            vec_deinit(&r->sources);
    }
    free(m->logs);
    map_deinit(&m->by_key);
    vec_deinit(&m->parts.ending);
    backup_file_deinit(&m->metadata);
    point_file_deinit(&m->file);
    vec_deinit(&m->all.list);
    vec_deinit(&m->clusters.list);
    stored_close(&m->stored);
}
