api 35 DescribeLogDirs
versions 1-5
flexible 2+

request
  topics        []topic  nullable
    topic       string
    partitions  []int32
  wants_tier    bool     2+  tag=10000  # our own: asks for tier_status

response
  throttle_time_ms       int32
  error_code             int16           3+  ignorable
  results                []result
    error_code           int16
    log_dir              string
    topics               []topic_result
      name               string
      partitions         []partition
        partition_index  int32
        partition_size   int64
        offset_lag       int64
        is_future_key    bool
    total_bytes          int64           4+  default=-1 ignorable
    usable_bytes         int64           4+  default=-1 ignorable
    is_cordoned          bool            5+  ignorable
  stray_bytes            int64           2+  tag=10000  # our own: records that are set aside
  refused_renewal        string          2+  tag=10001  # our own: why a new certificate is not used
  store_failure          string          2+  tag=10002  # our own: why the store of the tier fails
  tier_status            bytes           2+  tag=10003  # our own: JSON for `millrace tier status`
