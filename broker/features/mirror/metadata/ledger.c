/* See ledger.h. */
#include "broker/features/mirror/metadata/ledger.h"

#include <openssl/sha.h>
#include <stdio.h>

#define PAGES 256

struct entry {
    char page[MIRROR_NAME_MAX + 8], key[2 + UUID_TEXT_SIZE];
};

static struct slice page_name(const struct errand *e, int number, struct entry *out)
{
    snprintf(out->page, sizeof(out->page), SLICE_FMT "/%02x", SLICE_ARG(e->name), number & 0xff);
    return slice_from_text(out->page);
}

static struct entry entry_of(const struct errand *e, enum ledger_kind kind, struct slice thing)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    struct uuid start;
    struct entry entry = {.key = {(char)kind, ':'}};
    SHA256(thing.data, thing.size, hash);
    memcpy(start.bytes, hash + 1, sizeof(start.bytes));
    uuid_to_text(start, entry.key + 2);
    page_name(e, hash[0], &entry);
    return entry;
}

struct slice ledger_get(struct errand *e, enum ledger_kind kind, struct slice thing)
{
    struct entry entry = entry_of(e, kind, thing);
    return image_resource_config(e->img, RESOURCE_MIRROR_LEDGER, slice_from_text(entry.page),
                                 slice_from_text(entry.key));
}

static void submit(struct errand *e, struct alter_resource c)
{
    struct buffer command = {0};
    c.kind = RESOURCE_MIRROR_LEDGER;
    command_encode_alter_resource(&command, &c);
    errand_submit(e, &command, "note the work of mirror", e->name);
}

void ledger_put(struct errand *e, enum ledger_kind kind, struct slice thing, struct slice value)
{
    struct entry entry = entry_of(e, kind, thing);
    struct command_config_op op = {slice_from_text(entry.key),
                                   slice_is_null(value) ? CONFIG_DELETE : CONFIG_SET, value};
    submit(e, (struct alter_resource){
                  .name = slice_from_text(entry.page), .ops = &op, .ops_count = 1});
}

void ledger_clear(struct errand *e)
{
    for (int number = 0; number < PAGES; number++) {
        struct entry entry;
        struct slice page = page_name(e, number, &entry);
        if (image_find_resource(e->img, RESOURCE_MIRROR_LEDGER, page) != NULL)
            submit(e, (struct alter_resource){.name = page, .replace_all = true});
    }
}
