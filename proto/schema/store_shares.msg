# The leader of share-partitions sends their state to their state partition, or their dead letters
# to a partition of the group's topic. The answer comes when they are committed.
api 20078 StoreShares
versions 0
flexible 0+

request
  node_id    int32
  topic_id   uuid
  partition  int32
  letters    bytes     # one record batch; empty: the partition is a state partition
  changes    []change  # claims and updates (replication/queues/state_record.h)
    key      bytes
    value    bytes

response
  error_code     int16
  error_message  string  nullable default=null
  results        []result  # one for each change, unless there is an error above
    error_code   int16
    state        bytes  # for a claim: a snapshot
