# A request that a node's console sends for one of its users. It runs with that user's rights.
api 20020 Proxy
versions 0
flexible 0+

request
  user        string
  peer        string  # address:port of the browser or script
  timeout_ms  int32
  frame       bytes   # header and message, without the length
  groups      bytes   tag=0  # of the user, as broker/core/access/acl/authorizer.h lists them

response
  error_code  int16
  muted_ms    int32  # the user is over a quota, and has to wait this long
  frame       bytes
