api 27 WriteTxnMarkers
versions 1-2
flexible 1+

request
  markers                []marker
    producer_id          int64
    producer_epoch       int16
    transaction_result   bool
    topics               []topic
      name               string
      partition_indexes  []int32
    coordinator_epoch    int32
    transaction_version  int8      2+  ignorable
    txn_start_ms         int64     tag=10000 default=-1  # our own; see batch_txn_start_ms()

response
  markers                []marker_result
    producer_id          int64
    topics               []topic_result
      name               string
      partitions         []partition
        partition_index  int32
        error_code       int16
