{{/* Names and addresses. Those of one node take (list $ ID); the id 0 is the bootstrap address. */}}

{{- define "millrace.name" -}}
{{- $suffix := ternary "" "-millrace" (contains "millrace" .Release.Name) -}}
{{- .Values.fullnameOverride | default (print .Release.Name $suffix) -}}
{{- end }}

{{/* A StatefulSet's selector can never change. This one label also tells releases apart. */}}
{{- define "millrace.label" -}}
app.kubernetes.io/name: {{ include "millrace.name" . }}
{{- end }}

{{- define "millrace.account" -}}
{{- .Values.serviceAccount.name | default (include "millrace.name" .) -}}
{{- end }}

{{- define "millrace.secret" -}}
{{- .Values.existingSecret | default (include "millrace.name" .) -}}
{{- end }}

{{- define "millrace.pod" -}}
{{- include "millrace.name" (first .) }}{{ if last . }}-{{ sub (last .) 1 }}{{ end -}}
{{- end }}

{{- define "millrace.outsideHost" -}}
{{- $o := (first .).Values.outside -}}
{{- $host := ternary ($o.bootstrapHost | default $o.host) $o.host (eq (last .) 0) -}}
{{- $host = $host | replace "{pod}" (include "millrace.pod" .) | replace "{domain}" $o.domain -}}
{{- $host | replace "{id}" (toString (last .)) -}}
{{- end }}

{{- define "millrace.outsidePort" -}}
{{- $usual := get (dict "LoadBalancer" 9094 "NodePort" 30094) .Values.outside.type | default 443 -}}
{{- .Values.outside.port | default $usual | int -}}
{{- end }}

{{- define "millrace.outsideSecret" -}}
{{- if .Values.outside.issuerRef }}{{ include "millrace.name" . }}-outside
{{- else }}{{ .Values.outside.secretName }}{{ end -}}
{{- end }}

{{/* The four names of a Service. It takes (list $ SERVICE NAMESPACE). */}}
{{- define "millrace.serviceHosts" -}}
{{- $long := rest . | join "." -}}
{{ index . 1 }},{{ $long }},{{ $long }}.svc,{{ $long }}.svc.{{ (first .).Values.clusterDomain }}
{{- end }}

{{/* What a node's certificate is for, separated by commas. */}}
{{- define "millrace.hosts" -}}
{{- $ := first . }}{{ $name := include "millrace.name" $ -}}
{{ include "millrace.pod" . }}.{{ $name }}-nodes.{{ $.Release.Namespace }}.svc
{{- range list $name (print $name "-console") -}}
,{{ include "millrace.serviceHosts" (list $ . $.Release.Namespace) }}
{{- end }}
{{- if ($.Values.schemaRegistry).enabled -}}
,{{ include "millrace.serviceHosts" (list $ (print $name "-registry") $.Release.Namespace) }}
{{- end }}
{{- range $.Values.console.hosts }},{{ . }}{{ end }}
{{- if and (ne $.Values.outside.type "None") (not (include "millrace.outsideSecret" $)) -}}
,{{ include "millrace.outsideHost" . }},{{ include "millrace.outsideHost" (list $ 0) }}
{{- end }}
{{- end }}
