/* Which clients are forgotten when too many push metrics. */
#include <string.h>

#include "broker/observe/metrics/telemetry.h"
#include "coord/metadata/metadata.h"
#include "proto/base/logging.h"
#include "tests/unit/unit.h"

constexpr int INSTANCES_MAX = 16384;

static struct telemetry *telemetry;
static struct image *img;

static struct telemetry_client client_of(int number)
{
    struct telemetry_client client = {.client_id = SLICE("c"),
                                      .software_name = SLICE("s"),
                                      .software_version = SLICE("1"),
                                      .address = SLICE("127.0.0.1"),
                                      .port = SLICE("1")};
    memcpy(client.instance.bytes, &number, sizeof(number));
    return client;
}

static enum error_code subscribe(int number, int64_t now_ms, int32_t *subscription)
{
    struct telemetry_client client = client_of(number);
    struct telemetry_subscription out;
    struct arena arena;
    arena_init(&arena, 0);
    enum error_code err = telemetry_subscribe(telemetry, img, &client, now_ms, &out, &arena);
    arena_deinit(&arena);
    *subscription = out.number;
    return err;
}

static bool is_known(int number, int64_t now_ms)
{
    int32_t subscription; /* a known client is throttled, because it asks again too early */
    return subscribe(number, now_ms, &subscription) == ERR_THROTTLING_QUOTA_EXCEEDED;
}

TEST(the_client_that_is_silent_for_longest_makes_room)
{
    struct metadata *m = metadata_new();
    telemetry = telemetry_new(1000);
    img = metadata_image(m);
    int32_t first, other;
    assert_int_equal(subscribe(1, 1000, &first), ERR_NONE);
    for (int i = 2; i <= INSTANCES_MAX; i++)
        assert_int_equal(subscribe(i, 1001, &other), ERR_NONE);
    struct telemetry_client client = client_of(1);
    struct telemetry_push push = {.subscription = first, .metrics = SLICE("")};
    assert_int_equal(telemetry_push(telemetry, img, &client, &push, 1002), ERR_NONE);
    assert_int_equal(subscribe(INSTANCES_MAX + 1, 1003, &other), ERR_NONE);
    assert_true(is_known(1, 1004));
    assert_true(is_known(3, 1004));
    assert_false(is_known(2, 1004));
    image_unref(img);
    telemetry_free(telemetry);
    metadata_free(m);
}

int main(void)
{
    log_set_level(LOG_LEVEL_OFF);
    return unit_run(nullptr, nullptr);
}
