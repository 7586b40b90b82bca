/*
 * Hooks for the simulation's self-test. tests/sim compiles replication/ and coord/ with
 * MILLRACE_MUTANTS and breaks one rule at a time, to prove that the simulation would notice.
 * Everywhere else, MUTANT() is always false.
 *
 * SYNC() surrounds each call that syncs a file or a folder, and is a mutant that leaves the call
 * out. tests/syncs/places.toml says for each place which test notices that.
 */
#pragma once

#if defined(MILLRACE_MUTANTS)
extern int mutant_active; /* an enum mutant; 0: none */
#define MUTANT(n) (mutant_active == (n))
bool sync_is_left_out(const char *place);
#define SYNC(place, call) (sync_is_left_out(#place) ? 0 : (call))
#else
#define MUTANT(n)         0
#define SYNC(place, call) (call)
#endif

enum mutant {
    MUTANT_TRUNCATE_TO_WATERMARK = 1,   /* on becoming follower, as before KIP-101 */
    MUTANT_LOOKUP_WITHOUT_EPOCH = 2,    /* the leader compares only end offsets (before KIP-279) */
    MUTANT_FETCH_OF_ANY_EPOCH = 3,      /* the leader does not check a fetch's leader epoch */
    MUTANT_ANSWER_OF_ANY_EPOCH = 4,     /* the follower does not check an answer's leader epoch */
    MUTANT_EXPAND_BELOW_EPOCH = 5,      /* ISR expansion before the leader epoch's start */
    MUTANT_COMMITTED_ISR_ONLY = 6,      /* high watermark ignores the proposed ISR */
    MUTANT_WATERMARK_FIRST = 7,         /* follower takes the high watermark before truncating */
    MUTANT_KEEP_EPOCHS_AT_END = 8,      /* epochs are not truncated when no record is */
    MUTANT_NO_EMPTY_EPOCHS = 9,         /* an epoch is only noted with its first record */
    MUTANT_DEDUPLICATION_OFF = 10,      /* the producer state is not checked */
    MUTANT_PRODUCER_IDS_REPEAT = 11,    /* a block of producer ids is given out again */
    MUTANT_NO_EPOCH_A_TXN = 12,         /* a transaction's end does not raise the epoch */
    MUTANT_COMMIT_ANSWERED_EARLY = 13,  /* an offset commit is acknowledged before it is logged */
    MUTANT_VOTE_NOT_SYNCED = 14,        /* a crash makes a node forget whom it voted for */
    MUTANT_COUNT_UNSYNCED = 15,         /* offsets count before they are on disk */
    MUTANT_TRUST_STALE_MARKER = 16,     /* the clean-shutdown marker is trusted after a crash */
    MUTANT_BROKER_EPOCH_IGNORED = 17,   /* ISR expansion does not name broker epochs */
    MUTANT_UNCLEAN_KEEPS_EPOCH = 18,    /* unclean registration does not begin a leader epoch */
    MUTANT_LATE_MARKER_ENDS_NEXT = 19,  /* a marker that comes again ends the next transaction */
    MUTANT_STALE_COMMIT_ACCEPTED = 20,  /* a removed member commits offsets */
    MUTANT_OLD_TERM_COMMITTED = 24,     /* Raft commits entries of former terms by counting */
    MUTANT_SNAPSHOT_OF_LATER = 25,      /* a snapshot's state is not that of its index */
    MUTANT_MIN_ISR_AT_APPEND_ONLY = 27, /* the high watermark advances with too small an ISR */
    MUTANT_SYNC_ERROR_IGNORED = 29,     /* records count as durable although their sync failed */
    MUTANT_ANSWER_WHILE_LOADING = 30,   /* a new coordinator answers before it knows the offsets */
    /* Mutants of Millrace's own rules. */
    MUTANT_ISR_WITHOUT_CAS = 31,        /* an ISR change is accepted with an old partition epoch */
    MUTANT_UNCLEAN_STAYS = 32,          /* unclean registration keeps ISR and ELR */
    MUTANT_SLOT_EPOCH_IGNORED = 33,     /* commands of a replaced coordinator are applied */
    MUTANT_ANY_REFUSAL_SETTLES = 34,    /* a refusal of an older proposal settles the newer one */
    MUTANT_OLD_IMAGE_GIVES_ROLES = 35,  /* roles from images before the own registration */
    MUTANT_FETCH_BEFORE_FLUSH = 36,     /* a follower fetches more before its records are on disk */
    MUTANT_MOVE_ENDS_EARLY = 37,        /* old replicas leave before the new ones are in sync */
    MUTANT_MOVE_KEEPS_EPOCH = 38,       /* removed replicas still count in the same leader epoch */
    MUTANT_ABORTED_OFFSETS_COUNT = 39,  /* offsets take effect however their transaction ended */
    MUTANT_ANY_GENERATION_COMMITS = 40, /* a classic member commits whatever its generation is */
    MUTANT_UNCLEAN_IN_FIRST_ONLY = 41,  /* unclean registration counts in one partition only */
    MUTANT_JUMPS_COUNT = 42,            /* everything ages at once when the wall clock jumps */
    MUTANT_ANY_CLEAN_STOP_COUNTS = 43,  /* an earlier clean stop counts as well (an old disk) */
    MUTANT_FIRST_PARTITION_ENDS = 44,   /* a transaction ends in its first partition only */
    MUTANT_UNKNOWN_VOTE_REFUSED = 45, /* a node that does not know that it has a vote gives none */
    MUTANT_TOLD_OF_LOST_VOTE = 46,    /* a node learns of its lost vote before that is committed */
    MUTANT_TERM_GOES_ON = 47,         /* a single voter starts in the term of its last run */
    MUTANT_START_UNSYNCED = 48,       /* records count as deleted before the log start is on disk */
    MUTANT_OFFLINE_FORGOTTEN = 49,    /* an offline replica's recovery point is forgotten */
    MUTANT_LOST_END_LEADS = 50,       /* a log that ends below its recovery point is served */
    MUTANT_LOST_START_LEADS = 51,     /* a log that begins above its noted start is served */
    MUTANT_ELIGIBLE_BEGINS_ANEW = 53, /* a damaged replica in the ELR is replaced by an empty one */
    MUTANT_LOGS_NOT_COMPARED = 54,    /* the first replica in order that has reported leads */
    MUTANT_ONE_REPORT_IS_ENOUGH = 55, /* the first replica that returns from a crash leads */
    MUTANT_FENCED_ONE_BY_ONE = 56,    /* brokers that died together take over from each other */
    MUTANT_EPOCHS_OVERFLOW = 60,      /* a time-out uses up a producer's epochs permanently */
    MUTANT_FORMER_DECIDES = 61,       /* a replaced coordinator begins and ends transactions */
    MUTANT_TIMED_OUT_HAPPENS = 62,    /* a command that timed out is sent again, however late */
    MUTANT_CUTS_TRUSTED = 63,         /* it is not checked that replaced Raft entries are gone */
    MUTANT_BATCH_OVERTAKES = 64,      /* a batch of commands is applied before its predecessor */
    MUTANT_INDEXES_TRUSTED = 70,      /* a segment's indexes are not compared with its summary */
    MUTANT_OWN_CLOCK_DECIDES = 75,    /* a node expires things whatever the other clocks say */
    MUTANT_PURGES_IGNORED = 80,       /* a follower goes on although it has missed tombstones */
    MUTANT_PURGES_NOT_INHERITED = 81, /* a copy of a purged log does not count as purged */
    MUTANT_PURGES_NOT_COUNTED = 82,   /* a copy goes on although its leader has purged more */
    MUTANT_COPY_OF_TWO_LEADERS = 83,  /* a copy goes on with another leader's purged log */
    MUTANT_MARKERS_GO_UNNOTED = 84,   /* only tombstones count as purged, not markers */
    MUTANT_LAYOUTS_IGNORED = 88,      /* a replay writes only batches */
    MUTANT_LEFT_MARK_RETURNS = 89,    /* a replay makes a mark again that the log has given up */
    MUTANT_JOURNAL_UNSYNCED = 90,     /* a block of the journal counts without a sync */
    MUTANT_MARKS_IGNORED = 91,        /* a replay undoes truncations, and fills new logs */
    MUTANT_MARK_GOES_UNSYNCED = 92,   /* a log's entries become void before its segment is synced */
    MUTANT_FULL_JOURNAL_WRAPS = 93,   /* a full journal writes over blocks that count */
    MUTANT_FAILED_DRAIN_COUNTS = 94,  /* entries are dropped although their segment's sync failed */
    MUTANT_REPLAY_UNSYNCED = 95,      /* the journal is removed before its replay is on disk */
    MUTANT_JOURNAL_NOT_DRAINED = 96,  /* a stop removes the journal without syncing the segments */
    MUTANT_JOURNAL_DAMAGE_IGNORED = 97, /* the logs of a damaged journal look whole */
    MUTANT_HELD_STAYS_UNWRITTEN = 98,   /* a drain syncs a segment without its held batches */
    MUTANT_MIRROR_EPOCH_STAYS = 100,  /* a mirror's leader epoch is not raised above the source's */
    MUTANT_MIRROR_SHARES_IDS = 101,   /* a mirror gives out the same producer ids as its source */
    MUTANT_MIRROR_NO_ABORT = 102,     /* a failover leaves the source's transactions open */
    MUTANT_MIRROR_BEGINS_EPOCH = 103, /* a mirror's leader begins its epoch in the log */
    MUTANT_MIRROR_NEVER_CUTS = 104,   /* a mirror keeps records that its source has lost */
    MUTANT_MIRROR_TRUSTS_STATE = 105, /* a new producer is taken for the source's with that id */
    MUTANT_MIRROR_NO_FAILBACK_CUT = 106, /* a former source keeps what it wrote after a failover */
    MUTANT_MIRROR_COUNTS_CUT = 107,      /* a follower counts although it was just told to cut */
    MUTANT_MIRROR_KEEPS_STALE = 108,    /* a compacted copy goes on although it missed tombstones */
    MUTANT_MIRROR_OFFSET_AHEAD = 109,   /* a copied group offset is above the watermark */
    MUTANT_MIRROR_PROMOTES_EARLY = 110, /* a promotion does not wait for the watermark */
    MUTANT_PAIR_NEVER_SEALS = 111,      /* a site follows the other one without a seal before */
    MUTANT_PAIR_UNSEALS_EARLY = 112,    /* it takes writes again while its copy is closing */
    MUTANT_PAIR_OLDER_WINS = 113,       /* a failback may follow the site that was replaced */
    MUTANT_PAIR_LATE_PROMOTION = 114,   /* a late request promotes a copy whose source is open */
    MUTANT_PAIR_SPLIT_IS_SILENT = 115,  /* nobody says that both sites take writes */
    MUTANT_PAIR_STALE_WATERMARK = 116,  /* an offset from before a cut is committed after it */
    MUTANT_PAIR_DROPS_OPTIONS = 117,    /* a change of sides forgets the mirror's options */
    MUTANT_PAIR_AWAITS_THE_LOST = 118,  /* after a failover, groups still wait for the source */
    MUTANT_SHARE_ANSWERED_EARLY = 120,  /* an acknowledgement is answered before it is stored */
    MUTANT_SHARE_ANY_HOLDER = 121,      /* any member may acknowledge a held record */
    MUTANT_SHARE_LATEST_UNSTORED = 122, /* records go out before the first start is stored */
    MUTANT_SHARE_DELETED_DELIVERED = 123, /* the log's start is not followed */
    MUTANT_SHARE_KEYS_IGNORED = 124,      /* a record does not wait for its key */
    MUTANT_SHARE_DUE_FORGOTTEN = 125,     /* a backoff is not stored */
    MUTANT_SHARE_HOLES_STAY = 126,        /* offsets without a batch stay available */
    MUTANT_SHARE_CLOSE_KEEPS = 127,       /* a session's end releases nothing */
    MUTANT_SHARE_POISON_SHARED = 128,     /* a last delivery has several records */
    MUTANT_SHARE_COUNT_UNSTORED = 129,    /* a release is not stored */
    MUTANT_ANY_TICKET_UPDATES =
        130, /* a state partition takes updates of a claim that was replaced */
    MUTANT_LATE_UPDATE_COUNTS =
        131, /* a state partition applies an update that comes after a newer one */
    MUTANT_HOME_CUT_EARLY =
        132, /* a state partition's log is cut before all have a newer snapshot */
    MUTANT_OLD_STATE_KEPT = 133,      /* a claim gets the state of an older state epoch */
    MUTANT_STATE_BEYOND_LOG = 134,    /* loaded state is not cut where the log differs */
    MUTANT_LOST_UPDATE_DROPPED = 135, /* an update without an answer is not sent again */
    MUTANT_HOME_ANSWERS_EARLY = 136,  /* a state partition answers before the update is committed */
    MUTANT_UPDATE_GAP_IGNORED =
        137, /* a state partition takes an update although it has lost earlier ones */
    MUTANT_SHARE_CALL_LOST = 138,   /* a fetch that was called leaves, and no other is called */
    MUTANT_SHARE_DUE_UNTIMED = 139, /* no timer is set for a due time */
    MUTANT_TIER_COMMIT_OF_ANY_EPOCH = 140, /* a replaced leader commits its objects */
    MUTANT_TIER_LOCAL_GOES_FIRST = 141,    /* segments are deleted before their object counts */
    MUTANT_TIER_START_RAISED_LATE = 142,   /* objects are deleted before the start is raised */
    MUTANT_TIER_UNSTABLE_UPLOADED = 143,   /* records of open transactions are uploaded */
    MUTANT_TIER_PRODUCERS_LOST = 144,      /* a new replica does not get the producers' state */
    MUTANT_TIER_HISTORY_IGNORED = 145,     /* a leader goes on although the store has more */
    MUTANT_TIER_SWEEPS_NEWER = 146,        /* a replaced leader deletes its successor's objects */
    MUTANT_TIER_CHUNKS_TRUSTED = 147,      /* what the store sends is not checked */
    MUTANT_TIER_FAILURE_SKIPS = 148,       /* a failing store gives "out of range" */
    MUTANT_TIER_TOMBSTONE_EARLY = 149,     /* it goes although an older object was not cleaned */
    MUTANT_TIER_REPLACED_GO_AT_ONCE = 170, /* replaced objects are deleted without the delay */
    MUTANT_TIER_COPIES_MIXED = 171,        /* a purged log is uploaded after another one */
    MUTANT_SHARE_LOCKS_UNSTORED = 180,     /* a leader hands over without its locks */
    MUTANT_SHARE_LOCKS_CUT_SHORT = 181,    /* the next leader ends them at once */
    MUTANT_HANDOVER_AWAITS_NOBODY = 190,   /* a leader is ready before its successor has all */
    MUTANT_HANDOVER_APPENDS = 191,         /* a leader appends during its handover */
    MUTANT_MOVE_WITHOUT_HANDOVER = 192,    /* a move removes the leader at once */
    MUTANT_SENT_COUNTS = 200,              /* the high watermark moves by what was sent */
    MUTANT_STREAM_UNCHECKED = 201,         /* a follower does not notice a lost answer */
    MUTANT_STREAM_NEVER_RESTARTS = 202,    /* a leader goes on although its follower began anew */
    MUTANT_STREAM_TAKES_REPEAT = 203,      /* a repeated answer replaces what came after it */
    MUTANT_STREAM_TAKES_LATE = 204,    /* a late answer counts although its partition began anew */
    MUTANT_STREAM_OF_ANY_LEADER = 205, /* a new leader continues the stream of the former one */
    MUTANT_FLUSH_FORGETS_NEXT = 210,   /* what is appended during a flush gets no flush */
    MUTANT_FAILED_COMMIT_COUNTS = 211, /* flushes count although the journal's commit failed */
    MUTANT_REFUSED_FLUSH_COUNTS = 212, /* a flush counts although the journal had no room for it */
    MUTANT_HELPERS_ERROR_LOST = 213,   /* only the first of a flush's syncs can fail it */
};
