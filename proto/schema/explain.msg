# Why something is as it is, in sentences. The fields of events are those of ListEvents.
api 20008 Explain
versions 0
flexible 0+

request
  resource   string  # topic, group, broker or drain
  subject    string
  partition  int32   default=-1  # only this partition of a topic

response
  error_code      int16
  error_message   string  nullable default=null
  reasons         []reason
    problem       bool  # it is wrong now; otherwise the sentence only informs
    sentence      string
    events        []events_row  common
      time_ms     int64
      node        int32
      id          int64
      kind        string
      resource    string
      subject     string
      broker      int32 default=-1
      count       int32
      partitions  string
      old_value   string
      new_value   string
      details     string
      reason      string
      principal   string
      address     string
      text        string
