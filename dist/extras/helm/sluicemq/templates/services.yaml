apiVersion: v1
kind: Service
metadata:
  name: {{ include "sluicemq.name" . }}
  labels: { {{ include "sluicemq.labels" . }} }
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector: { {{ include "sluicemq.labels" . }} }
  ports:
    - {name: messaging, port: {{ include "sluicemq.port" . }}, targetPort: messaging}
    - {name: management, port: 15672, targetPort: management}
    {{- range $name, $listener := omit (.Values.config.listeners | default dict) "amqp" "shards" }}
    {{- $port := required (printf "config.listeners.%s needs a port" $name) $listener.port }}
    - {name: listener-{{ $port }}, port: {{ $port }}}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "sluicemq.name" . }}-nodes
  labels: { {{ include "sluicemq.labels" . }} }
spec:
  clusterIP: None
  # The pods must reach each other to become ready.
  publishNotReadyAddresses: true
  selector: { {{ include "sluicemq.labels" . }} }
