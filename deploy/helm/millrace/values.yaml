# docs/kubernetes.md shows how to use these values. In your own file, a key with nothing after it
# removes its defaults. Leave it out, or Helm may report it as missing.

image:
  repository: registry.example/millrace # Where you have pushed it.
  tag: "" # Empty: the chart's appVersion.
  pullPolicy: "" # Empty: Kubernetes' default.
  pullSecrets: [] # Names of Secrets.

# All names begin with this. Empty: the release's name, with "-millrace" if it lacks that word.
fullnameOverride: ""
clusterDomain: cluster.local

# The number of brokers. If you lower it, the last ones are drained first.
replicas: 3

# Keys of docs/config.md. A change restarts the pods, one by one. null removes a key.
settings:
  default.replication.factor: 3
  deleted.topic.retention.ms: 86400000 # A deleted topic can be brought back for a day.
  min.insync.replicas: 2
  num.partitions: 6
  listener.security.protocol.map: INSIDE:SASL_SSL,OUTSIDE:SASL_SSL,CONTROLLER:SSL
  sasl.enabled.mechanisms: SCRAM-SHA-512,SCRAM-SHA-256
  super.users: User:admin # Keep admin when you add others: User:admin;Group:ops

# Each is created once: {name: orders, partitions: 6, replicas: 3, cleanupPolicy: compact}
topics: []
# The users of a new cluster, beside admin: {name: alice, secretName: alice, secretKey: password}
users: []

# Kubernetes does not let you change these after the install.
storage:
  size: 20Gi # Of each disk.
  className: "" # Empty: the default class.
  disks: 1 # For each pod.

# A Secret from deploy/kubernetes/make-secret. Empty: a Job makes the certificates and a password.
existingSecret: ""

tls:
  # A small second container passes on the node's own key, so that the broker sees no other.
  ownKeyOnly: true
  certManager:
    issuerRef: {} # {name: ca, kind: ClusterIssuer}. Its Secrets must have ca.crt.
    maxReplicas: 12 # The pods have room for so many Secrets. A change restarts them.

# For clients outside of Kubernetes.
outside:
  type: None # Or LoadBalancer, NodePort; with TLS passthrough: Ingress, TLSRoute.
  domain: ""
  host: "{pod}.{domain}" # Of each broker. {id} is its node id.
  # 0: 9094 for LoadBalancer, 443 for passthrough, 30094 for NodePort.
  # With NodePort this is the bootstrap port, and each broker adds its node id.
  port: 0
  bootstrap: true # One more Service, which leads to any broker that is ready.
  bootstrapHost: "" # Empty: like `host`, with the name of the cluster as {pod}, and 0 as {id}.
  annotations: {} # Of each Service, Ingress or TLSRoute. {host} is its host.
  sourceRanges: [] # For LoadBalancer.
  ingressClassName: "" # For Ingress.
  parentRefs: [] # For TLSRoute: the Gateways.
  # Another certificate for these clients: a Secret with tls.crt and tls.key, or an issuer.
  secretName: ""
  issuerRef: {}

console:
  hosts: [] # More names under which browsers open it.

schemaRegistry:
  enabled: false # On port 8081 of the Service NAME-registry, with TLS and the logins of Kafka.

monitoring:
  podMonitor: false # This and the alerts need the Prometheus operator.
  alerts: false
  dashboard: false # A ConfigMap for Grafana's sidecar.
  labels: {} # By which your Prometheus selects them.

networkPolicy:
  enabled: false # Only the cluster's own pods reach the quorum's port.
  clients: [] # Peers that may reach port 9092 and the schema registry. Empty: all.
  http: [] # The same for the console and the metrics.

# No two pods share a machine. Switch it off only to try things out.
separateMachines: true
# Before Kubernetes 1.35, pods are not told their zone. This reads it, and needs a ClusterRole.
zoneFromNode: false
# The longest time for which a pod waits until the cluster can do without it.
terminationGracePeriodSeconds: 86400

# The node fits its threads and its memory to limits. The page cache counts against them.
resources:
  requests: {cpu: 250m, memory: 512Mi}
# Of the other containers, and of the Job.
scriptResources:
  requests: {cpu: 10m, memory: 16Mi}
  limits: {memory: 128Mi}

# On OpenShift, the three ids are left out.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10092
  runAsGroup: 10092
  fsGroup: 10092
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

serviceAccount:
  name: "" # Of one that exists. Empty: the chart creates one.
  annotations: {} # Such as a role for S3.

# A Secret with NAME.properties for each mirror whose source has logins.
mirrorSecret: ""

# These are passed on as Kubernetes has them.
podLabels: {}
podAnnotations: {}
nodeSelector: {}
nodeAffinity: {}
tolerations: []
priorityClassName: ""
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
