# What happened in the cluster. The broker asks all nodes, and merges what they have recorded.
api 20007 ListEvents
versions 0
flexible 0+

request
  kinds     string  # separated by commas; empty: all
  resource  string  # empty: all
  subject   string  # empty: all
  since_ms  int64
  limit     int32   # 0: 100; at most 1000
  cursor    string  # `older` or `newer` of an answer; empty: the newest events

response
  error_code      int16
  error_message   string  nullable default=null
  older           string  # the cursor of the next page; empty: there is none
  newer           string  # the cursor of what happens after this answer
  unavailable     []int32  # nodes that did not answer
  events          []events_row  common  # the newest first; after a `newer` cursor the oldest
    time_ms       int64
    node          int32  # the node that recorded it
    id            int64  # grows on that node
    kind          string
    resource      string  # topic, group, broker, cluster, user, client or transaction
    subject       string  # its name; empty if the event is about several topics
    broker        int32 default=-1  # the broker that a change of partitions is about
    count         int32  # of partitions
    partitions    string  # as in "orders:0-2,5 users:1"; a long list ends with "..."
    old_value     string
    new_value     string
    details       string  # what happened, in words
    reason        string
    principal     string
    address       string
    text          string  # all of it as a sentence
