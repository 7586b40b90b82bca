{{- /* It takes (list NAME ISSUER HOSTS USAGES). */ -}}
{{- define "millrace.certificate" }}
{{- $hosts := index . 2 | uniq }}{{ $addresses := list }}
{{- range $hosts }}{{ if regexMatch "^[0-9.]+$" . }}
{{- $addresses = append $addresses . }}{{ $hosts = without $hosts . }}
{{- end }}{{ end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ first . }}
spec:
  secretName: {{ first . }}
  issuerRef: {{ index . 1 | toJson }}
  dnsNames: {{ toJson $hosts }}
  {{- with $addresses }}
  ipAddresses: {{ toJson . }}
  {{- end }}
  usages: [digital signature, {{ last . }}]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
{{- end }}

{{- $end := int (add1 .Values.replicas) }}
{{- with $issuer := .Values.tls.certManager.issuerRef }}
{{- range untilStep 1 $end 1 }}
{{- $name := print (include "millrace.pod" (list $ .)) "-tls" }}
{{- $hosts := include "millrace.hosts" (list $ .) | splitList "," }}
{{- include "millrace.certificate" (list $name $issuer $hosts "server auth, client auth") }}
{{- end }}
{{- end }}

{{- with .Values.outside.issuerRef }}
{{- $hosts := list }}
{{- range untilStep (ternary 0 1 $.Values.outside.bootstrap) $end 1 }}
{{- $hosts = append $hosts (include "millrace.outsideHost" (list $ .)) }}
{{- end }}
{{- $name := include "millrace.outsideSecret" $ }}
{{- include "millrace.certificate" (list $name . $hosts "server auth") }}
{{- end }}
