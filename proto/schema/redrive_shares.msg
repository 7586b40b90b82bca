# Makes finished records available again to one share group. The partition's leader answers.
# With `turn`, the group's coordinator answers, and only lets one redrive run at a time.
api 20077 RedriveShares
versions 0
flexible 0+

request
  group_id   string
  topic_id   uuid
  partition  int32
  offsets    []int64  # at most 10,000
  sought     []int64  tag=0  # in place of `offsets`: only asks whether the log has these
  turn       int64    tag=1  # in place of all but the group: a random number of this redrive
  ends_turn  bool     tag=2

response
  error_code  int16
  reopened    int32  # how many of the records were finished
  found       int32  tag=0  # of those sought: all, or 0 from a broker that cannot look
  had_turn    bool   tag=1  # no other redrive has run since this one last asked
