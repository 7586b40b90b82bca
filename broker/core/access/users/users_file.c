/* Writes and reads bootstrap.users. */
#include "broker/core/access/users/users_file.h"

#include <errno.h>
#include <stdio.h>

#include "broker/core/access/users/scram_keys.h"
#include "proto/base/base64.h"
#include "proto/base/logging.h"
#include "proto/base/vec.h"
#include "replication/log/files/fs.h"

constexpr int FILE_BYTES_MAX = 1 << 20;

static void path_of(const char *quorum_dir, char path[FS_PATH_MAX])
{
    fs_folder_of(quorum_dir, path);
    size_t size = strlen(path);
    snprintf(path + size, FS_PATH_MAX - size, "/bootstrap.users");
}

int users_file_write(const char *quorum_dir, const struct image_user *users, int32_t count)
{
    char path[FS_PATH_MAX];
    struct buffer text = {0};
    FOR_EACH (user, users, count) {
        const struct slice fields[] = {user->name, user->credential.salt,
                                       user->credential.stored_key, user->credential.server_key};
        buffer_printf(&text, "%d %d", user->mechanism, user->credential.iterations);
        FOR_EACH (field, fields, ARRAY_COUNT(fields)) {
            buffer_append(&text, " ", 1);
            base64_append(&text, *field);
        }
        buffer_append(&text, "\n", 1);
    }
    buffer_append(&text, "", 1);
    path_of(quorum_dir, path);
    int err = fs_write_text(&fs_real, path, (const char *)text.data);
    if (err != 0)
        LOG_ERROR("cannot write the first users", "file=%s error=\"%s\"", path, strerror(-err));
    buffer_deinit(&text);
    return err;
}

/* Returns a null slice if the next word is missing or is not base64. */
static struct slice field_take(struct slice *line, struct arena *arena)
{
    struct buffer bytes = {0};
    struct slice word, field = SLICE_NULL;
    if (slice_next(line, ' ', &word) && base64_decode(word, &bytes))
        field = arena_copy(arena, buffer_slice(&bytes));
    buffer_deinit(&bytes);
    return field;
}

static bool line_read(const char *line, struct arena *arena, struct image_user *user)
{
    int mechanism, iterations, size;
    if (sscanf(line, "%1d %5d %n", &mechanism, &iterations, &size) != 2 ||
        (mechanism != SCRAM_SHA_256 && mechanism != SCRAM_SHA_512) ||
        iterations < SCRAM_ITERATIONS || iterations > SCRAM_ITERATIONS_MAX)
        return false;
    struct slice rest = slice_from_text(line + size);
    user->mechanism = (int8_t)mechanism;
    user->name = field_take(&rest, arena);
    user->credential.iterations = iterations;
    user->credential.salt = field_take(&rest, arena);
    user->credential.stored_key = field_take(&rest, arena);
    user->credential.server_key = field_take(&rest, arena);
    return user->name.size > 0 && user->credential.salt.size > 0 &&
           user->credential.stored_key.size == scram_hash_size(mechanism) &&
           user->credential.server_key.size == scram_hash_size(mechanism);
}

int users_file_read(const char *quorum_dir, struct arena *arena, struct image_user **users,
                    int32_t *count)
{
    char path[FS_PATH_MAX], *text, *line, *rest;
    VEC(struct image_user) all = {0};
    path_of(quorum_dir, path);
    int err = fs_read_text(&fs_real, path, &text, FILE_BYTES_MAX);
    if (err == -ENOENT)
        return 0;
    FOR_EACH (user, *users, *count)
        vec_push(&all, *user);
    for (rest = text; err == 0 && (line = strtok_r(rest, "\r\n", &rest)) != nullptr;) {
        struct image_user user = {0};
        err = line_read(line, arena, &user) ? 0 : -EBADMSG;
        vec_push(&all, user);
    }
    if (err != 0) {
        LOG_ERROR("cannot read the first users",
                  "file=%s error=\"%s\" way_out=\"delete the file; before the first start, run "
                  "kafka-storage format again, as the node's user\"",
                  path, strerror(-err));
    } else if (all.count > 0) {
        *count = (int32_t)all.count;
        *users = arena_need(arena, all.count * sizeof(**users));
        memcpy(*users, all.items, all.count * sizeof(**users));
    }
    vec_deinit(&all);
    free(text);
    return err;
}
