# A new leader asks a broker whether it still has queues of partitions that it no longer leads.
api 20070 ListLeavingShares
versions 0
flexible 0+

request

response
  error_code   int16
  image_index  int64  default=-1
  partitions   []partition
    topic_id   uuid
    partition  int32
