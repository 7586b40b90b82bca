/* Applies offset commits as every node does, for `commit_cost`, which counts the instructions of
 * counted(). The arguments are the commits in an entry, and the step between their partitions. */
#include "tests/unit/coord/database/database_fixture.h"

constexpr int GROUPS = 640;
constexpr int PARTITIONS = 10;
constexpr int COMMITS_MAX = 64;

static void commit_encode(struct node *n, int group, int step, struct buffer *out)
{
    char name[32];
    struct command_offset rows[PARTITIONS];
    snprintf(name, sizeof(name), "group-%d", group);
    for (int i = 0; i < PARTITIONS; i++)
        rows[i] = (struct command_offset){
            SLICE("orders"),          i * step, 1000000 + n->index, 5, SLICE(""),
            1700000000000 + n->index, -1};
    struct image *img = metadata_image(n->m);
    int slot = image_slot_of(slice_from_text(name));
    command_encode_commit_offsets(out, &(struct commit_offsets){slot, img->slots[slot].epoch,
                                                                slice_from_text(name), rows,
                                                                PARTITIONS});
    image_unref(img);
}

static void entry_apply(struct node *n, struct slice entry)
{
    struct arena arena;
    struct changes changes = {0};
    struct command_results results = {0};
    arena_init(&arena, 0);
    metadata_apply(n->m, ++n->index, entry, &arena, &changes, &results);
    CHECK(changes.list.count == results.list.count * PARTITIONS + 1);
    struct image *img = metadata_image(n->m);
    database_apply(n->database, n->index, &changes, img);
    database_measure(n->database, entry.size);
    image_unref(img);
    vec_deinit(&changes.list);
    vec_deinit(&results.list);
    arena_deinit(&arena);
}

static __attribute__((noinline)) void counted(struct node *n, struct slice entry)
{
    entry_apply(n, entry);
    CHECK(database_changed_index(n->database) == n->index);
}

/* Each group commits once. */
static void round_run(struct node *n, int together, int step,
                      void (*run)(struct node *, struct slice))
{
    for (int group = 0; group < GROUPS; group += together) {
        struct buffer commands[COMMITS_MAX] = {0}, batch = {0}, entry = {0};
        struct slice parts[COMMITS_MAX];
        for (int i = 0; i < together; i++) {
            commit_encode(n, group + i, step, &commands[i]);
            parts[i] = buffer_slice(&commands[i]);
        }
        command_batch_encode(&batch,
                             &(struct command_batch){1, incarnation, n->index, parts, together, 0});
        struct slice whole = buffer_slice(&batch);
        command_entry_encode(&entry, &whole, 1);
        run(n, buffer_slice(&entry));
        FOR_EACH (command, commands, together)
            buffer_deinit(command);
        buffer_deinit(&batch);
        buffer_deinit(&entry);
    }
}

int main(int argc, char **argv)
{
    int64_t together, step;
    struct node n;
    CHECK(argc == 3 && slice_to_number(slice_from_text(argv[1]), 1, COMMITS_MAX, &together) &&
          slice_to_number(slice_from_text(argv[2]), 1, 100, &step) && GROUPS % together == 0);
    node_open(&n);
    database_limit(n.database, DATABASE_BYTES_MAX);
    fill(&n);
    round_run(&n, COMMITS_MAX, (int)step, entry_apply);
    round_run(&n, (int)together, (int)step, counted);
    node_close(&n);
    printf("%d\n", GROUPS);
    return 0;
}
