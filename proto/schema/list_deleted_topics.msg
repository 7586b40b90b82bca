# The deleted topics that the cluster still keeps, the newest first.
api 20090 ListDeletedTopics
versions 0
flexible 0+

request
  text  string  # only topics with this in their name

response
  error_code    int16
  topics        []topic
    name        string
    topic_id    uuid
    partitions  int32
    bytes       int64   # on the disks, of one replica of each partition
    deleted_ms  int64
    until_ms    int64
    problem     string  # why it cannot come back now; empty: it can
