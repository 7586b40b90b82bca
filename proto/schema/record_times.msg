# When records were written, asked of the leaders of their partitions, for the lag of consumers.
api 20006 RecordTimes
versions 0
flexible 0+

request
  records         []record
    topic_id      uuid
    partition     int32
    offset        int64

response
  timestamps  []int64  # as in replication/log/log_waiting.h
