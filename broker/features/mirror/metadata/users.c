/* The source's SCRAM users. Its API names them, and `millrace mirror users` brings their keys. */
#include "broker/core/access/users/scram_keys.h"
#include "broker/features/mirror/metadata/copy.h"
#include "proto/base/rng.h"

constexpr int USERS_AT_ONCE = 1000;
constexpr int SALT_MAX = 1024;

static bool is_valid(const struct alter_mirror_user *u)
{
    return (u->mechanism == SCRAM_SHA_256 || u->mechanism == SCRAM_SHA_512) && u->name.size > 0 &&
           u->salt.size > 0 && u->salt.size <= SALT_MAX && u->iterations >= SCRAM_ITERATIONS &&
           u->iterations <= SCRAM_ITERATIONS_MAX &&
           u->stored_key.size == scram_hash_size(u->mechanism) &&
           u->server_key.size == u->stored_key.size;
}

/* A user of this cluster must not get a stranger's password for the other mechanism either. */
static bool is_other_user(const struct mirror_task *task, const struct alter_mirror_user *u,
                          const struct map *same)
{
    struct scram_credential old;
    if (image_scram_credential(task->img, u->name, u->mechanism, &old))
        return !slice_equal(old.stored_key, u->stored_key);
    return map_find(same, u->name) == nullptr &&
           image_scram_credential(task->img, u->name, SCRAM_SHA_256 + SCRAM_SHA_512 - u->mechanism,
                                  &old);
}

bool users_import(struct mirror_task *task, const struct alter_mirror_user *users, int32_t count,
                  bool replace)
{
    struct image_user *taken = TASK_ARRAY(task, struct image_user, count);
    uint8_t secret[SCRAM_SECRET_SIZE];
    struct scram_credential old;
    struct map same = {0}, names = {0};
    int32_t taken_count = 0;
    FOR_EACH (u, users, count)
        if (!is_valid(u))
            return task_problem(task, "The keys of user " SLICE_FMT " are not valid.",
                                SLICE_ARG(u->name));
    FOR_EACH (u, users, count)
        if (image_scram_credential(task->img, u->name, u->mechanism, &old) &&
            slice_equal(old.stored_key, u->stored_key))
            map_put(&same, u->name, task);
    FOR_EACH (u, users, count) {
        if (!replace && is_other_user(task, u, &same)) {
            task_note(task,
                      "User " SLICE_FMT
                      " exists here, and keeps the password. --replace changes it.",
                      SLICE_ARG(u->name));
            continue;
        }
        map_put(&names, u->name, task);
        taken[taken_count++] = (struct image_user){
            u->name, {u->salt, u->stored_key, u->server_key, u->iterations}, u->mechanism};
    }
    rng_system_bytes(secret, sizeof(secret));
    for (int32_t from = 0; from < taken_count; from += USERS_AT_ONCE) {
        struct buffer command = {0};
        command_encode_alter_users(
            &command, &(struct alter_users){taken + from, MIN(taken_count - from, USERS_AT_ONCE),
                                            slice_of(secret, sizeof(secret))});
        task_submit(task, &command, "store the users of mirror", task->name);
    }
    bool done = task_wait(task);
    if (done && count > 0)
        task_note(task, "Users who have the source's password now: %zu.", names.count);
    map_deinit(&same);
    map_deinit(&names);
    return done;
}

int users_missing(struct mirror_task *task, bool is_problem)
{
    /* An empty list means all users. Kafka never answers a null list that it refuses. */
    struct describe_user_scram_credentials_request in = {.users_count = 0};
    const struct describe_user_scram_credentials_response *out =
        is_problem ? task_ask(task, SOURCE_ANY, API_DESCRIBE_USER_SCRAM_CREDENTIALS, &in)
                   : task_try(task, SOURCE_ANY, API_DESCRIBE_USER_SCRAM_CREDENTIALS, &in,
                              "its SCRAM users");
    struct scram_credential known;
    struct buffer names = {0};
    int count = 0;
    if (out != nullptr && out->error_code != ERR_NONE)
        task_note(task, "The source does not name its SCRAM users: %s.",
                  error_name(out->error_code));
    if (out == nullptr || out->error_code != ERR_NONE)
        return -1;
    FOR_EACH (user, out->results, out->results_count) {
        bool lacks = false;
        FOR_EACH (it, user->credential_infos, user->credential_infos_count)
            lacks = lacks || !image_scram_credential(task->img, user->user, it->mechanism, &known);
        if (lacks && names.size < 600)
            buffer_printf(&names, "%s%.*s", count > 0 ? ", " : "", (int)MIN(user->user.size, 100),
                          (const char *)user->user.data);
        count += lacks;
    }
    struct slice text = arena_printf(&task->arena,
                                     "Users of the source who lack a password here (%d): " SLICE_FMT
                                     ". millrace mirror users --from FOLDER copies the passwords.",
                                     count, SLICE_ARG(buffer_slice(&names)));
    if (count > 0 && is_problem)
        task_problem(task, SLICE_FMT, SLICE_ARG(text));
    else if (count > 0)
        task_note(task, SLICE_FMT, SLICE_ARG(text));
    buffer_deinit(&names);
    return count;
}
