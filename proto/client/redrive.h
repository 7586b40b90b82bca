/* What becomes of dead letters in a redrive. The command and the console bring their
 * connections. */
#pragma once

#include "proto/messages.h"
#include "proto/text/letter_headers.h"

/* Both commit how far they have read the letters. That consumer group has the name of the share
 * group, and this. The offsets must not expire before the letters do. */
#define REDRIVE_SUFFIX ".redrive"
constexpr int64_t REDRIVE_RETENTION_MS = 100 * 365 * 86400000LL;

/* A setting of a restored topic: a list of ID@MS. It has the records that the topic with this id
 * had at that time, at the same offsets. */
#define REDRIVE_ORIGINS "restored.from"

/* Whether a letter's copy is produced if its record is gone. With COPIES_ONLY, the records that
 * are there are left alone, and nothing is committed. */
enum redrive_copies { COPIES_NONE, COPIES_ALSO, COPIES_ONLY };

struct redrive_letter {
    int32_t partition; /* this and the next two: of the letter */
    int64_t offset, timestamp_ms;
    bool repeated; /* an earlier letter is about the same record */
    struct letter_source source;
    struct slice key, value;
};

struct redriver {
    struct slice group;
    enum redrive_copies copies;
    /* These return an error code. The first one finds the topic that has the source's name now.
     * It gives ERR_GROUP_ID_NOT_FOUND if there is no such partition. */
    int16_t (*find)(void *arg, const struct letter_source *source, struct uuid *topic_id);
    int16_t (*ask)(void *arg, const struct letter_source *source,
                   const struct redrive_shares_request *in, struct redrive_shares_response *out);
    /* The letters are about one partition, which gets their copies. */
    int16_t (*produce)(void *arg, const struct redrive_letter *letters, size_t count);
    /* Gives REDRIVE_ORIGINS of the topic that has the source's name now. */
    int16_t (*origins)(void *arg, const struct letter_source *source, struct slice *out);
    void *arg;

    int64_t reopened, copied;
    int64_t gone;                       /* records that were left out */
    int64_t copyable;                   /* those of them whose copies could be produced */
    int64_t copyable_ms;                /* the time of the oldest such letter */
    const struct letter_source *failed; /* after an error */
};

/* Whether the letter is about a record of the topic with this id and these origins. */
bool redrive_letter_is_in(const struct redrive_letter *l, struct uuid topic_id,
                          struct slice origins);

/* A number for RedriveShares' `turn`. */
int64_t redrive_turn_new(void);
/* A sentence for people about an error of a redrive; null: there is none. */
struct slice redrive_error_text(int16_t err);

/* Sorts the letters, and adds to the counts. Returns the first error. */
[[nodiscard]] int16_t redrive_letters(struct redriver *r, struct redrive_letter *letters,
                                      size_t count);
