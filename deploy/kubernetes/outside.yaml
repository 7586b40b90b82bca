# Rendered from the Helm chart by ./render. README.md says how to use it.
# For clients outside of Kubernetes. They must reach each broker at an address of its own.
apiVersion: v1
kind: ConfigMap
metadata:
  name: millrace-outside
data:
  OUTSIDE_DOMAIN: kafka.example
  OUTSIDE_HOST: "{pod}.{domain}"
  OUTSIDE_PORT: "9094"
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
    - {name: outside, port: 9094, targetPort: 9094}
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
    - {name: outside, port: 9094, targetPort: 9094}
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
    - {name: outside, port: 9094, targetPort: 9094}
