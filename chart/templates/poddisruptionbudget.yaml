# A single replica may be evicted too: otherwise its host could never be drained.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "distributed-log.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "distributed-log.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "distributed-log.selector" . | nindent 6 }}
