/* The table of refusals. The state machine asks for TOPIC_ADD_PARTITIONS and TOPIC_ADD_TO_TXN, so a
 * change of their errors or sentences needs a level (level.h). */
#include "coord/image/topic_rules.h"

#include "coord/image/image_mirrors.h"
#include "proto/base/vec.h"

#define KIND(name) (1u << TOPIC_##name)
#define OF_BROKERS (KIND(OFFSETS) | KIND(QUEUES))
#define INTERNAL   (OF_BROKERS | KIND(RESERVED))
#define COPIES     (KIND(MIRRORED) | KIND(CLOSING))
#define INVALID    ERR_INVALID_TOPIC_EXCEPTION

static const struct refusal {
    enum topic_operation operation;
    unsigned kinds;
    enum error_code err;
    const char *message;
} REFUSALS[] = {
    {TOPIC_CREATE, KIND(QUEUES), INVALID,
     "the brokers create this topic for the first share group"},
    /* A tool that reads one gets an error, and does not wait for records. */
    {TOPIC_AUTO_CREATE, INTERNAL, ERR_UNKNOWN_TOPIC_OR_PARTITION, nullptr},
    {TOPIC_DELETE, KIND(QUEUES), INVALID, "the topic holds the state of all share groups"},
    {TOPIC_ADD_PARTITIONS, COPIES | KIND(SEALED), ERR_POLICY_VIOLATION,
     "This topic is a mirror's copy. Add the partitions at its source"},
    {TOPIC_PRODUCE, OF_BROKERS, INVALID, nullptr},
    {TOPIC_PRODUCE, COPIES, ERR_POLICY_VIOLATION,
     "This topic is a mirror's copy. Write to its source, or promote it: millrace mirror promote"},
    /* Clients try again. */
    {TOPIC_ADD_TO_TXN, KIND(CLOSING) | KIND(SEALED), ERR_CONCURRENT_TRANSACTIONS, nullptr},
    /* A transaction may add such a topic or a copy, but has no records there. If that were
     * refused, librdkafka could not abort. */
    {TOPIC_WRITE_MARKER, OF_BROKERS, INVALID, nullptr},
    /* A copy has the markers and the log start of its source. */
    {TOPIC_WRITE_MARKER, COPIES, ERR_POLICY_VIOLATION, nullptr},
    {TOPIC_DELETE_RECORDS, COPIES, ERR_POLICY_VIOLATION, nullptr},
    {TOPIC_DELETE_RECORDS, OF_BROKERS, INVALID, nullptr},
    /* Each acknowledgement would add a record to deliver. */
    {TOPIC_READ_AS_QUEUE, KIND(QUEUES), INVALID,
     "A share group cannot read the topic that stores the queues."},
    {TOPIC_TAKE_DEAD_LETTERS, INTERNAL, INVALID, "is internal, so it takes no letters"},
    {TOPIC_TAKE_DEAD_LETTERS, COPIES, ERR_POLICY_VIOLATION,
     "is a mirror's copy, so it takes no letters until it is promoted"},
    {TOPIC_USE_IN_STREAMS, INTERNAL, ERR_STREAMS_INVALID_TOPOLOGY, nullptr},
    {TOPIC_ENABLE_TIER, INTERNAL, ERR_INVALID_CONFIG,
     "An internal topic cannot use tiered storage"},
    /* topic_settings.c lets a copy upload. */
    {TOPIC_UPLOAD, INTERNAL | COPIES, ERR_POLICY_VIOLATION, nullptr},
    {TOPIC_COPY_BY_MIRROR, INTERNAL, INVALID, nullptr},
};

enum topic_kind topic_kind_of_name(struct slice name)
{
    if (!topic_name_is_internal(name))
        return TOPIC_ORDINARY;
    if (slice_equal(name, QUEUES_TOPIC))
        return TOPIC_QUEUES;
    return slice_equal(name, OFFSETS_TOPIC) ? TOPIC_OFFSETS : TOPIC_RESERVED;
}

enum topic_kind topic_kind_of(const struct image_topic *topic)
{
    enum mirror_state state = topic_mirror_state(topic);
    if (state == MIRROR_SEALED)
        return TOPIC_SEALED;
    if (topic_is_mirrored(topic))
        return state == MIRROR_CLOSING ? TOPIC_CLOSING : TOPIC_MIRRORED;
    if (topic == nullptr || !topic_name_is_internal(topic->name))
        return TOPIC_ORDINARY;
    if (topic_holds_queues(topic))
        return TOPIC_QUEUES;
    return offsets_topic_is(topic) ? TOPIC_OFFSETS : TOPIC_RESERVED;
}

enum error_code topic_allows(enum topic_kind kind, enum topic_operation operation,
                             struct slice *message)
{
    if (kind == TOPIC_ORDINARY)
        return ERR_NONE;
    FOR_EACH (r, REFUSALS, ARRAY_COUNT(REFUSALS)) {
        if (r->operation != operation || (r->kinds & 1u << kind) == 0)
            continue;
        if (message != nullptr && r->message != nullptr)
            *message = slice_from_text(r->message);
        return r->err;
    }
    return ERR_NONE;
}
