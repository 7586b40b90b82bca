/* See ledger.h. */
#include "broker/features/mirror/metadata/ledger.h"

#include <openssl/sha.h>
#include <stdio.h>

constexpr int PAGES = 256;

struct entry {
    char page[MIRROR_NAME_MAX + 8], key[2 + UUID_TEXT_SIZE];
};

static struct slice page_name(struct slice mirror, int number, struct entry *out)
{
    snprintf(out->page, sizeof(out->page), SLICE_FMT "/%02x", SLICE_ARG(mirror), number & 0xff);
    return slice_from_text(out->page);
}

static struct entry entry_of(struct slice mirror, enum ledger_kind kind, struct slice thing)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    struct uuid start;
    struct entry entry = {.key = {(char)kind, ':'}};
    SHA256(thing.data, thing.size, hash);
    memcpy(start.bytes, hash + 1, sizeof(start.bytes));
    uuid_to_text(start, entry.key + 2);
    page_name(mirror, hash[0], &entry);
    return entry;
}

struct slice ledger_get(struct mirror_task *task, enum ledger_kind kind, struct slice thing)
{
    return ledger_find(task->img, task->name, kind, thing);
}

struct slice ledger_find(const struct image *img, struct slice mirror, enum ledger_kind kind,
                         struct slice thing)
{
    struct entry entry = entry_of(mirror, kind, thing);
    return image_resource_config(img, RESOURCE_MIRROR_LEDGER, slice_from_text(entry.page),
                                 slice_from_text(entry.key));
}

static void submit(struct mirror_task *task, struct alter_resource c)
{
    c.kind = RESOURCE_MIRROR_LEDGER;
    task_submit(task, COMMAND(alter_resource, &c), "note the work of mirror", task->name);
}

void ledger_put(struct mirror_task *task, enum ledger_kind kind, struct slice thing,
                struct slice value)
{
    struct entry entry = entry_of(task->name, kind, thing);
    struct command_config_op op = {slice_from_text(entry.key),
                                   slice_is_null(value) ? CONFIG_DELETE : CONFIG_SET, value};
    submit(task, (struct alter_resource){
                     .name = slice_from_text(entry.page), .ops = &op, .ops_count = 1});
}

void ledger_clear(struct mirror_task *task)
{
    for (int number = 0; number < PAGES; number++) {
        struct entry entry;
        struct slice page = page_name(task->name, number, &entry);
        if (image_find_resource(task->img, RESOURCE_MIRROR_LEDGER, page) != nullptr)
            submit(task, (struct alter_resource){.name = page, .replace_all = true});
    }
}

struct slice ledger_hash(struct mirror_task *task, const struct image_config *configs,
                         int32_t count)
{
    unsigned long long sum = 0;
    FOR_EACH (it, configs, count)
        sum += hash_bytes(arena_printf(&task->arena, SLICE_FMT "=" SLICE_FMT, SLICE_ARG(it->name),
                                       SLICE_ARG(it->value)));
    return count > 0 ? arena_printf(&task->arena, "%llx", sum) : SLICE_NULL;
}
