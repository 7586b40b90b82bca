{{/* What the pods of the nodes, of the Job and of the test share. */}}

{{- define "millrace.podSpec" -}}
enableServiceLinks: false # A Service named kafka would set KAFKA_PORT.
{{- $context := .Values.podSecurityContext }}
{{- if .Capabilities.APIVersions.Has "security.openshift.io/v1" }}
{{- $context = omit $context "runAsUser" "runAsGroup" "fsGroup" }}
{{- end }}
securityContext: {{- toYaml $context | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* It ends in the list of variables, so that more can follow. */}}
{{- define "millrace.container" -}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion | toJson | trimAll "\"" -}}
image: {{ .Values.image.repository }}:{{ $tag }}
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
env:
  - name: POD
    valueFrom: {fieldRef: {fieldPath: metadata.name}}
  - name: NAMESPACE
    valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
{{- end }}

{{/* The volume with all nodes' keys. It takes (list $ OPTIONAL). It must not depend on `replicas`,
     or adding a pod would restart the others. */}}
{{- define "millrace.keys" -}}
{{- $ := first . }}{{ $secret := include "millrace.secret" $ -}}
- name: secrets
{{- if $.Values.tls.certManager.issuerRef }}
  projected:
    defaultMode: 288 # 0440
    sources:
      - secret:
          name: {{ $secret }}
          optional: {{ last . }}
          items: [{key: first-users, path: first-users}]
      - secret:
          name: {{ $secret }}
          optional: true # Without it, nobody gets the metrics.
          items: [{key: metrics.password, path: metrics.password}]
      {{- range until (int $.Values.tls.certManager.maxReplicas) }}
      - secret:
          name: {{ include "millrace.name" $ }}-{{ . }}-tls
          optional: true
          items:
            - {key: tls.crt, path: node-{{ add1 . }}.pem}
            - {key: tls.key, path: node-{{ add1 . }}.key}
            {{- if eq . 0 }}
            - {key: ca.crt, path: authority.pem}
            {{- end }}
      {{- end }}
{{- else }}
  secret: {secretName: {{ $secret }}, optional: {{ last . }}, defaultMode: 288} # 0440
{{- end }}
{{- end }}

{{/* Entries of a ConfigMap. It takes (list $ SCRIPT ...). */}}
{{- define "millrace.scripts" -}}
{{- $ := first . }}{{ $manager := $.Values.tls.certManager -}}
values: |
  NAME={{ include "millrace.name" $ }}
  GRACE_S={{ int $.Values.terminationGracePeriodSeconds }}
  # So many nodes are known by the hosts in their certificates. With 0, the subject counts.
  LISTED_NODES={{ if $manager.issuerRef }}{{ int $manager.maxReplicas }}{{ else }}0{{ end }}
{{- range prepend (rest .) "common" }}
{{ . }}: |
  {{- range $.Files.Get (print "scripts/" .) | trim | splitList "\n" }}
  {{- if not (regexMatch "^#(!| shellcheck)" .) }}
{{ if . }}  {{ . }}{{ end }}
  {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* A pod that runs scripts of the ConfigMap NAME-ROLE. It takes (list $ ROLE SCRIPTS). */}}
{{- define "millrace.scriptPod" -}}
{{- $ := first . -}}
restartPolicy: Never
{{ include "millrace.podSpec" $ }}
{{- with $.Values.nodeAffinity }}
affinity: {nodeAffinity: {{ toJson . }}}
{{- end }}
containers:
  - name: {{ index . 1 }}
    command: [sh, -ec, "{{ range last . }}sh /mnt/scripts/{{ . }}; {{ end }}"]
    {{- include "millrace.container" $ | nindent 4 }}
      - {name: REPLICAS, value: "{{ int $.Values.replicas }}"}
    resources: {{ toJson $.Values.scriptResources }}
    volumeMounts:
      - {name: scripts, mountPath: /mnt/scripts, readOnly: true}
      - {name: secrets, mountPath: /etc/millrace/secrets, readOnly: true}
volumes:
  - name: scripts
    configMap: {name: {{ include "millrace.name" $ }}-{{ index . 1 }}}
  {{- include "millrace.keys" (list $ true) | nindent 2 }}
{{- end }}
