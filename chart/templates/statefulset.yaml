{{- include "distributed-log.check" . }}
{{- $selector := dict "matchLabels" (include "distributed-log.selector" . | fromYaml) }}
{{- $affinity := deepCopy .Values.affinity }}
{{- if .Values.onePodPerHost }}
{{- $key := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $terms := append (dig "podAntiAffinity" $key list $affinity) (dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector) }}
{{- $affinity = mergeOverwrite $affinity (dict "podAntiAffinity" (dict $key $terms)) }}
{{- end }}
{{- $zones := dict "topologyKey" "topology.kubernetes.io/zone" "maxSkew" 1 "whenUnsatisfiable" "ScheduleAnyway" "labelSelector" $selector }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "distributed-log.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "distributed-log.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "distributed-log.name" . }}-peers
  replicas: {{ .Values.replicas }}
  # A pod's ordinal is its node id, and ids start at 1.
  ordinals: {start: 1}
  # No node is ready until all founders have met, so OrderedReady would wait for ever.
  podManagementPolicy: Parallel
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector: {{- toYaml $selector | nindent 4 }}
  template:
    metadata:
      labels: {{- include "distributed-log.labels" . | nindent 8 }}
      annotations: {{- toYaml .Values.podAnnotations | nindent 8 }}
    spec:
      {{- include "distributed-log.pod" . | nindent 6 }}
      # This covers the five seconds of preStop, and the ten that a node may take to stop.
      terminationGracePeriodSeconds: 30
      affinity: {{- toYaml $affinity | nindent 8 }}
      topologySpreadConstraints: {{- .Values.topologySpreadConstraints | default (list $zones) | toYaml | nindent 8 }}
      containers:
        - name: node
          {{- include "distributed-log.container" . | nindent 10 }}
          ports:
            - {name: clients, containerPort: 8080}
            - {name: peers, containerPort: 9000}
          envFrom:
            {{- with .Values.archive.existingSecret }}
            - secretRef: {name: {{ quote . }}}
            {{- end }}
            - configMapRef: {name: {{ include "distributed-log.name" . }}-peers}
          env:
            - name: NODE_ID
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            - {name: AUTO_VOTE, value: '1'}
            - {name: CLUSTER_SECRET_FILE, value: /secrets/cluster/cluster-secret}
            - {name: API_TOKEN_FILE, value: /secrets/cluster/api-token}
            {{- if .Values.tokensSecret }}
            - {name: TOKENS_FILE, value: /secrets/tokens/tokens}
            {{- end }}
            {{- if .Values.tlsSecret }}
            - {name: TLS_CERT, value: /secrets/tls/tls.crt}
            - {name: TLS_KEY, value: /secrets/tls/tls.key}
            {{- end }}
            {{- include "distributed-log.env" . | nindent 12 }}
          # There is no liveness or startup probe. A node exits when its disk fails, and a restart does not help one that is catching up.
          readinessProbe:
            httpGet:
              path: /health/ready{{ if not .Values.readyWithoutLeader }}?leader=required{{ end }}
              port: clients
              scheme: {{ if .Values.tlsSecret }}HTTPS{{ else }}HTTP{{ end }}
            # A pod turns unready after three failures in a row, which an election is too short to cause.
            periodSeconds: 2
            timeoutSeconds: 5
          # The node keeps serving until the Service has stopped sending it new connections.
          lifecycle:
            preStop:
              sleep: {seconds: 5}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: logs, mountPath: /logs}
            - {name: cluster, mountPath: /secrets/cluster, readOnly: true}
            {{- if .Values.tokensSecret }}
            - {name: tokens, mountPath: /secrets/tokens, readOnly: true}
            {{- end }}
            {{- if .Values.tlsSecret }}
            - {name: tls, mountPath: /secrets/tls, readOnly: true}
            {{- end }}
      volumes:
        - {name: logs, emptyDir: {}}
        - name: cluster
          secret: {secretName: {{ .Values.existingSecret | quote }}}
        {{- with .Values.tokensSecret }}
        - name: tokens
          secret: {secretName: {{ quote . }}}
        {{- end }}
        {{- with .Values.tlsSecret }}
        - name: tls
          secret: {secretName: {{ quote . }}}
        {{- end }}
  volumeClaimTemplates:
    # The API server adds these two fields, so without them Argo CD reports a difference.
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec: {{- include "distributed-log.claim" . | nindent 8 }}
