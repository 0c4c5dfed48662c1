# docs/operate/kubernetes.md explains how to install, scale, upgrade and restore.

# `cluster`, or `single` for one pod that runs both roles (for evaluation). The single pod takes its
# settings from `coordinator`. Cannot be changed after the installation.
mode: cluster

# Prefix of all resource names. Default: the release name, plus `-tagma` unless it contains that.
fullnameOverride: ""

image:
  repository: tagma
  # Default: the chart's appVersion.
  tag: ""
  # Pins the image by content, such as `sha256:…`. It takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of image pull Secrets.
  pullSecrets: []

# Number of shards, which can be raised but never reduced.
shards: 12
# The time zone of days, schedules and backups, such as Asia/Shanghai. A new cluster requires it,
# and an existing one keeps its own.
timezone: ""
# Number of workers that hold each shard.
replication: 2
# false: an upgrade keeps the previous feature level, so `helm rollback` works until you run
# `tagma cluster finalize`. true: the level rises as soon as all pods are upgraded.
autoFinalize: false
# `json` or `text`.
logFormat: json

coordinator:
  # An odd number. Three tolerate one failure, and five tolerate two.
  replicas: 3
  # Tagma sizes its caches and SQL memory from the memory limit.
  resources:
    requests: {cpu: 500m, memory: 2Gi}
    limits: {memory: 2Gi}
  # The volume for the Raft log and the identity map. Cannot be changed by an upgrade.
  persistence:
    size: 20Gi
    # Default: the cluster's default storage class.
    storageClass: ""
  # Size limit of /tmp, which holds Excel exports and the pages that connectors read. Kubernetes
  # evicts a pod that exceeds a size limit; "" sets none.
  tmpSizeLimit: 16Gi
  # Never schedules two coordinators on one node. Pods stay pending if there are too few nodes.
  requireSeparateNodes: false
  # How long a stopping pod keeps serving, so that Services stop sending connections to it first.
  shutdownDelaySeconds: 5
  terminationGracePeriodSeconds: 60
  # Further settings by flag name, such as `slow-query: 500ms`. See docs/reference/configuration.md.
  config:
    # Allows 20 open cursors, which can hold 1 GiB. The server's default depends on the cores.
    sql-at-once: 10
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []
  podAnnotations: {}
  podLabels: {}
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []
  affinity: {}
  # Default: spread over nodes and zones where possible.
  topologySpreadConstraints: []

# Workers keep only temporary files on disk, so they have no persistent volume.
worker:
  replicas: 3
  # Raise `ephemeral-storage` with the data, up to the sum of the three volumes below.
  resources:
    requests: {cpu: "1", memory: 4Gi, ephemeral-storage: 4Gi}
    limits: {memory: 4Gi}
  # Size limit of the data directory. It must exceed the setting `sql-spill` (default 16GiB).
  scratchSizeLimit: 20Gi
  # Local copies of tags and rows, if the store is a bucket. See docs/reference/buckets.md.
  diskCache:
    # Tagma enforces this limit; 0GiB disables the cache. It also applies in single mode.
    size: 16GiB
    # The volume's source, such as `ephemeral` with a class of local SSDs. Default: an emptyDir.
    volume: {}
  tmpSizeLimit: 1Gi
  # Must cover the hand-over of shards (30 s) and of running requests (15 s).
  terminationGracePeriodSeconds: 60
  config: {}
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []
  podAnnotations: {}
  podLabels: {}
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: []

# The object store that all pods share: a bucket or a ReadWriteMany volume. With neither `url` nor
# `existingClaim`, the chart creates a claim; in single mode, it uses the pod's own volume.
store:
  # s3://BUCKET/PREFIX, oss://…, cos://…, obs://…, gs://… or az://CONTAINER/PREFIX
  url: ""
  existingClaim: ""
  size: 100Gi
  storageClass: ""

# Settings for every bucket in `store`, `backup` and `restore`. See docs/reference/buckets.md.
s3:
  region: ""
  endpoint: ""
  pathStyle: false
  allowHttp: false
  # Server-side encryption: `aes256`, `kms` or `kms:KEY`. Default: the bucket's own setting.
  encryption: ""
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. For a workload identity, annotate the
  # service account instead. For gs:// and az://, it holds the GOOGLE_… or AZURE_… variables.
  existingSecret: ""

# The key that hashes identifiers. No recovery or restore works without it, so keep a copy outside
# the Kubernetes cluster.
identityKey:
  # A Secret with 32 random bytes under `identity.key`. Default: generated.
  existingSecret: ""

auth:
  enabled: true
  # A Secret with `password` (for the first user, admin) and `token` (at least 32 characters, for
  # the chart's jobs). Default: generated.
  existingSecret: ""
  # Addresses or networks of the proxies whose X-Forwarded-For header names the client, for login
  # throttling and the audit log; [] trusts none. Default: all private IPv4 networks if an Ingress is
  # enabled and the Service is a ClusterIP, and otherwise none.
  trustedProxies: null

# TLS on the client port.
tls:
  enabled: true
  # A Secret with tls.crt, tls.key and ca.crt. Default: generated.
  existingSecret: ""
  # Further DNS names for the generated certificate.
  extraHosts: []

