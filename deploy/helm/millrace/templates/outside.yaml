{{- $o := .Values.outside }}
{{- if ne $o.type "None" }}
{{- $port := include "millrace.outsidePort" . }}
{{- $direct := has $o.type (list "LoadBalancer" "NodePort") -}}
# For clients outside of Kubernetes. They must reach each broker at an address of its own.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "millrace.name" . }}-outside
data:
  {{- include "millrace.outsideSettings" . | nindent 2 }}
{{- range $id := untilStep (ternary 0 1 $o.bootstrap) (int (add1 .Values.replicas)) 1 }}
{{- $name := print (include "millrace.pod" (list $ $id)) (ternary "-bootstrap" "" (eq $id 0)) }}
{{- $host := include "millrace.outsideHost" (list $ $id) }}
{{- $annotations := toJson $o.annotations | replace "{host}" $host }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  {{- if and $direct $o.annotations }}
  annotations: {{ $annotations }}
  {{- end }}
spec:
  type: {{ ternary $o.type "ClusterIP" $direct }}
  {{- if eq $o.type "LoadBalancer" }}
  externalTrafficPolicy: Local
  {{- end }}
  {{- with $o.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- if $id }}
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: {{ $name }}}
  {{- else }}
  selector: { {{- include "millrace.label" $ -}} }
  {{- end }}
  ports:
    {{- if eq $o.type "NodePort" }}
    - {name: outside, port: 9094, nodePort: {{ add $port $id }}}
    {{- else }}
    - {name: outside, port: {{ ternary $port 9094 $direct }}, targetPort: 9094}
    {{- end }}
{{- if eq $o.type "Ingress" }}
{{- $passthrough := dict "nginx.ingress.kubernetes.io/ssl-passthrough" "true"
    "haproxy.org/ssl-passthrough" "true" "route.openshift.io/termination" "passthrough" }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  annotations: {{ merge (fromJson $annotations) $passthrough | toJson }}
spec:
  {{- with $o.ingressClassName }}
  ingressClassName: {{ quote . }}
  {{- end }}
  rules:
    - host: {{ quote $host }}
      http:
        paths:
          - pathType: ImplementationSpecific
            backend: {service: {name: {{ $name }}, port: {number: 9094}}}
{{- else if eq $o.type "TLSRoute" }}
{{- $stable := $.Capabilities.APIVersions.Has "gateway.networking.k8s.io/v1/TLSRoute" }}
---
apiVersion: gateway.networking.k8s.io/{{ ternary "v1" "v1alpha2" $stable }}
kind: TLSRoute
metadata:
  name: {{ $name }}
  annotations: {{ $annotations }}
spec:
  parentRefs: {{ toJson $o.parentRefs }}
  hostnames: [{{ quote $host }}]
  rules:
    - backendRefs: [{name: {{ $name }}, port: 9094}]
{{- end }}
{{- end }}
{{- end }}
