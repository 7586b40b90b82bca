# Three nodes with TLS, logins and ACLs. README.md says how to make the Secret that they need.

# Clients begin here: bootstrap.servers=millrace:9092.
apiVersion: v1
kind: Service
metadata:
  name: millrace
spec:
  selector: {app.kubernetes.io/name: millrace}
  ports:
    - {name: kafka, port: 9092}
---
# Gives each pod a name, also before it is ready: voters are not ready until they find each other.
apiVersion: v1
kind: Service
metadata:
  name: millrace-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: millrace}
  ports:
    - {name: kafka, port: 9092}
    - {name: quorum, port: 10092}
    - {name: http, port: 9644}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: millrace
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: millrace}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: millrace
data:
  # What all nodes share. Every key: docs/config.md.
  server.properties: |
    controller.listener.names=CONTROLLER
    inter.broker.listener.name=INSIDE
    listener.security.protocol.map=INSIDE:SASL_SSL,OUTSIDE:SASL_SSL,CONTROLLER:SSL
    ssl.truststore.location=/etc/millrace/secrets/authority.pem
    sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
    super.users=User:admin
    config.providers=dir
    config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
    create.users=${dir:/etc/millrace/secrets:first-users}
    http.listener=https://:9644
    log.dirs=/var/lib/millrace
    # Two pods that lost their volumes must not form a new, empty cluster.
    controller.quorum.form.wait.ms=-1
    default.replication.factor=3
    min.insync.replicas=2
    num.partitions=6
  # The settings that differ between the nodes. The pod millrace-0 is node 1.
  start: |
    set -eua
    domain=millrace-nodes.$NAMESPACE.svc
    KAFKA_NODE_ID=$((${POD##*-} + 1))
    [ "$KAFKA_NODE_ID" -le 3 ] || KAFKA_PROCESS_ROLES=broker
    [ -z "$ZONE" ] || KAFKA_BROKER_RACK=$ZONE
    KAFKA_CONTROLLER_QUORUM_VOTERS=$(for n in 0 1 2; do
        echo "$((n + 1))@millrace-$n.$domain:10092"; done | paste -sd,)
    KAFKA_SSL_KEYSTORE_LOCATION=/etc/millrace/secrets/node-$KAFKA_NODE_ID.pem
    KAFKA_LISTENERS=INSIDE://:9092,CONTROLLER://:10092
    KAFKA_ADVERTISED_LISTENERS=INSIDE://$POD.$domain:9092,CONTROLLER://$POD.$domain:10092
    if [ -n "${OUTSIDE_DOMAIN:-}" ]; then
        KAFKA_LISTENERS=$KAFKA_LISTENERS,OUTSIDE://:9094
        KAFKA_ADVERTISED_LISTENERS=$KAFKA_ADVERTISED_LISTENERS,OUTSIDE://$POD.$OUTSIDE_DOMAIN:9094
    fi
    exec docker-entrypoint server
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: millrace
spec:
  replicas: 3 # Drain a broker before you lower this.
  serviceName: millrace-nodes
  podManagementPolicy: Parallel # The first voter is not ready before a second one runs.
  selector:
    matchLabels: {app.kubernetes.io/name: millrace}
  template:
    metadata:
      labels: {app.kubernetes.io/name: millrace}
    spec:
      terminationGracePeriodSeconds: 90
      automountServiceAccountToken: false
      enableServiceLinks: false # A Service named kafka would set KAFKA_PORT.
      securityContext:
        runAsNonRoot: true
        runAsUser: 10092
        runAsGroup: 10092
        fsGroup: 10092
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app.kubernetes.io/name: millrace}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: millrace}
      containers:
        - name: millrace
          image: registry.example/millrace:0.2.0 # Where you have pushed it.
          command: [sh, /mnt/shared/config/start]
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
          envFrom:
            - configMapRef: {name: millrace-outside, optional: true}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: outside, containerPort: 9094}
            - {name: quorum, containerPort: 10092}
            - {name: http, containerPort: 9644}
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
          # Ready means that its replicas are in sync again. A rolling update waits for that.
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 5
          resources: # No limit for memory: the page cache would count against it.
            requests: {cpu: 250m, memory: 512Mi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/millrace}
            - {name: config, mountPath: /mnt/shared/config, readOnly: true}
            - {name: secrets, mountPath: /etc/millrace/secrets, readOnly: true}
      volumes:
        - name: config
          configMap: {name: millrace}
        - name: secrets
          secret: {secretName: millrace, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
