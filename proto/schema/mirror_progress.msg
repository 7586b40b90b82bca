# What one broker knows of a mirror: the partitions that it leads, and the state of its own work.
api 20062 MirrorProgress
versions 0
flexible 0+

request
  mirror         string
  topics         []uuid
  wants_offsets  bool  # the broker copies the offsets of its groups at once
  epochs         []epoch  tag=10  # where do these leader epochs end?
    topic_id     uuid
    index        int32
    epoch        int32

response
  offsets_age_ms       int64             default=-1  # since its last whole copy of them began
  findings             []mirror_finding  common
    problem            bool
    sentence           string
  forgotten            []forgotten
    topic_id           uuid
    records            int64
  partitions           []partition
    topic_id           uuid
    index              int32
    high_watermark     int64
    end                int64
    stable             int64
    last_epoch         int32
    coordinator_epoch  int32
    source_end         int64
    lag                int64
    lag_ms             int64
    why                string
    leader_epoch       int32             tag=10 default=-1  # in which all this was read
  epoch_ends           []int64           tag=10  # one for each of `epochs`; -1: not led here
  incarnation          uuid              tag=11  # of the process that has this clock
  monotonic_ms         int64             tag=12
