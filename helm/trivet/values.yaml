# helm-docs generates the README's table from these comments.
# values.schema.json rejects any key that is not listed here.

# -- For parent charts that use `condition: trivet.enabled`. It has no effect in this chart
enabled: true

global:
  # -- Registry for all images; overrides image.registry
  imageRegistry: ""
  # -- Image pull Secrets: `[{name: regcred}]`
  imagePullSecrets: []

# -- Overrides the chart name
nameOverride: ""
# -- Overrides the name of all objects
fullnameOverride: ""
# -- Cluster DNS domain
clusterDomain: cluster.local
# -- Labels for all objects; they override the chart's own
commonLabels: {}
# -- Annotations for all objects
commonAnnotations: {}
# -- Omit the user and group IDs from podSecurityContext, for OpenShift
openshift: false
# -- Extra manifests, as objects or text; templated
extraObjects: []

image:
  # -- Registry; may be empty
  registry: docker.io
  # -- Repository
  repository: trivetdb/trivet
  # -- Tag; defaults to the chart's appVersion
  tag: ""
  # -- Digest (sha256:...); takes precedence over the tag
  digest: ""
  # -- Always, IfNotPresent or Never
  pullPolicy: IfNotPresent
  # -- Image pull Secrets: `[{name: regcred}]`
  pullSecrets: []

# -- Number of nodes: 1, 3, 5, 7 or 9. Three tolerate one failure, five tolerate two
replicas: 3

server:
  # -- How a follower handles writes: `forward` lets any client use any pod; `redirect` answers MOVED; `auto` answers MOVED only to Cluster clients
  onFollower: forward
  # -- Read consistency: `linearizable` sees every acknowledged write, `local` those of the same pod. Defaults to `linearizable`
  reads: ""
  # -- Maximum client connections per node; defaults to 10000
  maxClients: ""
  # -- Data size, in memory and on disk together, at which writes that add data fail, such as 4gb. If empty or 0, the volume is the limit
  maxMemory: ""
  # -- Limits on waiting jobs, by queue or pattern: `{mail: {jobs: 1000}, "bull:*": {jobs: 5000, bytes: 64mb}}`. See docs/queues.md
  queueLimits: {}
  # -- Users that workers log in as. A full cluster or queue never refuses them, and treats all others as producers. See docs/limits.md
  workerUsers: []
  # -- How long a follower waits for a silent leader before starting an election; defaults to 300ms. See docs/operating.md, Slow machines
  heartbeatTimeout: ""
  # -- How long a candidate waits for votes; defaults to heartbeatTimeout
  electionTimeout: ""
  # -- Holds the cluster at this level, so that an upgrade can be rolled back. See docs/upgrading.md
  maxLevel: ""
  # -- The Redis version that HELLO and INFO report, such as 7.2.4, for clients that need another number. If empty, 8.8.0
  redisVersion: ""
  # -- Keys to report in trivet_queue_length: `[celery, "rq:queue:default", "2/mail"]`, where `2/` selects a database
  queueMetrics: []
  # -- Report every queue that trivet discovers in /metrics, to scrapers that log in. If false, only the keys in queueMetrics are named
  queueDiscoveryMetrics: true
  # -- debug, info, warn or error
  logLevel: info
  # -- json or text
  logFormat: json
  # -- Extra flags for `trivet serve`
  extraArgs: []

# -- Any CONFIG setting of docs/config.md: `{timeout: 300, db-maxmemory: "2=8mb 3=1gb"}`. A change replaces the pods
settings: {}

auth:
  # -- Require a password
  enabled: true
  # -- The password; generated once if empty. Changing it needs no restart
  password: ""
  # -- Keep accepting the previous password until this is set back to false
  keepOldPassword: false
  # -- Your own Secret with the password. Each line of its optional `accepted-passwords` key is accepted too
  existingSecret: ""
  # -- Key of the password in that Secret
  passwordKey: password
  # -- Secret with a `users.acl` key of lines such as `user joe on >secret ~jobs:* +@all`; reloaded on change
  usersSecret: ""
  # -- Instead of usersSecret, the rules of each user, with the SHA-256 of its password: `{joe: "on #HASH db=1 ~* +@all -@admin"}`
  users: {}

