{{/* The settings that the nodes share with the restore Job. */}}

{{- define "distributed-log.pod" -}}
serviceAccountName: {{ include "distributed-log.name" . | quote }}
# Workload identity still works: EKS mounts a token of its own, and GKE uses its metadata server.
automountServiceAccountToken: false
# Otherwise a Service named `peer` would set PEER_PORT to a URL.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  {{- if not .Values.openShift }}
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- range $field := list "nodeSelector" "tolerations" "priorityClassName" "imagePullSecrets" }}
{{- with get $.Values $field }}
{{ $field }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{- define "distributed-log.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
resources: {{- toYaml .Values.resources | nindent 2 }}
{{- end }}

{{/* The variables that come from the values: those of the archive, then the user's own. */}}
{{- define "distributed-log.env" -}}
{{- range $name, $value := include "distributed-log.archiveEnv" . | fromYaml }}
- {name: {{ $name }}, value: {{ quote $value }}}
{{- end }}
{{- range $name, $value := .Values.env }}
- name: {{ quote $name }}
  {{- if kindIs "map" $value }}
  {{- toYaml $value | nindent 2 }}
  {{- else }}
  value: {{ include "distributed-log.text" $value | quote }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "distributed-log.archiveEnv" -}}
{{- with .Values.archive }}
{{- range $name, $value := dict "ARCHIVE_URL" .url "AWS_ENDPOINT_URL_S3" .endpoint "AWS_REGION" .region }}
{{- if $value }}
{{ $name }}: {{ quote $value }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* A string, number or boolean as text. toJson keeps a large number from becoming 3.6e+06. */}}
{{- define "distributed-log.text" -}}
{{ kindIs "string" . | ternary . (toJson .) }}
{{- end }}

{{- define "distributed-log.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ .Values.storage.size }}}
{{- end }}
