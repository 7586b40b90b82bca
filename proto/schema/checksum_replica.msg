# One step of a comparison of replicas (proto/comparison.h), on a broker that has one of them.
api 20030 ChecksumReplica
versions 0
flexible 0+

request
  id          uuid   # of the comparison; also the key of its checksums
  topic_id    uuid
  partition   int32
  step        int8   # enum comparison_step
  background  bool   # nobody waits for it: it is read at the scrubber's rate
  newest      bool   # only the newest committed value of each key counts
  from        int64
  to          int64
  bound       int64  # records and markers from this offset on do not count

response
  error_code    int16
  leader_epoch  int32
  compacted     bool
  start         int64  # the log start offset
  end           int64  # the high watermark; with `newest`, the last stable offset
  reached       int64  # the checksum covers [from, reached); with CORRUPT_MESSAGE, the bad batch
  checksum      int64
  read_bytes    int64
