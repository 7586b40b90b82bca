/* The table `tiers`: the heads of tiered partitions. */
#include "coord/database/database_internal.h"
#include "coord/image/image_tier.h"

void database_put_tier(struct database *s, const struct image *img, const struct change *c)
{
    const struct image_topic *topic = image_find_topic_by_id(img, c->topic_id);
    if (topic == nullptr) /* it was deleted later in the same entry */
        return;
    const struct image_tier *head = topic->partitions[c->partition].tier;
    DATABASE_PUT(s, tiers, DB_UUID(c->topic_id), DB_INT(c->partition), DB_INT(head->version),
                 DB_INT(head->life), DB_INT(head->start_offset), DB_INT(head->end_offset),
                 DB_INT(head->last_epoch), DB_INT(head->bytes), DB_INT(head->objects),
                 DB_BLOB(head->index));
}

void database_load_tiers(struct database *s, struct metadata *m)
{
    sqlite3_stmt *st = database_prepare(
        s->db, "SELECT topic_id, partition, version, life, start_offset, end_offset, last_epoch,"
               " bytes, objects, entries FROM tiers");
    while (database_step(s->db, st)) {
        struct image_tier head = {.version = sqlite3_column_int64(st, 2),
                                  .life = sqlite3_column_int64(st, 3),
                                  .start_offset = sqlite3_column_int64(st, 4),
                                  .end_offset = sqlite3_column_int64(st, 5),
                                  .last_epoch = sqlite3_column_int(st, 6),
                                  .bytes = sqlite3_column_int64(st, 7),
                                  .objects = sqlite3_column_int64(st, 8),
                                  .index = database_column(st, 9)};
        metadata_load_tier(m, database_column_uuid(st, 0), sqlite3_column_int(st, 1), &head);
    }
    sqlite3_finalize(st);
}
