{{- $name := print (include "millrace.name" .) "-test" -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
data:
  {{- include "millrace.scripts" (list . "remote" "remote.properties" "check") | nindent 2 }}
---
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}
  labels: {app.kubernetes.io/name: {{ $name }}}
  annotations: {helm.sh/hook: test}
spec:
  automountServiceAccountToken: false
  {{- include "millrace.scriptPod" (list . "test" (list "check")) | nindent 2 }}
