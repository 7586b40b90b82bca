# The share-partitions that one broker leads.
api 20076 QueueFigures
versions 0
flexible 0+

request
  groups            []string  nullable  # null: all

response
  rows              []queue_row  common
    group           string
    topic           string
    topic_id        uuid
    partition       int32
    leader          int32   # -1: none
    leader_epoch    int32
    state_epoch     int64
    loaded          bool    # false: the numbers below are not known now
    start_offset    int64   # this and lag are -1 before the first fetch
    end_offset      int64
    lag             int64   # the sum of the next four, and of the last two
    available       int64
    held            int64
    delayed         int64
    archiving       int64   # they wait for their dead letters
    oldest_ms       int64   # the timestamp of the oldest available or held record; -1: none
    crowded         bool    # later records wait, because the queue has too many ranges
    accepted        int64   # records since the leader has loaded the state, like the next ones
    released        int64
    rejected        int64
    expired         int64
    exhausted       int64
    lettered        int64
    dropped         int64
    bad_due         int64
    late_due        int64
    why             string  # what the state or dead letters wait for; empty: nothing
    blocked         int64   tag=0  # by an earlier record with their key
    unread          int64   tag=1  # the leader has not read them yet
