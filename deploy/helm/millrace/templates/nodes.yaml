{{- $name := include "millrace.name" . }}{{ $label := printf "{%s}" (include "millrace.label" .) }}
{{- $settings := print (include "millrace.settings" .) (include "millrace.outsideSettings" .) }}
{{- $folders := dict "outside" (include "millrace.outsideSecret" .) "mirrors" .Values.mirrorSecret }}
{{- $keys := ternary "own-key" "secrets" .Values.tls.ownKeyOnly }}
{{- $disks := list "" }}
{{- range untilStep 1 (int .Values.storage.disks) 1 }}
{{- $disks = append $disks (printf "-%d" (add1 .)) }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
spec:
  replicas: {{ int .Values.replicas }} # Without Helm, drain a broker before you lower this.
  serviceName: {{ $name }}-nodes
  podManagementPolicy: Parallel # The first voter is not ready before the others run.
  selector:
    matchLabels: {{ $label }}
  template:
    metadata:
      labels:
        {{- include "millrace.label" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        kubectl.kubernetes.io/default-container: millrace
        checksum/settings: {{ sha256sum $settings | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      serviceAccountName: {{ include "millrace.account" . }}
      automountServiceAccountToken: true
      {{- include "millrace.podSpec" . | nindent 6 }}
      {{- if or .Values.separateMachines .Values.nodeAffinity }}
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity: {{ toJson . }}
        {{- end }}
        {{- if .Values.separateMachines }}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ $label }}
        {{- end }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{ $label }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ $label }}
      {{- if .Values.zoneFromNode }}
      initContainers:
        - name: zone
          command: [sh, /mnt/shared/config/zone]
          {{- include "millrace.container" . | nindent 10 }}
            - name: MACHINE
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
          resources: {{ toJson .Values.scriptResources }}
          volumeMounts:
            - {name: config, mountPath: /mnt/shared/config, readOnly: true}
            - {name: zone, mountPath: /mnt/zone}
      {{- end }}
      containers:
        {{- if .Values.tls.ownKeyOnly }}
        - name: keys
          command: [sh, /mnt/shared/config/keys]
          {{- include "millrace.container" . | nindent 10 }}
          resources: {{ toJson .Values.scriptResources }}
          volumeMounts:
            - {name: config, mountPath: /mnt/shared/config, readOnly: true}
            - {name: secrets, mountPath: /mnt/keys, readOnly: true}
            - {name: own-key, mountPath: /etc/millrace/secrets}
        {{- end }}
        - name: millrace
          command: [sh, /mnt/shared/config/start]
          {{- include "millrace.container" . | nindent 10 }}
            - name: ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          envFrom:
            - configMapRef: {name: {{ $name }}-outside, optional: true}
            {{- with .Values.extraEnvFrom }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: outside, containerPort: 9094}
            - {name: quorum, containerPort: 10092}
            - {name: http, containerPort: 9644}
            {{- if (.Values.schemaRegistry).enabled }}
            - {name: registry, containerPort: 8081}
            {{- end }}
          lifecycle: # A rollout ignores the disruption budget, and pods with lower numbers.
            preStop:
              exec: {command: [sh, /mnt/shared/config/stop]}
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 300
            terminationGracePeriodSeconds: 90
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 90
          # Ready means that its replicas are in sync again. A rolling update waits for that.
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            {{- range $disks }}
            - {name: data{{ . }}, mountPath: /var/lib/millrace{{ . }}}
            {{- end }}
            - {name: config, mountPath: /mnt/shared/config, readOnly: true}
            - {name: {{ $keys }}, mountPath: /etc/millrace/secrets, readOnly: true}
            {{- if not (toJson .Values.extraVolumeMounts | regexMatch "\"mountPath\":\"/tmp/?\"") }}
            - {name: millrace-tmp, mountPath: /tmp}
            {{- end }}
            {{- if .Values.zoneFromNode }}
            - {name: zone, mountPath: /mnt/zone, readOnly: true}
            {{- end }}
            {{- if .Values.users }}
            - {name: users, mountPath: /etc/millrace/users, readOnly: true}
            {{- end }}
            {{- range $folder, $secret := $folders }}{{ if $secret }}
            - {name: {{ $folder }}, mountPath: /etc/millrace/{{ $folder }}, readOnly: true}
            {{- end }}{{ end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: millrace-tmp # for millrace backup, topic restore and tier verify
          emptyDir: {}
        - name: config
          configMap: {name: {{ $name }}}
        {{- include "millrace.keys" (list . false) | nindent 8 }}
        {{- if .Values.tls.ownKeyOnly }}
        - name: own-key
          emptyDir: {medium: Memory}
        {{- end }}
        {{- if .Values.zoneFromNode }}
        - name: zone
          emptyDir: {medium: Memory}
        {{- end }}
        {{- with .Values.users }}
        - name: users
          projected:
            defaultMode: 288 # 0440
            sources:
              {{- range . }}
              - secret:
                  name: {{ quote .secretName }}
                  items:
                    - {key: {{ .secretKey | default "password" | quote }}, path: {{ quote .name }}}
              {{- end }}
        {{- end }}
        {{- range $folder, $secret := $folders }}{{ if $secret }}
        - name: {{ $folder }}
          secret: {secretName: {{ quote $secret }}, defaultMode: 288} # 0440
        {{- end }}{{ end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates: # The claims outlive their pods, and an uninstall.
    {{- range $disks }}
    - metadata:
        name: data{{ . }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $.Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ $.Values.storage.size }}}
    {{- end }}
