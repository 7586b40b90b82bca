{{- $scripts := list . "start" "stop" }}
{{- if .Values.tls.ownKeyOnly }}{{ $scripts = append $scripts "keys" }}{{ end }}
{{- if .Values.zoneFromNode }}{{ $scripts = append $scripts "zone" }}{{ end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "millrace.name" . }}
data:
  # What all nodes share. Every key: docs/config.md.
  server.properties: |
    {{- include "millrace.settings" . | nindent 4 }}
  {{- include "millrace.scripts" $scripts | nindent 2 }}
