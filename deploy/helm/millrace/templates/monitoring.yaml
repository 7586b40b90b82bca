{{- $name := include "millrace.name" . }}{{ $m := .Values.monitoring }}
{{- if $m.podMonitor }}
{{- range list "metrics.listener" "metrics.user" "metrics.password" }}
{{- if get $.Values.settings . }}
{{- fail (printf "monitoring.podMonitor works only without the setting %s" .) }}
{{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson $m.labels }}
spec:
  selector:
    matchLabels: { {{- include "millrace.label" . -}} }
  podMetricsEndpoints:
    - port: http
      scheme: https
      params: {groups: [led]}
      basicAuth:
        username: {name: {{ include "millrace.secret" . }}, key: metrics.user}
        password: {name: {{ include "millrace.secret" . }}, key: metrics.password}
      relabelings: # A pod's address changes with each restart.
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
      tlsConfig:
        serverName: {{ $name }}.{{ .Release.Namespace }}.svc # No certificate has a pod's address.
        ca:
          {{- if .Values.tls.certManager.issuerRef }}
          secret: {name: {{ $name }}-0-tls, key: ca.crt}
          {{- else }}
          secret: {name: {{ include "millrace.secret" . }}, key: authority.pem}
          {{- end }}
{{- end }}
{{- if $m.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ toJson $m.labels }}
spec: {{- .Files.Get "monitoring/alerts.yml" | nindent 2 }}
{{- end }}
{{- if $m.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{ merge (dict) $m.labels (dict "grafana_dashboard" "1") | toJson }}
data:
  millrace.json: {{ .Files.Get "monitoring/grafana.json" | toJson }}
{{- end }}
