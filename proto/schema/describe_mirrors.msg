# The mirrors of a cluster, and how far they are.
api 20061 DescribeMirrors
versions 0
flexible 0+

request
  mirror      string  nullable default=null  # null: all
  states      bool    # only what the metadata says; no other broker is asked
  partitions  bool

response
  error_code          int16
  error_message       string            nullable default=null
  mirrors             []mirror
    name              string
    source            string
    cluster_id        string
    file              string            # with the source's passwords, on this node
    paused            bool
    offsets_age_ms    int64             default=-1  # of the copied group offsets; -1: not known
    settings          []setting
      name            string
      value           string
    findings          []mirror_finding  common
      problem         bool
      sentence        string
    topics            []topic
      name            string
      state           string
      reason          string
      attempt         int64
      count           int32             # of its partitions
      lag             int64             default=-1  # records; -1: not known
      lag_ms          int64             default=-1
      forgotten       int64             # records that the source took after the promotion
      partitions      []partition
        index         int32
        end           int64             default=-1  # the high watermark here
        source_end    int64             default=-1
        lag_ms        int64             default=-1
        mirror_end    int64             default=-1  # -1: it is not promoted
        lost_from     int64             default=-1  # these were not copied
        lost_to       int64             default=-1
    state             string            tag=10
