# Creates, changes or checks a mirror. The node that gets the request talks to the source.
# An action that gives records up changes nothing if its name ends with -dry-run.
api 20060 AlterMirror
versions 0
flexible 0+

request
  action        string  # check, compare, create, set, pause, resume, promote, back, delete, users
  mirror        string
  source        string    nullable default=null  # check, create, set: host:port,...
  settings      []setting
    name        string
    value       string    nullable  # null: the default
  topics        []string  # none: all of the mirror
  timeout_ms    int32     # promote: the promotion is undone after this time; failover: --max-age
  fence         bool      # promote: the source refuses records afterwards
  holds         bool      # promote: retention and compaction wait for `mirror back`
  force         bool      # delete: also while topics follow; users: also existing users
  users         []user
    name        string
    mechanism   int8
    iterations  int32
    salt        bytes
    stored_key  bytes
    server_key  bytes
  sealed        bool      tag=10  # promote: only while the source is sealed

response
  error_code     int16
  error_message  string            nullable default=null
  attempt        int64             # promote: the number that the closing topics have
  topics         []string          # those that were changed
  findings       []mirror_finding  common
    problem      bool
    sentence     string
  transactions   int32             tag=10  # back-seal: those that may still write
