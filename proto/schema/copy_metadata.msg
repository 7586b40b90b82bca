# A snapshot of the metadata for a backup, in parts. It has all that was committed before part 0.
api 20085 CopyMetadata
versions 0
flexible 0+

request
  position  int64  # 0: take a new snapshot
  id        int64  # of the snapshot, for the later parts

response
  error_code  int16  # SNAPSHOT_NOT_FOUND: it was replaced. POLICY_VIOLATION: it has secrets
  id          int64  # when it was taken, in ms
  sealed      bool   # it is encrypted with remote.storage.restore.key
  size        int64
  part        bytes
