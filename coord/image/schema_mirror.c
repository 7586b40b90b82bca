/* See schema_mirror.h. */
#include "coord/image/schema_mirror.h"

#include "coord/image/image_schemas.h"
#include "proto/base/map.h"
#include "proto/base/vec.h"

constexpr int LEAP_MIN = 500000;
constexpr int LEAP_MAX = 940000; /* a restore leaps further */

struct slice schemas_state_name(enum schemas_state state)
{
    static const char *const NAMES[] = {nullptr, "released", "sealed", "joining", "following"};
    return slice_from_text(NAMES[state]);
}

enum schemas_state schemas_state_of(const struct image_resource *mirror)
{
    for (enum schemas_state s = SCHEMAS_RELEASED; mirror != nullptr && s < SCHEMAS_STATES; s++)
        if (slice_equal(mirror_setting(mirror, MIRROR_SCHEMAS), schemas_state_name(s)))
            return s;
    return SCHEMAS_NONE;
}

bool schemas_are_held(enum schemas_state state)
{
    return state >= SCHEMAS_SEALED;
}

bool schemas_are_copied(enum schemas_state state)
{
    return state >= SCHEMAS_JOINING;
}

const struct image_resource *schemas_holder(const struct image *img)
{
    int count;
    const struct image_resource *mirrors = image_mirrors(img, &count);
    FOR_EACH (mirror, mirrors, count)
        if (schemas_are_held(schemas_state_of(mirror)))
            return mirror;
    return nullptr;
}

bool subject_is_stray(struct slice subject)
{
    struct slice plain = subject_plain(subject), prefix = SLICE(STRAY_PREFIX);
    return plain.size > prefix.size && memcmp(plain.data, prefix.data, prefix.size) == 0;
}

int64_t schemas_highest_id(const struct image *img)
{
    int64_t highest = MAX(schemas_id_floor(img), schemas_subject(img, SLICE("")).last_id);
    for (const struct schema_subject *s = nullptr;
         (s = schemas_subjects(img, SLICE(":."), s)) != nullptr;)
        highest = MAX(highest, s->last_id);
    return highest;
}

int32_t schemas_leap(const struct image *img)
{
    return LEAP_MIN + (int32_t)(hash_bytes(img->cluster_id) % (LEAP_MAX - LEAP_MIN));
}