peerSecret:
  # -- Your own Secret with a `peer-secret` key from `trivet secret`; generated once if empty. Nodes use the first line and accept all
  existingSecret: ""
  # -- `required`, or `mixed` while upgrading from a release without a peer secret
  auth: required

gossip:
  # -- Encrypt gossip with a separate key, not one derived from the peer secret
  encrypted: true
  # -- Your own Secret with a `gossip-key` key of 16, 24 or 32 bytes in base64; generated once if empty. Nodes use the first line and accept all
  existingSecret: ""

tls:
  # -- Require TLS on the ports for clients
  enabled: false
  # -- The Redis port with TLS: 6379 or 6380
  port: 6379
  # -- Keep port 6379 open without TLS, while clients switch to port 6380. See docs/kubernetes.md, Turn on TLS without an outage
  keepPlain: false
  # -- Secret with tls.crt, tls.key and ca.crt; reloaded on change
  existingSecret: ""
  # -- Require client certificates: `no`, `optional` or `yes`
  authClients: "no"
  certManager:
    # -- Issue the certificate with cert-manager
    enabled: false
    # -- Issuer name, kind and group
    issuerRef:
      name: ""
      kind: Issuer
      group: cert-manager.io
    # -- Certificate lifetime
    duration: 2160h
    # -- How long before expiry to renew
    renewBefore: 720h
    # -- Extra DNS names, such as those in external.announce
    dnsNames: []

sentinel:
  # -- Open port 26379, which answers only Sentinel's questions, for clients that need a real Sentinel
  enabled: false
  # -- Require a login there. Without one, it tells anyone the nodes' addresses, but no data
  auth: false
  # -- Whether it has TLS: true or false. If empty, it does when tls.enabled is set without tls.keepPlain
  tls: ""

classic:
  # -- Open port 31337, for the classic protocol
  enabled: true

peerTLS:
  # -- Mutual TLS between nodes. Enable it at install time: nodes with and without it cannot communicate
  enabled: false
  # -- Secret with tls.crt, tls.key and ca.crt; reloaded on change. The certificate must cover `*.FULLNAME-peers.NAMESPACE.svc.cluster.local`, for server and client use
  existingSecret: ""
  certManager:
    # -- Issue the certificate with cert-manager. Use a dedicated CA, because peers trust every certificate that it signs
    enabled: false
    # -- Issuer name, kind and group
    issuerRef:
      name: ""
      kind: Issuer
      group: cert-manager.io
    # -- Certificate lifetime
    duration: 2160h
    # -- How long before expiry to renew
    renewBefore: 720h

persistence:
  # -- Give each pod a volume. Without one, data lasts only as long as the pods
  enabled: true
  # -- StorageClass; empty for the default, `-` for none. Every write waits for its fsync
  storageClass: ""
  # -- Access modes
  accessModes: [ReadWriteOnce]
  # -- Volume size, which limits the backlog; see docs/sizing.md. It can grow later if the class allows expansion
  size: 8Gi
  # -- Claim annotations
  annotations: {}
  # -- Retain or Delete the claims when the release is deleted
  whenDeleted: Retain
  # -- Retain or Delete the claims on scale-down
  whenScaled: Retain

# -- SingleStack, PreferDualStack or RequireDualStack, for all Services
ipFamilyPolicy: ""
# -- IPv4, IPv6 or both, for all Services
ipFamilies: []
# -- appProtocol of the redis ports, such as `redis` for a service mesh
appProtocol: ""

