{{/* The volumes are found by this name, so its default must never change. */}}
{{- define "distributed-log.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* Selectors cannot change after the installation, so they contain no version. */}}
{{- define "distributed-log.selector" -}}
app.kubernetes.io/name: distributed-log
app.kubernetes.io/instance: {{ include "distributed-log.name" . | quote }}
{{- end }}

{{- define "distributed-log.labels" -}}
{{ include "distributed-log.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* Refuses what Kubernetes or the node would refuse later, and less clearly. */}}
{{- define "distributed-log.check" -}}
{{- /* A Service's name is a DNS label, and a pod's revision label adds 11 characters to the name, within a limit of 63. */}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" (include "distributed-log.name" .)) }}
{{- fail "The release name, or fullnameOverride, also names the Service and the pods. It must start with a letter, and have no dots and at most 52 characters." }}
{{- end }}
{{- if eq (toString .Values.enabled) "false" }}
{{- fail "enabled=false has no effect unless a parent chart names it as the condition of this dependency. Add that condition, or remove the value." }}
{{- end }}
{{- if not .Values.image.repository }}
{{- fail "image.repository is not set. No image is published, so push your own with `npm run image -- push --registry NAME`, and set image.repository=NAME." }}
{{- end }}
{{- if not .Values.existingSecret }}
{{- fail "existingSecret is not set. Create a Secret with the keys cluster-secret and api-token, and set existingSecret to its name (docs/kubernetes.md)." }}
{{- end }}
{{- if eq (toString (get (.Values.env | default dict) "API_TOKEN_FOR")) "nothing" }}
{{- fail "env.API_TOKEN_FOR=nothing is for nodes without a token, and the chart always gives them one. Remove it, or set it to writes to open only reads." }}
{{- end }}
{{- with .Values.archive }}
{{- if and (not .url) (or .existingSecret .endpoint .region) }}
{{- fail "archive.url is not set, so the other archive values would have no effect. Set it to s3://BUCKET/PREFIX or gs://BUCKET/PREFIX." }}
{{- end }}
{{- if and .endpoint (hasPrefix "gs://" .url) }}
{{- fail "archive.endpoint is only for s3://, so the archive would still go to Google. Remove it, or use an s3:// URL." }}
{{- end }}
{{- end }}
{{- range $name, $_ := include "distributed-log.archiveEnv" . | fromYaml }}
{{- if hasKey $.Values.env $name }}
{{- fail (printf "env.%s conflicts with the values under archive. Remove it." $name) }}
{{- end }}
{{- end }}
{{- range list "NODE_ID" "PEERS" "PORT" "PEER_PORT" "DATA_DIR" "LOG_DIR" "AUTO_VOTE" "CLUSTER_SECRET" "CLUSTER_SECRET_FILE" "API_TOKEN" "API_TOKEN_FILE" "TOKENS_FILE" "TLS_CERT" "TLS_KEY" }}
{{- if hasKey $.Values.env . }}
{{- fail (printf "env.%s conflicts with a setting that the chart makes itself. Remove it; secrets go in existingSecret, tokensSecret and tlsSecret." .) }}
{{- end }}
{{- end }}
{{- end }}
