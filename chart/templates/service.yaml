apiVersion: v1
kind: Service
metadata:
  name: {{ include "distributed-log.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "distributed-log.labels" . | nindent 4 }}
spec:
  selector: {{- include "distributed-log.selector" . | nindent 4 }}
  ports:
    - {name: {{ if .Values.tlsSecret }}https{{ else }}http{{ end }}, port: 8080, targetPort: clients}
