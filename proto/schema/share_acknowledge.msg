api 79 ShareAcknowledge
versions 1-2
flexible 0+

request
  group_id                     string                       nullable default=null
  member_id                    string                       nullable
  share_session_epoch          int32
  is_renew_ack                 bool                     2+
  topics                       []share_topic                common
    topic_id                   uuid
    partitions                 []share_topic_partition      common
      partition_index          int32
      acknowledgement_batches  []acknowledgement_batch      common
        first_offset           int64
        last_offset            int64
        acknowledge_types      []int8

response
  throttle_time_ms             int32
  error_code                   int16
  error_message                string                  nullable default=null
  acquisition_lock_timeout_ms  int32               2+  ignorable
  responses                    []topic_result
    topic_id                   uuid
    partitions                 []partition_result
      partition_index          int32
      error_code               int16
      error_message            string                  nullable default=null
      current_leader           current_leader
        leader_id              int32
        leader_epoch           int32
  node_endpoints               []node_endpoint   common
    node_id                    int32
    host                       string
    port                       int32
    rack                       string                  nullable default=null
