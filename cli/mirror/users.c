/*
 * millrace mirror users: Kafka's SCRAM users, with their passwords.
 *
 * No API of Kafka gives the stored keys. So they are read from a copy of the folder
 * __cluster_metadata-0: the newest snapshot, then the log after it. A record's value is three
 * unsigned varints (frame, type, version), and then flexible fields.
 */
#include <dirent.h>
#include <limits.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/mirror/sides.h"
#include "cli/records/folder.h"
#include "proto/base/map.h"

constexpr int BODY_BYTES_MAX = 64 << 20;
constexpr int NAME_DIGITS = 20;

enum record_type { PUT_USER = 11, REMOVE_USER = 22, TXN_BEGIN = 23, TXN_END = 24, TXN_ABORT = 25 };

struct reading {
    struct arena *arena;
    VEC(struct alter_mirror_user) changes; /* iterations 0: a removal */
    size_t valid;                          /* the others belong to an open metadata transaction */
    bool in_transaction, in_snapshot, damaged;
    int64_t next; /* offset */
    struct buffer scratch;
};

static int value_take(struct reading *u, struct slice value)
{
    struct wire_reader r;
    struct alter_mirror_user user = {0};
    wire_reader_init(&r, value, u->arena);
    uint32_t frame = wire_get_uvarint(&r), type = wire_get_uvarint(&r);
    uint32_t version = wire_get_uvarint(&r);
    if (type == PUT_USER || type == REMOVE_USER) {
        user.name = arena_copy(u->arena, wire_get_string(&r, true, false));
        user.mechanism = wire_get_i8(&r);
        if (type == PUT_USER) {
            user.salt = arena_copy(u->arena, wire_get_bytes(&r, true, false));
            user.stored_key = arena_copy(u->arena, wire_get_bytes(&r, true, false));
            user.server_key = arena_copy(u->arena, wire_get_bytes(&r, true, false));
            user.iterations = wire_get_i32(&r);
        }
        if (version != 0)
            return -EBADMSG;
        vec_push(&u->changes, user);
    }
    if (type == TXN_ABORT)
        u->changes.count = u->valid;
    if (type == TXN_BEGIN || type == TXN_END || type == TXN_ABORT)
        u->in_transaction = type == TXN_BEGIN;
    if (!u->in_transaction)
        u->valid = u->changes.count;
    return frame == 1 ? r.err : -EBADMSG;
}

static int on_batch(void *arg, struct slice batch, const struct batch_header *h)
{
    struct reading *u = arg;
    struct slice body = SLICE("");
    struct record record;
    int64_t from = u->in_snapshot ? 0 : u->next;
    if (h->base_offset > from && !u->in_snapshot)
        return say(
            STATUS_REFUSED,
            "the folder lacks offsets %lld to %lld. Copy all of it, with the .checkpoint files",
            (long long)from, (long long)h->base_offset - 1);
    u->next = u->in_snapshot ? u->next : MAX(u->next, batch_next_offset(h));
    int rc = batch_is_control(h) ? 0 : batch_body(batch, h, BODY_BYTES_MAX, &u->scratch, &body);
    struct record_iter it = record_iter(body);
    while (rc >= 0 && (rc = record_next(&it, &record)) > 0)
        rc = h->base_offset + record.offset_delta >= from ? value_take(u, record.value) : 0;
    return rc >= 0 ? STATUS_DONE
                   : say(STATUS_REFUSED,
                         "the batch at offset %lld is not Kafka's metadata in a known format",
                         (long long)h->base_offset);
}

/* The copy of a running node may end within a batch. Damage elsewhere leaves a gap. */
static void on_damage(void *arg, const char *file, int64_t position, int64_t end)
{
    struct reading *u = arg;
    u->damaged = u->damaged || u->in_snapshot;
    say(STATUS_DONE, "bytes %lld to %lld of %s are no whole batches", (long long)position,
        (long long)end - 1, file);
}

/* A snapshot is called OFFSET-EPOCH.checkpoint, and has everything below that offset. */
static int snapshot_read(struct reading *u, const char *folder, const struct folder_visitor *v)
{
    char path[PATH_MAX] = "";
    DIR *dir = opendir(folder);
    for (const struct dirent *entry; dir != nullptr && (entry = readdir(dir)) != nullptr;) {
        const char *name = entry->d_name, *dot = strchr(name, '.');
        if (strspn(name, "0123456789") != NAME_DIGITS || dot == nullptr ||
            strcmp(dot, ".checkpoint") != 0 || strtoll(name, nullptr, 10) <= u->next)
            continue;
        u->next = strtoll(name, nullptr, 10);
        snprintf(path, sizeof(path), "%s/%s", folder, name);
    }
    if (dir != nullptr)
        closedir(dir);
    u->in_snapshot = true;
    int status = path[0] != '\0' ? folder_read_file(path, v) : STATUS_DONE;
    u->in_snapshot = false;
    return status == STATUS_DONE && u->damaged ? say(STATUS_REFUSED, "%s is damaged", path)
                                               : status;
}

static int log_read(struct reading *u, const char *given)
{
    const char *inner = (const char *)arena_printf(u->arena, "%s/__cluster_metadata-0", given).data;
    const char *path = access(inner, F_OK) == 0 ? inner : given;
    struct folder_visitor visitor = {u, on_batch, on_damage};
    struct folder f;
    int status = folder_open(&f, path);
    if (status == STATUS_DONE)
        status = snapshot_read(u, path, &visitor);
    if (status == STATUS_DONE)
        status = folder_read(&f, &visitor);
    folder_close(&f);
    return status;
}

/* The last change of each user and mechanism counts. */
static void newest_keep(const struct reading *u, struct alter_mirror_request *in)
{
    struct map newest = {0};
    in->users = alter_mirror_user_array(u->arena, (int32_t)u->valid);
    FOR_EACH (user, u->changes.items, u->valid)
        map_put(&newest,
                arena_printf(u->arena, "%d " SLICE_FMT, user->mechanism, SLICE_ARG(user->name)),
                user);
    MAP_FOR_EACH (entry, &newest) {
        const struct alter_mirror_user *user = entry->value;
        if (user->iterations != 0)
            in->users[in->users_count++] = *user;
    }
    map_deinit(&newest);
}

int run_mirror_users(struct cluster *c, const struct args *a)
{
    struct reading u = {.arena = &c->arena};
    struct alter_mirror_request in = {
        .action = arg(a, "from-source") != nullptr ? SLICE("source-users") : SLICE("users"),
        .mirror = slice_from_text(a->words.items[0]),
        .force = arg(a, "replace") != nullptr};
    struct alter_mirror_response out;
    int status = arg(a, "from") != nullptr ? log_read(&u, arg(a, "from")) : STATUS_DONE;
    newest_keep(&u, &in);
    vec_deinit(&u.changes);
    buffer_deinit(&u.scratch);
    if (status == STATUS_DONE)
        status = mirror_alter(c, &in, &out);
    return status == STATUS_DONE ? findings_print(c, out.findings, out.findings_count) : status;
}
