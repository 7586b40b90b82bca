{{- $name := include "millrace.name" . }}{{ $label := printf "{%s}" (include "millrace.label" .) -}}
# Clients begin here: bootstrap.servers={{ $name }}:9092.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
spec:
  selector: {{ $label }}
  ports:
    - {name: kafka, port: 9092}
---
# Gives each pod a name, also before it is ready: voters are not ready until they find each other.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ $label }}
  ports:
    - {name: kafka, port: 9092}
    - {name: quorum, port: 10092}
    - {name: http, port: 9644}
---
# Keeps a browser on the pod at which it has logged in.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-console
spec:
  sessionAffinity: ClientIP
  selector: {{ $label }}
  ports:
    - {name: https, port: 9644, appProtocol: https}
{{- if (.Values.schemaRegistry).enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-registry
spec:
  selector: {{ $label }}
  ports:
    - {name: https, port: 8081, appProtocol: https}
{{- end }}
