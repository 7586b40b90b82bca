# What a broker still has of deleted topics. It leaves out what it cannot tell now.
api 20092 DeletedReplicas
versions 0
flexible 0+

request
  topics           []topic
    topic_id       uuid
    deleted_index  int64

response
  topics         []topic_result
    replicas     []replica
      partition  int32
      bytes      int64
      report     string  # see log_report_print()
