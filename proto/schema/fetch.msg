api 1 Fetch
versions 4-18
flexible 12+

request
  cluster_id                string             12+   nullable tag=0 default=null ignorable
  replica_id                int32              4-14  default=-1
  replica_state             replica_state      15+   tag=1
    replica_id              int32                    default=-1
    replica_epoch           int64                    default=-1
  max_wait_ms               int32
  min_bytes                 int32
  max_bytes                 int32                    default=2147483647 ignorable
  isolation_level           int8                     ignorable
  session_id                int32              7+    ignorable
  session_epoch             int32              7+    default=-1 ignorable
  topics                    []topic
    topic                   string             4-12  ignorable
    topic_id                uuid               13+   ignorable
    partitions              []partition
      partition             int32
      current_leader_epoch  int32              9+    default=-1 ignorable
      fetch_offset          int64
      last_fetched_epoch    int32              12+   default=-1
      log_start_offset      int64              5+    default=-1 ignorable
      partition_max_bytes   int32
      replica_directory_id  uuid               17+   tag=0 ignorable
      high_watermark        int64              18+   tag=1 default=9223372036854775807 ignorable
      stream_wish           int8               17+   tag=10000 ignorable
  forgotten_topics_data     []forgotten_topic  7+
    topic                   string             7-12  ignorable
    topic_id                uuid               13+   ignorable
    partitions              []int32
  rack_id                   string             11+   ignorable
  # Above 0: a follower wants a stream of answers (replication/partition/sender.h).
  window_bytes              int32              17+   tag=10000 ignorable

response
  throttle_time_ms            int32                        ignorable
  error_code                  int16                  7+    ignorable
  session_id                  int32                  7+
  responses                   []topic_result
    topic                     string                 4-12  ignorable
    topic_id                  uuid                   13+   ignorable
    partitions                []partition_result
      partition_index         int32
      error_code              int16
      high_watermark          int64
      last_stable_offset      int64                        default=-1 ignorable
      log_start_offset        int64                  5+    default=-1 ignorable
      diverging_epoch         diverging_epoch        12+   tag=0
        epoch                 int32                        default=-1
        end_offset            int64                        default=-1
      current_leader          current_leader         12+   tag=1 common
        leader_id             int32                        default=-1
        leader_epoch          int32                        default=-1
      snapshot_id             snapshot_id            12+   tag=2
        end_offset            int64                        default=-1
        epoch                 int32                        default=-1
      aborted_transactions    []aborted_transaction        nullable ignorable
        producer_id           int64
        first_offset          int64
      preferred_read_replica  int32                  11+   default=-1
      records                 records                      nullable
      # In a stream: where the leader has read, and where it will read next.
      stream                  stream                 17+   tag=10000 ignorable
        from_offset           int64                        default=-1
        next_offset           int64                        default=-1
  node_endpoints              []node_endpoint        16+   tag=0 common
    node_id                   int32
    host                      string
    port                      int32
    rack                      string                       nullable default=null
  # More answers to this request may follow.
  goes_on                     bool                   17+   tag=10000 ignorable
