# Brings a deleted topic back, or removes it for good.
api 20091 AlterDeletedTopic
versions 0
flexible 0+

request
  topic          string
  topic_id       uuid    # zero: the topic of this name that was deleted last
  purges         bool
  new_name       string  # empty: it keeps its name
  replaces       bool    # a topic that has the name now is deleted
  validate_only  bool
  adds_readers   bool    tag=0  # the ACLs of its name may let more principals read it

response
  error_code     int16
  error_message  string  nullable default=null
  topic_id       uuid
  replaced_id    uuid   # zero: no topic was deleted
  others         int32  # further deleted topics of this name
