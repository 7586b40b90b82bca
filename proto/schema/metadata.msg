api 3 Metadata
versions 0-13
flexible 9+

request
  topics                                 []topic        nullable=1+
    topic_id                             uuid     10+   ignorable
    name                                 string         nullable=10+
  allow_auto_topic_creation              bool     4+    default=true
  include_cluster_authorized_operations  bool     8-10
  include_topic_authorized_operations    bool     8+
  wants_generation                       bool     9+    tag=10000  # our own

response
  throttle_time_ms               int32           3+    ignorable
  brokers                        []broker
    node_id                      int32
    host                         string
    port                         int32
    rack                         string          1+    nullable default=null ignorable
  cluster_id                     string          2+    nullable default=null ignorable
  controller_id                  int32           1+    default=-1 ignorable
  topics                         []topic_result
    error_code                   int16
    name                         string                nullable=12+
    topic_id                     uuid            10+   ignorable
    is_internal                  bool            1+    ignorable
    partitions                   []partition
      error_code                 int16
      partition_index            int32
      leader_id                  int32
      leader_epoch               int32           7+    default=-1 ignorable
      replica_nodes              []int32
      isr_nodes                  []int32
      offline_replicas           []int32         5+    ignorable
    topic_authorized_operations  int32           8+    default=-2147483648
  cluster_authorized_operations  int32           8-10  default=-2147483648
  error_code                     int16           13+   ignorable
  generation                     int64           9+    tag=10000 default=-1  # our own: of restores
  schemas_stamp                  int64           9+    tag=10001  # comes with it: registry_stamp()
  left_behind                    int32           9+    tag=10002 default=-1  # this node, if it is
