# Appends batches at their own offsets, to a topic that max.message.bytes=0 closes to producers.
api 20086 RestoreRecords
versions 0
flexible 0+

request
  topic_id   uuid
  partition  int32
  batches    bytes  # without producers and gaps. Those that the log has already are skipped

response
  error_code  int16
