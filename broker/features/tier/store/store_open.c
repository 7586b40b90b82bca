/* Chooses a store by its URL. */
#include "broker/features/tier/store/store_open.h"

#include <errno.h>

#include "broker/features/tier/store/folder.h"
#include "broker/features/tier/store/s3.h"
#include "proto/base/logging.h"
#include "proto/base/thread.h"

#define FILE_SCHEME "file://"

bool store_is_wanted(const struct config *c)
{
    return config_number(c, CONFIG_TIER) != 0 && config_text(c, CONFIG_STORE_URL) != nullptr;
}

int store_open(const struct config *c, struct store_host *out)
{
    const char *url = config_text(c, CONFIG_STORE_URL);
    if (strncmp(url, "s3://", 5) == 0)
        return s3_store_open(c, out);
    if (strncmp(url, FILE_SCHEME "/", strlen(FILE_SCHEME "/")) != 0 &&
        strchr(url, '@') != nullptr) {
        /* config_refuse() would show the password. */
        LOG_ERROR("cannot use the store", "reason=\"remote.storage.url must be s3://BUCKET/PREFIX "
                                          "or file:///FOLDER, without keys\"");
        return -EINVAL;
    }
    if (strncmp(url, FILE_SCHEME "/", strlen(FILE_SCHEME "/")) != 0 ||
        strlen(url) > FOLDER_ROOT_MAX)
        return config_refuse(c, CONFIG_STORE_URL, "s3://BUCKET/PREFIX or file:///FOLDER");
    folder_store_open(url + strlen(FILE_SCHEME), out);
    return 0;
}

static void call_done(struct store_call *call)
{
    sem_post(call->arg);
}

void store_await(const struct store *store, void (*begin)(void *arg, struct store_call *call),
                 struct store_call *calls, int count)
{
    sem_t ended;
    CHECK(sem_init(&ended, 0, 0) == 0);
    FOR_EACH (call, calls, count) {
        call->done = call_done;
        call->arg = &ended;
        begin(store->arg, call);
    }
    semaphore_wait(&ended, (size_t)count);
    sem_destroy(&ended);
}