# Mutual TLS between nodes. `enabled` cannot be changed after the installation.
internalTls:
  enabled: true
  # A Secret with tls.crt, tls.key and ca.crt, from a CA that signs nothing else. Default: generated.
  existingSecret: ""

dns:
  clusterDomain: cluster.local
  # How long the cluster's DNS caches a record. A new pod stays unready for this long, so that the
  # other pods can resolve its new address before a rolling upgrade stops the next one. An added
  # worker gets its first shards after this time.
  cacheSeconds: 30

service:
  type: ClusterIP
  port: 7700
  annotations: {}

# The Ingress controller must speak gRPC to the Service, over TLS unless tls.enabled is false.
ingress:
  enabled: false
  className: ""
  host: ""
  # A Secret with the certificate that the Ingress presents. Default: the controller's certificate.
  tlsSecret: ""
  annotations: {}

# The web console and the HTTP API, with the same TLS and authentication as the client port.
console:
  enabled: true
  # Its port on the Service.
  port: 7780
  # Further host names that requests may use when auth.enabled is false.
  extraHosts: []
  # Needs another host than `ingress`, which carries gRPC.
  ingress:
    enabled: false
    className: ""
    host: ""
    # A Secret with the certificate that the Ingress presents. Default: the controller's certificate.
    tlsSecret: ""
    annotations: {}
  # Exposes only what recipients, channel services and event SDKs call: tracked and unsubscribe
  # links, callbacks and event endpoints. Links then use this host. Needs auth.enabled.
  publicIngress:
    enabled: false
    className: ""
    host: ""
    tlsSecret: ""
    annotations: {}
  # Also exposes /mcp there, for hosted AI assistants.
  publicMcp: false

# The read-only PostgreSQL protocol for BI tools, with the same TLS and authentication as the client
# port. See docs/reference/postgres.md.
postgres:
  enabled: false
  # Its port on the Service.
  port: 5432

# What the channels and connectors that admins define may use. See docs/reference/channels.md.
channels:
  # Hosts for webhooks, SMTP, Kafka, databases and overridden endpoints: HOST, HOST:PORT or *.DOMAIN.
  hosts: []
  # A Secret with the channels' credentials. A channel refers to its key KEY as
  # `file:/etc/tagma/channels/KEY`.
  existingSecret: ""
  # Bucket URLs and mounted directories under which exports and `files` channels may write.
  fileRoots: []

networkPolicy:
  enabled: true
  # NetworkPolicy peers that may reach the ports for clients, and the metrics port. Default: all.
  clientsFrom: []
  metricsFrom: []

podDisruptionBudget:
  enabled: true

monitoring:
  # The first two need the Prometheus Operator, and the third Grafana's dashboard sidecar. The rules
  # and the dashboard cover all Tagma clusters, so enable them in one release only.
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
  prometheusRule:
    enabled: false
    labels: {}
  dashboard:
    enabled: false
    labels:
      grafana_dashboard: "1"

backup:
  enabled: false
  schedule: "0 2 * * *"
  # The backup location: a bucket URL, or a claim. Each cluster needs its own.
  url: ""
  existingClaim: ""
  # Deletes older backups after each new one, such as `30d`. Default: keeps all, and with them the
  # people who were erased since.
  maxAge: ""
  # Records each erasure, opt-out and revocation in `url` immediately, so that a restore has them.
  mirrorErasures: true

# Restores a backup when the release is installed; upgrades ignore it. Needs an empty `store.url` or
# `store.existingClaim`, and the original cluster's key in `identityKey.existingSecret`.
restore:
  # The backup location: a bucket URL, or a claim.
  url: ""
  existingClaim: ""
  # Log index of the backup. Default: the latest.
  at: null
  # Where erasures after the latest backup are recorded, unless `backup.mirrorErasures` applied: the
  # original cluster's store, as a bucket URL or a claim.
  erasuresUrl: ""
  erasuresClaim: ""
  # Restores as a copy, which reaches nothing outside until `tagma cluster promote`.
  hold: false

# Recovers a lost cluster from its own `store.url` or `store.existingClaim` when the release is
# installed; upgrades ignore it. Needs its key in `identityKey.existingSecret`.
recover:
  # The name of the lost cluster, which is fenced: at first FULLNAME.NAMESPACE.
  cluster: ""
  # A claim with a surviving coordinator's data, which can have the last seconds too.
  diskClaim: ""
  # Fences the cluster even if it still runs, which loses its last writes.
  force: false
  # Recovers as a copy, also from a cloned claim, whose path is that of the original.
  hold: false

# The pods of hooks, backups and `helm test`.
jobs:
  # The hook that resizes the running cluster before an upgrade. Scaling does not work without it.
  preUpgradeScale: true
  # Time limit for scaling the cluster.
  timeoutSeconds: 600
  # A backup or restore holds up to four objects of 256 MiB in memory.
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 2Gi}
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []

serviceAccount:
  create: true
  name: ""
  annotations: {}

# These defaults meet the `restricted` Pod Security Standard.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