service:
  # -- Type of the main Service: ClusterIP, NodePort or LoadBalancer
  type: ClusterIP
  # -- Service annotations
  annotations: {}
  # -- Load balancer class
  loadBalancerClass: ""
  # -- CIDRs allowed to use the load balancer
  loadBalancerSourceRanges: []
  # -- Fixed node ports, such as `{redis: 30379, redis-tls: 30380, sentinel: 30279, classic: 30337}`
  nodePorts: {}
  # -- Send clients to a pod in their own zone, on Kubernetes 1.31 or newer. If that pod's machine dies, they cannot connect until Kubernetes notices
  preferSameZone: false

leaderService:
  # -- Create the FULLNAME-leader Service. This needs a Role that lets the leader label the pods
  enabled: true
  # -- Type: ClusterIP, NodePort or LoadBalancer
  type: ClusterIP
  # -- Service annotations
  annotations: {}
  # -- Load balancer class
  loadBalancerClass: ""
  # -- CIDRs allowed to use the load balancer
  loadBalancerSourceRanges: []
  # -- Fixed node ports, such as `{redis: 30379, redis-tls: 30380, sentinel: 30279, classic: 30337}`
  nodePorts: {}

external:
  # -- Create a Service per pod, for Sentinel and Cluster clients outside Kubernetes
  enabled: false
  # -- LoadBalancer or NodePort
  type: LoadBalancer
  # -- The host:port that each pod announces to clients; `$(POD_NAME)`, `$(POD_INDEX)` and `$(HOST_IP)` are expanded. With NodePort, defaults to the host's address and node port
  announce: ""
  # -- First node port, a multiple of 10. Pod N uses this plus N for port 6379, 10 more for 6380, and 20 more for 26379
  nodePortBase: 30370
  # -- Service annotations; `$(POD_NAME)` and `$(POD_INDEX)` are expanded
  annotations: {}
  # -- Load balancer class
  loadBalancerClass: ""
  # -- CIDRs allowed to use the load balancer
  loadBalancerSourceRanges: []

ingress:
  # -- Create an Ingress for the console; needs auth.enabled. See docs/kubernetes.md, The console
  enabled: false
  # -- The console's host name
  host: ""
  # -- IngressClass; empty for the default
  className: ""
  # -- Ingress annotations
  annotations: {}
  # -- Annotations of its Service, FULLNAME-console
  serviceAnnotations: {}
  tls:
    # -- Serve HTTPS. Turn it off only if a load balancer before the controller does that
    enabled: true
    # -- Secret with the host's certificate; empty for the controller's default
    secretName: ""

networkPolicy:
  # -- Restrict the peer and gossip ports to the release's own pods
  enabled: true
  # -- NetworkPolicyPeers allowed on the Redis, Sentinel and classic ports: `[{podSelector: {matchLabels: {queue: "true"}}}]`. Empty allows everyone
  clients: []
  # -- NetworkPolicyPeers allowed on the http port, such as Prometheus and the Ingress controller. Empty allows everyone
  monitoring: []
  # -- Extra ingress rules
  extraIngress: []
  egress:
    # -- Restrict egress to other nodes, DNS and the API server
    enabled: false
    # -- Extra egress rules
    extra: []

serviceAccount:
  # -- Create a ServiceAccount
  create: true
  # -- ServiceAccount name; defaults to FULLNAME
  name: ""
  # -- ServiceAccount annotations
  annotations: {}

# -- Container resources. A node sizes itself by the memory limit, and data that does not fit moves to the volume. The memory request defaults to the limit
resources:
  requests:
    cpu: 100m
    memory: ""
  limits:
    memory: 1Gi

# -- Allow only one eviction at a time
podDisruptionBudget:
  enabled: true
  # -- AlwaysAllow lets a drain evict an unready pod regardless of the others; IfHealthyBudget does not
  unhealthyPodEvictionPolicy: AlwaysAllow

