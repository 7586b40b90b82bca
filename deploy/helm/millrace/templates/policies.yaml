{{- $name := include "millrace.name" . }}{{ $label := printf "{%s}" (include "millrace.label" .) -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $label }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
spec:
  podSelector:
    matchLabels: {{ $label }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchExpressions:
              - key: app.kubernetes.io/name
                operator: In
                values: [{{ $name }}, {{ $name }}-prepare, {{ $name }}-test]
    - ports: [{port: 9092}{{ if (.Values.schemaRegistry).enabled }}, {port: 8081}{{ end }}]
      from: {{ toJson .Values.networkPolicy.clients }}
    - ports: [{port: 9644}]
      from: {{ toJson .Values.networkPolicy.http }}
    {{- if ne .Values.outside.type "None" }}
    - ports: [{port: 9094}]
    {{- end }}
{{- end }}
