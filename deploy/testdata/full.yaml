# All that can be turned on.
global:
  imageRegistry: registry.example.org
  imagePullSecrets: [{name: regcred}]
commonLabels: {team: queues}
image:
  digest: sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
replicas: 5
server:
  heartbeatTimeout: 500ms
  electionTimeout: 1s
  maxLevel: 1
  queueMetrics: [celery, "2/mail"]
  extraArgs: [--max-clients=20000]
auth:
  password: secret
  keepOldPassword: true
  usersSecret: queue-users
tls:
  enabled: true
  authClients: "yes"
  certManager:
    enabled: true
    issuerRef: {name: clients-ca}
    dnsNames: ["*.example.org"]
peerTLS:
  enabled: true
  certManager:
    enabled: true
    issuerRef: {name: peers-ca, kind: ClusterIssuer}
persistence:
  storageClass: fast
  annotations: {backup: "no"}
  whenDeleted: Delete
service:
  type: LoadBalancer
  annotations: {cloud: internal}
  loadBalancerSourceRanges: [10.0.0.0/8]
  loadBalancerClass: internal
  nodePorts: {redis: 30379}
external:
  enabled: true
  type: NodePort
networkPolicy:
  clients: [{podSelector: {matchLabels: {queue: "true"}}}]
  extraIngress: [{ports: [{port: 9999}], from: [{ipBlock: {cidr: 10.0.0.0/8}}]}]
  egress: {enabled: true, extra: [{ports: [{port: 4317}]}]}
  monitoring: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
resources:
  limits: {cpu: 2, memory: 1.5Gi}
podAntiAffinityPreset: hard
nodeSelector: {disk: ssd}
tolerations: [{key: queues, operator: Exists}]
priorityClassName: high
podAnnotations: {note: "1"}
podLabels: {tier: data}
extraEnv: [{name: GODEBUG, value: "madvdontneed=1"}]
metrics:
  serviceMonitor: {enabled: true, labels: {release: prometheus}, scrapeTimeout: 5s, relabelings: [{action: drop, sourceLabels: [a]}]}
  prometheusRule:
    enabled: true
    groups: [{name: mine, rules: [{alert: A, expr: up == 0}]}]
  dashboard: {enabled: true, annotations: {folder: Queues}}
s3:
  endpoint: https://s3.example.org
  region: eu-central-1
  existingSecret: bucket
  caSecret: store-ca
backup:
  enabled: true
  destination: s3://backups/trivet/
  timeZone: Europe/Berlin
commonAnnotations: {owner: queues}
extraObjects:
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: "{{ .Release.Name }}-extra"}, data: {a: b}}
ipFamilyPolicy: PreferDualStack
ipFamilies: [IPv4, IPv6]
appProtocol: redis
runtimeClassName: gvisor
schedulerName: mine
dnsConfig: {options: [{name: ndots, value: "2"}]}
envFrom: [{configMapRef: {name: more}}]
extraVolumes: [{name: tmp, emptyDir: {}}]
extraVolumeMounts: [{name: tmp, mountPath: /tmp}]
initContainers: [{name: first, image: "{{ .Values.image.repository }}:1"}]
extraContainers: [{name: beside, image: "busybox:1"}]
jobs:
  podAnnotations: {sidecar.istio.io/inject: "false"}
  podLabels: {kind: job}
  extraEnv: [{name: HTTPS_PROXY, value: "http://proxy:3128"}]
  envFrom: [{secretRef: {name: more}}]
  extraVolumes: [{name: tmp, emptyDir: {}}]
  extraVolumeMounts: [{name: tmp, mountPath: /tmp}]
restore:
  source: s3://backups/trivet/last
archive: {enabled: true, destination: "s3://backups/archive/"}
settings: {db-maxmemory: "2=8mb 3=1gb", timeout: 300}
sentinel: {enabled: true, auth: true}
ingress: {enabled: true, host: trivet.example.org, className: traefik, tls: {secretName: console}}
