# The number of nodes: 1, 3, 5 or 7. Before you lower it, remove the departing voters (docs/kubernetes.md).
replicas: 3

# The name of the Service, the pods and their volumes. The default is the release's name. A new name starts an empty log.
fullnameOverride: ''

image:
  # Required. No image is published: build and push your own with `npm run image`.
  repository: ''
  # The default is the chart's appVersion.
  tag: ''
  pullPolicy: IfNotPresent
# For example: [{name: my-registry}]
imagePullSecrets: []

# Required. The name of a Secret with the keys `cluster-secret` and `api-token`.
existingSecret: ''
# The name of a Secret whose key `tokens` holds additional tokens (docs/security.md).
tokensSecret: ''
# The name of a Secret with `tls.crt` and `tls.key`. It turns on HTTPS for clients. Peer traffic is encrypted without it.
tlsSecret: ''

# Kubernetes refuses to change these after the installation. To get more space, resize the claims.
storage:
  size: 10Gi
  # The default is the cluster's default storage class.
  className: ''

archive:
  # s3://BUCKET/PREFIX or gs://BUCKET/PREFIX turns on the archive (docs/archive.md).
  url: ''
  # The name of a Secret whose keys become variables: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Restart the pods after a change.
  # For workload identity, which gs:// needs, leave it empty and see serviceAccount.
  existingSecret: ''
  # For s3:// only: the bucket's region, and the server's URL if it is not Amazon's.
  region: ''
  endpoint: ''

# Only a restore reads these (docs/kubernetes.md). They have no effect on a release.
restore:
  # The timeline to restore. If the archive has several and this is empty, the Job lists them and fails.
  timeline: ''
  # Stop before this message id, or at this time, such as 2026-03-01T12:00:00Z. By default, everything is restored.
  before: ''

# A busy node uses about 250 MiB, or 500 with an archive or a busy job queue, and up to 256 MiB more for idempotency keys.
# Do not set a CPU limit: to the other nodes, a throttled leader looks dead.
resources:
  requests:
    cpu: 250m
    memory: 512Mi

# With true, a pod without a leader stays in the Service: reads go on without a majority, but a cut-off pod keeps its clients.
readyWithoutLeader: false
# With true, the pods set no user or group id, so that OpenShift can assign them.
openShift: false

# With false, pods may share a host, so the loss of one host can stop the log.
onePodPerHost: true
# The default spreads the pods over zones where it can.
topologySpreadConstraints: []
affinity: {}
nodeSelector: {}
tolerations: []
priorityClassName: ''
podAnnotations: {}

# The account has the same name as the Service.
serviceAccount:
  # For workload identity: `eks.amazonaws.com/role-arn` on EKS, or `iam.gke.io/gcp-service-account` on GKE.
  annotations: {}

# More variables for the nodes (docs/configuration.md), such as COMPACTION, as `NAME: value` or `NAME: {valueFrom: ...}`.
env:
  # With `writes`, anyone who can reach the Service can read the log. Then also set ALLOWED_HOSTS (docs/security.md).
  API_TOKEN_FOR: all

clusterDomain: cluster.local

# Needs the Prometheus Operator.
podMonitor:
  enabled: false
  # The labels by which your Prometheus selects its monitors.
  labels: {}
  interval: 15s
  # The key in existingSecret of the token that Prometheus sends. It needs only the right `metrics`.
  tokenKey: api-token
  # The key in tlsSecret of the authority's certificate. Set it to '' for a public authority.
  caKey: ca.crt
  # A name in the certificate. The default is SERVICE.NAMESPACE.svc.
  serverName: ''
