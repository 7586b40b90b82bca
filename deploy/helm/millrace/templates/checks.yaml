{{- /* Refuses values that do not fit together. The schema checks each one alone. */ -}}
{{- $o := .Values.outside }}{{ $replicas := int .Values.replicas }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,49}$" (include "millrace.name" .)) }}
{{- fail "fullnameOverride: the name needs a letter first, no dot, and at most 50 characters" }}
{{- end }}
{{- if regexMatch ":[^/]*$" .Values.image.repository }}
{{- fail "image.repository must end before the colon. Put the rest into image.tag" }}
{{- end }}
{{- with .Values.tls.certManager }}
{{- if and .issuerRef (gt $replicas (int .maxReplicas)) }}
{{- fail "replicas is above tls.certManager.maxReplicas. Raise that first, in an upgrade of its own" }}
{{- end }}
{{- end }}
{{- range .Values.topics }}
{{- if gt (int .replicas) $replicas }}
{{- fail (printf "topics: %s has more replicas than there are brokers" .name) }}
{{- end }}
{{- end }}
{{- if hasKey (.Values.podLabels | default dict) "app.kubernetes.io/name" }}
{{- fail "podLabels: app.kubernetes.io/name is set by the chart" }}
{{- end }}
{{- if eq $o.type "None" }}
{{- if or $o.secretName $o.issuerRef }}
{{- fail "outside.type is needed for outside.secretName or outside.issuerRef" }}
{{- end }}
{{- else if and (contains "{domain}" $o.host) (not $o.domain) }}
{{- fail "outside.domain is needed, or an outside.host without {domain}" }}
{{- else if and (ne $o.type "NodePort") (not (regexMatch "[{](pod|id)[}]" $o.host)) }}
{{- fail "outside.host needs {pod} or {id}: clients must reach each broker by a name of its own" }}
{{- else if and (eq $o.type "TLSRoute") (not $o.parentRefs) }}
{{- fail "outside.parentRefs must name a Gateway" }}
{{- else if and $o.secretName $o.issuerRef }}
{{- fail "set outside.secretName or outside.issuerRef, but not both" }}
{{- else if and $o.sourceRanges (ne $o.type "LoadBalancer") }}
{{- fail "outside.sourceRanges protects only the type LoadBalancer" }}
{{- end }}
{{- with .Values.networkPolicy }}
{{- if and (or .clients .http) (not .enabled) }}
{{- fail "networkPolicy.enabled is needed for networkPolicy.clients or networkPolicy.http" }}
{{- end }}
{{- end }}
