# What a mirror asks a source that is Millrace. The answer has all that was decided before it.
api 20063 MirrorFacts
versions 0
flexible 0+

request
  wants_topics        bool  # those that have or had a mirror
  wants_transactions  bool  # all, and at the same moment the offsets of all groups
  wants_ending        bool  # only transactions whose markers are being written
  wants_users         bool  # for a super user, over TLS
  wants_schemas       bool      tag=20  # all subjects, without texts
  paths               []string  tag=21  # GETs of the schema registry
  taken_over          []taken   tag=30  # the asking cluster has failed over, and takes writes
    name              string
    own_epoch         int32

response
  error_code      int16
  topics          []topic
    name          string
    topic_id      uuid
    source_id     uuid
    mirror        string
    cluster_id    string  # of its source; empty if the mirror is deleted
    state         int8
    attempt       int64
    reason        string
    partitions    []partition
      end_offset  int64   default=-1
      end_epoch   int32   default=-1
      own_epoch   int32
      commits     bytes   nullable default=null  # only in a stored point
      start_offset  int64  tag=10  # likewise: the source's log start
  transactions    []transaction
    producer_id   int64
    epoch         int16
    state         int8
    start_ms      int64
  offsets         []offset
    group         string
    topic         string
    partition     int32
    offset        int64
    metadata      string  nullable
  users           []user
    name          string
    mechanism     int8
    iterations    int32
    salt          bytes
    stored_key    bytes
    server_key    bytes
  taken_ms        int64    tag=10  # this and the next three are only in a stored point
  heard_ms        int64    tag=11  # taken_ms plus its age when the source last answered
  queues          []queue  tag=12
    group         string
    topic_id      uuid
    partition     int32
    start_offset  int64
  clocks          []clock  tag=13  # each broker's monotonic clock when the point was taken
    incarnation   uuid
    monotonic_ms  int64
  has_schemas     bool       tag=20  # the next three are filled
  highest_id      int32      tag=21
  schemas_source  string     tag=22  # the id of the cluster that the registry follows
  subjects        []subject  tag=23
    name           string
    compatibility  int8
    normalize      int8
    mode           int8
    versions       []version
      number       int32
      id           int32
      deleted      bool
      guid         uuid
    policy         int8  tag=0
    validate       int8  tag=1
  pages           []page     tag=24  # for the first paths, and for one at least
    status        int16
    body          bytes
