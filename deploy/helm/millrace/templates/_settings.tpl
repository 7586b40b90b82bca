{{/* The settings that follow from other values, or on which the pods rely. */}}
{{- define "millrace.ownSettings" -}}
{{- $console := list . (print (include "millrace.name" .) "-console") "${env:NAMESPACE}" -}}
controller.listener.names=CONTROLLER
inter.broker.listener.name=INSIDE
ssl.truststore.location=/etc/millrace/secrets/authority.pem
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
config.providers=dir,env
config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
create.users=${dir:/etc/millrace/secrets:first-users}
{{- range $user := .Values.users }}{{ range list 256 512 -}}
,SCRAM-SHA-{{ . }}=[name={{ $user.name }},password="${dir:/etc/millrace/users:{{ $user.name }}}"]
{{- end }}{{ end }}
{{- with .Values.topics }}
create.topics=
{{- range $at, $t := . }}
{{- $parts := list $t.name (int $t.partitions | default "") (int $t.replicas | default "") }}
{{- if $at }},{{ end }}{{ append $parts ($t.cleanupPolicy | default "") | join ":" | trimAll ":" }}
{{- end }}
{{- end }}
http.listener=https://:9644
http.allowed.hosts={{ include "millrace.serviceHosts" $console }}
{{- range .Values.console.hosts }},{{ . }}{{ end }}
log.dirs=/var/lib/millrace
{{- range untilStep 1 (int .Values.storage.disks) 1 }},/var/lib/millrace-{{ add1 . }}{{ end }}
# Two pods that lost their volumes must not form a new, empty cluster.
controller.quorum.form.wait.ms=-1
{{- if include "millrace.outsideSecret" . }}
listener.name.outside.ssl.keystore.location=/etc/millrace/outside/tls.crt
listener.name.outside.ssl.key.location=/etc/millrace/outside/tls.key
{{- end }}
{{- if (.Values.schemaRegistry).enabled }}
schema.registry.listener=https://:8081
{{- end }}
{{- if .Values.mirrorSecret }}
mirror.config.dir=/etc/millrace/mirrors
{{- end }}
{{- end }}

{{- define "millrace.settings" -}}
{{- $own := include "millrace.ownSettings" . -}}
{{- $ofPod := list "node.id" "broker.id" "process.roles" "listeners" "advertised.listeners"
    "controller.quorum.voters" "ssl.keystore.location" "ssl.key.location" "log.dir" -}}
{{ $own }}
{{- range $key, $value := .Values.settings }}
{{- if or (has $key $ofPod) (contains (print "\n" $key "=") (print "\n" $own)) }}
{{- fail (printf "settings: %s is set by the chart. See its other values" $key) }}
{{- else if and (kindIs "float64" $value) (ge (float64 $value) 9e15) }}
{{- fail (printf "settings: Helm would round the number of %s. Put it in quotes" $key) }}
{{- else if kindIs "string" $value }}
{{ $key }}={{ $value | replace "\\" "\\\\" | replace "\n" "\\n" }}
{{- else if not (kindIs "invalid" $value) }}
{{ $key }}={{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{- define "millrace.outsideSettings" -}}
{{- if ne .Values.outside.type "None" -}}
OUTSIDE_DOMAIN: {{ toYaml .Values.outside.domain }}
OUTSIDE_HOST: {{ quote .Values.outside.host }}
OUTSIDE_PORT: {{ include "millrace.outsidePort" . | quote }}
{{- if eq .Values.outside.type "NodePort" }}
OUTSIDE_PORT_STEP: "1"
{{- end }}
{{- end }}
{{- end }}
