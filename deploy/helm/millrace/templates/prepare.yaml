{{- /* The Job that runs before each change: it writes the Secrets, and drains brokers. */ -}}
{{- define "millrace.prepare" -}}
metadata:
  name: {{ include "millrace.name" . }}-prepare
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
{{- $name := include "millrace.name" . }}
{{- $scripts := ternary (list "secrets" "scale") (list "scale") (empty .Values.existingSecret) -}}
apiVersion: v1
kind: ServiceAccount
{{ include "millrace.prepare" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "millrace.prepare" . }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $name }}], verbs: [get]}
  {{- if not .Values.existingSecret }}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ $name }}-authority], verbs: [get]}
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ $name }}, {{ $name }}-admin]
    verbs: [get, patch]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "millrace.prepare" . }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-prepare}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-prepare}
---
apiVersion: v1
kind: ConfigMap
{{ include "millrace.prepare" . }}
data:
  nodes: |
    {{- range untilStep 1 (int (add1 .Values.replicas)) 1 }}
    {{ . }}@{{ include "millrace.hosts" (list $ .) }}
    {{- end }}
  {{- include "millrace.scripts" (concat (list . "remote" "remote.properties") $scripts) | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
{{ include "millrace.prepare" . }}
    helm.sh/hook-weight: "1"
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {app.kubernetes.io/name: {{ $name }}-prepare}
    spec:
      serviceAccountName: {{ $name }}-prepare
      terminationGracePeriodSeconds: 1 # The next run takes over.
      {{- include "millrace.scriptPod" (list . "prepare" $scripts) | nindent 6 }}
