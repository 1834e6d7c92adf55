{{- $name := include "distributed-log.name" . }}
{{- $peers := list }}
{{- range $id := untilStep 1 (int (add1 .Values.replicas)) 1 }}
{{- $peers = append $peers (printf "%d@%s-%d.%s-peers.%s.svc.%s:9000" $id $name $id $name $.Release.Namespace $.Values.clusterDomain) }}
{{- end }}
# The pods deliberately carry no checksum of this list. New nodes dial the old ones, so scaling restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-peers
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "distributed-log.labels" . | nindent 4 }}
data:
  PEERS: {{ join "," $peers | quote }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "distributed-log.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # A node becomes ready only after it has reached the others.
  publishNotReadyAddresses: true
  selector: {{- include "distributed-log.selector" . | nindent 4 }}
  ports:
    - {name: peers, port: 9000, targetPort: peers, appProtocol: tcp}
