/* Counts the connections of each address. */
#include "broker/core/requests/address_limits.h"

#include <stdlib.h>

#include "broker/core/config/address_overrides.h"
#include "broker/core/config/node_settings.h"
#include "proto/base/check.h"
#include "proto/base/map.h"
#include "proto/base/thread.h"

struct address_limits {
    struct mutex lock;
    struct map counts; /* guarded by lock; address -> int64_t, never 0 */
};

struct address_limits *address_limits_new(void)
{
    struct address_limits *a = mem_zalloc(sizeof(*a));
    mutex_init(&a->lock);
    return a;
}

void address_limits_free(struct address_limits *a)
{
    if (a == nullptr)
        return;
    MAP_FOR_EACH (entry, &a->counts)
        free(entry->value);
    map_deinit(&a->counts);
    mutex_deinit(&a->lock);
    free(a);
}

static int64_t limit_of(const struct config *c, const struct image *img, struct slice address)
{
    return address_overrides_find(node_setting_text(c, img, CONFIG_CONNECTIONS_PER_IP_OVERRIDES),
                                  address, node_setting_number(c, img, CONFIG_CONNECTIONS_PER_IP));
}

bool address_limits_enter(struct address_limits *a, const struct config *c, const struct image *img,
                          struct slice address)
{
    int64_t most = limit_of(c, img, address);
    mutex_lock(&a->lock);
    int64_t *count = map_find(&a->counts, address);
    bool room = (count != nullptr ? *count : 0) < most;
    if (room && count == nullptr) {
        count = mem_zalloc(sizeof(*count));
        map_put(&a->counts, address, count);
    }
    if (room)
        ++*count;
    mutex_unlock(&a->lock);
    return room;
}

void address_limits_leave(struct address_limits *a, struct slice address)
{
    mutex_lock(&a->lock);
    int64_t *count = map_find(&a->counts, address);
    CHECK(count != nullptr && *count > 0);
    if (--*count == 0)
        free(map_remove(&a->counts, address));
    mutex_unlock(&a->lock);
}