# -- Spread pods over machines: `soft`, `hard` (requires one machine per pod) or `none`
podAntiAffinityPreset: soft
# -- Affinity; overrides the preset
affinity: {}
# -- Spread pods over zones; the labelSelector is added for you
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
# -- Node selector
nodeSelector: {}
# -- Tolerations
tolerations: []
# -- Pod PriorityClass
priorityClassName: ""
# -- Pod RuntimeClass
runtimeClassName: ""
# -- Pod scheduler
schedulerName: ""
# -- Pod DNS settings, such as `{options: [{name: ndots, value: "2"}]}`
dnsConfig: {}
# -- Pod annotations
podAnnotations: {}
# -- Pod labels
podLabels: {}
# -- Extra environment variables
extraEnv: []
# -- ConfigMaps and Secrets with extra environment variables: `[{secretRef: {name: x}}]`
envFrom: []
# -- Extra volumes
extraVolumes: []
# -- Extra volume mounts
extraVolumeMounts: []
# -- Init containers; templated
initContainers: []
# -- Sidecar containers; templated
extraContainers: []
# -- Startup probe; allows an hour for loading a large data set
startupProbe:
  periodSeconds: 1
  timeoutSeconds: 2
  failureThreshold: 3600
# -- Liveness probe; restarts a process that does not answer for a minute
livenessProbe:
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
# -- Readiness probe
readinessProbe:
  periodSeconds: 1
  timeoutSeconds: 2
  failureThreshold: 2
# -- Pod security context; meets the restricted Pod Security Standard
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
# -- Container security context
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

# -- Seconds that a terminating pod keeps serving while the Services drop it. Needs Kubernetes 1.30 if rollout.maxWaitSeconds has no effect
preStopSleepSeconds: 5
# -- Seconds allowed for shutdown: the preStop sleep, leadership transfer, and up to 25 s for schedulers and pending requests
terminationGracePeriodSeconds: 60
# -- Seconds that a pod must be ready before the next one is updated
minReadySeconds: 5

rollout:
  # -- Replace pods only when you delete them, to repair a pod that is down. See docs/kubernetes.md, Update while a pod is down
  paused: false
  # -- Seconds that a deleted pod keeps running while the quorum needs it or, in a rollout, while any member is missing; 0 for none. Added to terminationGracePeriodSeconds. Needs leaderService.enabled
  maxWaitSeconds: 3600

scaleDown:
  # -- Run a Job that removes members after a scale-down. Otherwise the leader removes them after five minutes
  enabled: true
  # -- How long that Job waits for the pods to stop
  timeout: 2m
  # -- Fail a scale-down in the prepare Job if it would break the quorum, or if no node answers
  check: true

prepare:
  # -- Run a Job before each install, upgrade and rollback that creates secrets, changes the password, expands volumes and checks the quorum. Without it, provide all Secrets yourself
  enabled: true

metrics:
  # -- Secret with the `username` and `password` that the monitors log in with; if empty, the default user
  loginSecret: ""
  serviceMonitor:
    # -- Create a ServiceMonitor for the Prometheus operator
    enabled: false
    # -- Labels
    labels: {}
    # -- Scrape interval
    interval: 15s
    # -- Scrape timeout
    scrapeTimeout: ""
    # -- Endpoint relabelings
    relabelings: []
    # -- Endpoint metricRelabelings
    metricRelabelings: []
  podMonitor:
    # -- Create a PodMonitor, as an alternative to the ServiceMonitor
    enabled: false
    # -- Labels
    labels: {}
    # -- Scrape interval
    interval: 15s
    # -- Scrape timeout
    scrapeTimeout: ""
    # -- Endpoint relabelings
    relabelings: []
    # -- Endpoint metricRelabelings
    metricRelabelings: []
  prometheusRule:
    # -- Create the alerts for the Prometheus operator
    enabled: false
    # -- Labels
    labels: {}
    # -- Changes to alerts, by name: `{TrivetJobsWaiting: {threshold: 3600, for: 10m, labels: {severity: critical}}, TrivetSharedMachine: {enabled: false}}`. See docs/alerts.md
    alerts: {}
    # -- Extra rule groups
    groups: []
  dashboard:
    # -- Create a ConfigMap with a Grafana dashboard
    enabled: false
    # -- Labels that Grafana's sidecar looks for
    labels:
      grafana_dashboard: "1"
    # -- Annotations, such as the folder
    annotations: {}

