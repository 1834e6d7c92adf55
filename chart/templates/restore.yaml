{{- /*
Restores the archive onto the first pod's volume, before `helm install` (docs/kubernetes.md).

A restore starts a new cluster, so it must never happen by itself. No Kubernetes has an API named `restore`, so these manifests
appear only with `helm template --api-versions restore`, and no value can make them part of a release.
*/}}
{{- if .Capabilities.APIVersions.Has "restore" }}
{{- $url := required "archive.url is not set. Pass the same values as you will to helm install." .Values.archive.url }}
{{- $adoption := dict "meta.helm.sh/release-name" .Release.Name "meta.helm.sh/release-namespace" .Release.Namespace }}
# Workload identity depends on this account's name. The annotations let `helm install` take it over.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "distributed-log.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "distributed-log.labels" . | nindent 4 }}
  annotations: {{- merge $adoption .Values.serviceAccount.annotations | toYaml | nindent 4 }}
---
# The StatefulSet finds this claim by its name.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ include "distributed-log.name" . }}-1
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "distributed-log.selector" . | nindent 4 }}
spec: {{- include "distributed-log.claim" . | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "distributed-log.name" . }}-restore
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "distributed-log.labels" . | nindent 4 }}
spec:
  # The command retries failed downloads itself. Any other failure needs an operator.
  backoffLimit: 0
  # The pod lacks the release's labels, so that the Services and the disruption budget do not take it for a node.
  template:
    spec:
      {{- include "distributed-log.pod" . | nindent 6 }}
      restartPolicy: Never
      # The volume is created where this pod runs, so it must be a place where a node can run too.
      affinity: {{- toYaml .Values.affinity | nindent 8 }}
      containers:
        - name: restore
          {{- include "distributed-log.container" . | nindent 10 }}
          command: [distributed-log, archive, restore]
          args:
            - {{ list (trimSuffix "/" $url) .Values.restore.timeline | compact | join "/" | quote }}
            - /data
            {{- with include "distributed-log.text" .Values.restore.before }}
            - {{ printf "--before=%s" . | quote }}
            {{- end }}
          {{- with .Values.archive.existingSecret }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          env:
            - {name: NODE_ID, value: '1'}
            {{- include "distributed-log.env" . | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-{{ include "distributed-log.name" . }}-1}
{{- end }}
