/* Each cell of what the kinds of topics allow. */
#include "../metadata/metadata_kit.h"
#include "coord/image/image_mirrors.h"
#include "coord/image/topic_rules.h"

/* clang-format off */
static const char *const CELLS[TOPIC_OPERATIONS] = {
    /* ordinary, reserved, offsets, queues, mirrored, closing, sealed */
    [TOPIC_CREATE]            = "...I...",
    [TOPIC_AUTO_CREATE]       = ".UUU...",
    [TOPIC_DELETE]            = "...I...",
    [TOPIC_ADD_PARTITIONS]    = "....PPP",
    [TOPIC_PRODUCE]           = "..IIPP.",
    [TOPIC_ADD_TO_TXN]        = ".....TT",
    [TOPIC_WRITE_MARKER]      = "..IIPP.",
    [TOPIC_DELETE_RECORDS]    = "..IIPP.",
    [TOPIC_READ_AS_QUEUE]     = "...I...",
    [TOPIC_TAKE_DEAD_LETTERS] = ".IIIPP.",
    [TOPIC_USE_IN_STREAMS]    = ".SSS...",
    [TOPIC_ENABLE_TIER]       = ".CCC...",
    [TOPIC_UPLOAD]            = ".PPPPP.",
    [TOPIC_COPY_BY_MIRROR]    = ".III...",
};
/* clang-format on */
static const enum error_code CODES[] = {['.'] = ERR_NONE,
                                        ['C'] = ERR_INVALID_CONFIG,
                                        ['I'] = ERR_INVALID_TOPIC_EXCEPTION,
                                        ['P'] = ERR_POLICY_VIOLATION,
                                        ['S'] = ERR_STREAMS_INVALID_TOPOLOGY,
                                        ['T'] = ERR_CONCURRENT_TRANSACTIONS,
                                        ['U'] = ERR_UNKNOWN_TOPIC_OR_PARTITION};

TEST(each_cell_has_its_answer)
{
    for (enum topic_operation op = 0; op < TOPIC_OPERATIONS; op++) {
        assert_true(CELLS[op] != nullptr && strlen(CELLS[op]) == TOPIC_KINDS);
        for (enum topic_kind kind = 0; kind < TOPIC_KINDS; kind++)
            if (topic_allows(kind, op, nullptr) != CODES[(int)CELLS[op][kind]])
                fail_msg("operation %d, kind %d", op, kind);
    }
}

TEST(just_what_takes_records_gets_markers_and_can_be_emptied)
{
    for (enum topic_kind kind = 0; kind < TOPIC_KINDS; kind++) {
        enum error_code produce = topic_allows(kind, TOPIC_PRODUCE, nullptr);
        assert_int_equal(topic_allows(kind, TOPIC_DELETE_RECORDS, nullptr), produce);
        assert_int_equal(topic_allows(kind, TOPIC_WRITE_MARKER, nullptr), produce);
    }
}

TEST(a_kind_follows_from_name_id_and_mirror)
{
    static const struct {
        const char *name;
        struct uuid id;
        int8_t state;
        enum topic_kind kind;
    } CASES[] = {
        {"__mine", {QUEUES_TOPIC_ID}, MIRROR_NONE, TOPIC_ORDINARY},
        {"__transaction_state", {"x"}, MIRROR_NONE, TOPIC_RESERVED},
        {"__consumer_offsets", {"x"}, MIRROR_NONE, TOPIC_RESERVED},
        {"__millrace_queues", {"x"}, MIRROR_NONE, TOPIC_RESERVED},
        {"__consumer_offsets", {OFFSETS_TOPIC_ID}, MIRROR_NONE, TOPIC_OFFSETS},
        {"__millrace_queues", {QUEUES_TOPIC_ID}, MIRROR_NONE, TOPIC_QUEUES},
        {"t", {"x"}, MIRROR_FOLLOWING, TOPIC_MIRRORED},
        {"t", {"x"}, MIRROR_PAUSED, TOPIC_MIRRORED},
        {"t", {"x"}, MIRROR_STOPPED, TOPIC_MIRRORED},
        {"t", {"x"}, MIRROR_CLOSING, TOPIC_CLOSING},
        {"t", {"x"}, MIRROR_PROMOTED, TOPIC_ORDINARY},
        {"t", {"x"}, MIRROR_SEALED, TOPIC_SEALED},
    };
    FOR_EACH (c, CASES, ARRAY_COUNT(CASES)) {
        struct topic_mirror mirror = {.state = c->state};
        struct image_topic t = {.name = slice_from_text(c->name), .id = c->id, .mirror = &mirror};
        assert_int_equal(topic_kind_of(&t), c->kind);
    }
}
