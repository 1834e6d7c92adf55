{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "distributed-log.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- merge (include "distributed-log.labels" . | fromYaml) .Values.podMonitor.labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "distributed-log.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: clients
      path: /metrics
      interval: {{ .Values.podMonitor.interval }}
      authorization:
        credentials: {name: {{ .Values.existingSecret | quote }}, key: {{ .Values.podMonitor.tokenKey | quote }}}
      {{- if .Values.tlsSecret }}
      scheme: https
      tlsConfig:
        # Prometheus dials the pod's IP address, which is not in the certificate.
        serverName: {{ .Values.podMonitor.serverName | default (printf "%s.%s.svc" (include "distributed-log.name" .) .Release.Namespace) | quote }}
        {{- with .Values.podMonitor.caKey }}
        ca:
          secret: {name: {{ $.Values.tlsSecret | quote }}, key: {{ quote . }}}
        {{- end }}
      {{- end }}
      # The alerts and the Grafana dashboard use these labels. A pod keeps its name when its address changes.
      relabelings:
        - {action: replace, targetLabel: job, replacement: distributed-log}
        - {action: replace, targetLabel: cluster, replacement: {{ printf "%s/%s" .Release.Namespace (include "distributed-log.name" .) | quote }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
