/* Marks cordoned log folders, and reports this node's folders to the metadata. */
#include "broker/core/cluster/cordoning.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/core/cluster/folders.h"
#include "coord/image/cordon.h"
#include "coord/image/image_resources.h"
#include "coord/metadata/command.h"

constexpr int COMMAND_MS = 5000;

static void entry_add(struct buffer *list, const char *entry)
{
    buffer_printf(list, "%s%s", list->size > 0 ? "," : "", entry);
}

/* The file may use relative paths, and several names for one folder. */
static bool file_names(struct slice cordoned, const char *path)
{
    struct slice entry;
    bool found = false;
    while (!found && slice_next(&cordoned, ',', &entry)) {
        char *name = folders_full_path(slice_to_text(entry));
        found = slice_equals_text(entry, "*") || (entry.size > 0 && folders_are_same(name, path));
        free(name);
    }
    return found;
}

/* Lists the folders that the node's file cordons, with full paths, as the metadata has them. */
static void file_list(const struct cordoning *c, struct buffer *out)
{
    struct slice cordoned = slice_from_text(config_text(c->config, CONFIG_CORDONED_LOG_DIRS));
    for (int i = 0; i < replicas_dirs_count(c->replicas); i++) {
        if (file_names(cordoned, replicas_dir_path(c->replicas, i)))
            entry_add(out, replicas_dir_path(c->replicas, i));
    }
}

static void folders_list(const struct cordoning *c, struct buffer *out)
{
    for (int i = 0; i < replicas_dirs_count(c->replicas); i++)
        entry_add(out, replicas_dir_path(c->replicas, i));
}

static void ids_list(const struct cordoning *c, struct buffer *out)
{
    for (int i = 0; i < replicas_dirs_count(c->replicas); i++)
        if (replicas_dir_id(c->replicas, i)[0] != '\0')
            entry_add(out, replicas_dir_id(c->replicas, i));
}

bool cordoning_folder_is_gone(const struct cordoning *c, const struct image *img)
{
    int32_t node_id = (int32_t)config_number(c->config, CONFIG_NODE_ID);
    struct slice known = image_broker_config(img, node_id, BROKER_LOG_DIR_IDS), id;
    if (slice_is_null(known))
        return replicas_disk_is_new(c->replicas);
    struct buffer ids = {0};
    bool gone = false;
    ids_list(c, &ids);
    while (slice_next(&known, ',', &id))
        gone = gone || !cordon_names(buffer_slice(&ids), id);
    buffer_deinit(&ids);
    return gone;
}

static void told(void *arg, enum error_code err, struct slice value)
{
    struct cordoning *c = arg;
    (void)value; /* the next image shows whether the metadata has the folders */
    atomic_store(&c->reporting, false);
    if (err == ERR_REQUEST_TIMED_OUT)
        c->again(c->arg); /* there may be no next image */
}

/* Without `ids`, those in the metadata stay. */
static void tell(struct cordoning *c, struct slice folders, struct slice cordoned, struct slice ids)
{
    if (atomic_exchange(&c->reporting, true))
        return;
    char name[16];
    snprintf(name, sizeof(name), "%d", (int)config_number(c->config, CONFIG_NODE_ID));
    struct command_config_op ops[] = {
        {.name = BROKER_LOG_DIRS, .operation = CONFIG_SET, .value = folders},
        {.name = BROKER_CORDONED_LOG_DIRS,
         .operation = cordoned.size > 0 ? CONFIG_SET : CONFIG_DELETE,
         .value = cordoned},
        {.name = BROKER_LOG_DIR_IDS, .operation = CONFIG_SET, .value = ids}};
    struct alter_resource alter = {.kind = RESOURCE_BROKER,
                                   .name = slice_from_text(name),
                                   .ops = ops,
                                   .ops_count = ids.size > 0 ? 3 : 2};
    quorum_submit(c->quorum, COMMAND(alter_resource, &alter), COMMAND_MS, told, c);
}

void cordoning_apply(struct cordoning *c, const struct image *img, bool complete)
{
    int32_t node_id = (int32_t)config_number(c->config, CONFIG_NODE_ID);
    struct buffer folders = {0}, file = {0}, ids = {0};
    folders_list(c, &folders);
    file_list(c, &file);
    if (complete && !replicas_any_dir_failed(c->replicas))
        ids_list(c, &ids);
    struct slice in_force = image_broker_config(img, node_id, CORDONED_LOG_DIRS);
    if (slice_is_null(in_force))
        in_force = buffer_slice(&file);
    for (int i = 0; i < replicas_dirs_count(c->replicas); i++) {
        struct slice path = slice_from_text(replicas_dir_path(c->replicas, i));
        replicas_set_cordoned(c->replicas, i, cordon_names(in_force, path));
    }
    struct slice known = image_broker_config(img, node_id, BROKER_LOG_DIRS);
    struct slice known_file = image_broker_config(img, node_id, BROKER_CORDONED_LOG_DIRS);
    struct slice known_ids = image_broker_config(img, node_id, BROKER_LOG_DIR_IDS);
    if (!slice_equal(known, buffer_slice(&folders)) ||
        !slice_equal(known_file, buffer_slice(&file)) ||
        (ids.size > 0 && !slice_equal(known_ids, buffer_slice(&ids))))
        tell(c, buffer_slice(&folders), buffer_slice(&file), buffer_slice(&ids));
    buffer_deinit(&ids);
    buffer_deinit(&folders);
    buffer_deinit(&file);
}
