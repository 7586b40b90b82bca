# For clients outside of Kubernetes. They must reach each broker by a name of its own, so each pod
# has a load balancer: millrace-0.kafka.example:9094, and so on.
apiVersion: v1
kind: ConfigMap
metadata:
  name: millrace-outside
data:
  OUTSIDE_DOMAIN: kafka.example
---
apiVersion: v1
kind: Service
metadata:
  name: millrace-0
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: millrace-0}
  ports:
    - {name: outside, port: 9094}
---
apiVersion: v1
kind: Service
metadata:
  name: millrace-1
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: millrace-1}
  ports:
    - {name: outside, port: 9094}
---
apiVersion: v1
kind: Service
metadata:
  name: millrace-2
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: millrace-2}
  ports:
    - {name: outside, port: 9094}
