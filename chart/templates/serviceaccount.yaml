apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "distributed-log.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "distributed-log.labels" . | nindent 4 }}
  annotations: {{- toYaml .Values.serviceAccount.annotations | nindent 4 }}