s3:
  # -- URL of an S3-compatible store; empty for AWS
  endpoint: ""
  # -- Region
  region: ""
  # -- Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. If empty, the ServiceAccount's role is used (IRSA)
  existingSecret: ""
  # -- Secret with the `ca.crt` of a private CA for the store
  caSecret: ""

backup:
  # -- Take scheduled backups
  enabled: false
  # -- Cron schedule
  schedule: "0 3 * * *"
  # -- Time zone of the schedule; defaults to the controller's
  timeZone: ""
  # -- Number of backups to keep
  keep: 7
  # -- Alert if the last successful backup is older than this; needs metrics.prometheusRule
  alertAfterHours: 48
  # -- `s3://bucket/prefix/`, or empty for a volume
  destination: ""
  persistence:
    # -- Your own claim for backups
    existingClaim: ""
    # -- StorageClass; empty for the default, `-` for none
    storageClass: ""
    # -- Access modes
    accessModes: [ReadWriteOnce]
    # -- Size; it must hold `keep` backups plus one, each about as large as the data. If empty, that many times persistence.size
    size: ""

archive:
  # -- Keep a continuous archive, from which any second can be restored
  enabled: false
  # -- How far back it reaches
  retain: 7d
  # -- `s3://bucket/prefix/`, or empty for a volume
  destination: ""
  persistence:
    # -- Your own claim for the archive
    existingClaim: ""
    # -- StorageClass; empty for the default, `-` for none
    storageClass: ""
    # -- Size; it must hold a compressed copy of the data for each day, and all writes. If empty, a new volume gets persistence.size for each day of `retain`, plus three, or 20Gi from `helm template` and Argo CD
    size: ""
  # -- Resources of its pod, in which you also run restores. An empty memory limit means that of the nodes, or at least 1Gi
  resources:
    requests:
      cpu: 20m
      memory: 64Mi
    limits:
      memory: ""

restore:
  # -- Backup to restore at install time: `s3://bucket/key`, or a file name in existingClaim. For an archive, `s3://bucket/prefix/` or `/`
  source: ""
  # -- Restore straight into the first pod's volume, before the nodes start. The backup may then fill 80 % of a volume instead of under half
  offline: false
  # -- The moment of an archive, such as `latest`, `before:ID` or a time; needs offline
  at: ""
  # -- Claim that holds the backup, such as a previous release's FULLNAME-backup
  existingClaim: ""
  # -- `take` replaces the users with the backup's. `skip` leaves them out even if auth is disabled. If empty, they are left out, and a cluster without a password refuses a backup that has some
  users: ""

standby:
  # -- `host:port` of the cluster or Redis that a new release follows until it is promoted; see docs/standby.md
  of: ""
  # -- Take the primary's users, and follow their changes. The default user keeps this release's password
  users: false
  # -- User that logs in there
  user: ""
  # -- Secret with that user's `password`
  existingSecret: ""
  # -- Connect to the primary with TLS
  tls: false
  # -- Secret with the `ca.crt` that verifies the primary; without it, the system's CAs do
  caSecret: ""

recover:
  # -- Pod to recover from after a permanent loss of quorum. Read docs/kubernetes.md first
  pod: ""
  # -- Any word not used before; each token triggers one recovery
  token: ""

# -- Container resources for Jobs
jobResources:
  requests:
    cpu: 20m
    memory: 32Mi
  limits:
    memory: 256Mi

# Settings for the pods of all Jobs and of `helm test`
jobs:
  # -- Job pod annotations, such as `{sidecar.istio.io/inject: "false"}`
  podAnnotations: {}
  # -- Job pod labels, in addition to podLabels
  podLabels: {}
  # -- Extra environment variables
  extraEnv: []
  # -- ConfigMaps and Secrets with extra environment variables: `[{secretRef: {name: x}}]`
  envFrom: []
  # -- Extra volumes
  extraVolumes: []
  # -- Extra volume mounts
  extraVolumeMounts: []
