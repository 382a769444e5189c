{{/* The variables of `trivet serve`: each is a flag. */}}
{{- define "trivet.serverEnv" -}}
{{- $ports := include "trivet.ports" . | fromYaml -}}
- name: POD_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- {name: TRIVET_NAME, value: $(POD_NAME)}
- name: TRIVET_MACHINE
  valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
- {name: TRIVET_DATA, value: /data}
- {name: TRIVET_ADVERTISE, value: $(POD_NAME).{{ include "trivet.peersDomain" . }}}
- {name: TRIVET_REDIS, value: ":{{ include "trivet.port" . }}"}
{{- if and .Values.tls.enabled .Values.tls.keepPlain }}
- {name: TRIVET_REDIS_TLS, value: ":6380"}
{{- end }}
- {name: TRIVET_CLASSIC, value: {{ hasKey $ports "classic" | ternary ":31337" "off" | quote }}}
{{- if $ports.sentinel }}
- {name: TRIVET_SENTINEL, value: ":26379"}
{{- if .Values.sentinel.auth }}
- {name: TRIVET_SENTINEL_AUTH, value: "yes"}
{{- end }}
{{- if kindIs "bool" .Values.sentinel.tls }}
- {name: TRIVET_SENTINEL_TLS, value: {{ ternary "yes" "no" .Values.sentinel.tls | quote }}}
{{- end }}
{{- end }}
- {name: TRIVET_PEER, value: ":7379"}
- {name: TRIVET_GOSSIP, value: ":7946"}
- {name: TRIVET_HTTP, value: ":8379"}
- {name: TRIVET_JOIN, value: "{{ include "trivet.peersDomain" . }}:7946"}
- {name: TRIVET_BOOTSTRAP_EXPECT, value: {{ include "trivet.bootstrapExpect" . | quote }}}
- {name: TRIVET_ON_FOLLOWER, value: {{ .Values.server.onFollower }}}
{{- with .Values.server.reads }}
- {name: TRIVET_READS, value: {{ . }}}
{{- end }}
{{- with .Values.server.maxClients }}
- {name: TRIVET_MAX_CLIENTS, value: {{ int64 . | quote }}}
{{- end }}
{{- with .Values.server.queueLimits }}
{{- $rules := list }}
{{- range $queue, $limit := . }}
{{- $rules = append $rules (printf "%s=%d/%s" $queue (int64 $limit.jobs) ($limit.bytes | default "0")) }}
{{- end }}
- {name: TRIVET_QUEUE_LIMITS, value: {{ join " " $rules | quote }}}
{{- end }}
{{- with .Values.server.workerUsers }}
- {name: TRIVET_WORKER_USERS, value: {{ join " " . | quote }}}
{{- end }}
{{- with .Values.server.maxMemory }}
- {name: TRIVET_MAX_MEMORY, value: {{ . | quote }}}
{{- end }}
{{- with .Values.server.heartbeatTimeout }}
- {name: TRIVET_HEARTBEAT_TIMEOUT, value: {{ . }}}
{{- end }}
{{- with .Values.server.electionTimeout }}
- {name: TRIVET_ELECTION_TIMEOUT, value: {{ . }}}
{{- end }}
{{- with .Values.server.maxLevel | toString | replace "<nil>" "" }}
- {name: TRIVET_MAX_LEVEL, value: {{ . | quote }}}
{{- end }}
{{- with .Values.server.redisVersion }}
- {name: TRIVET_REDIS_VERSION, value: {{ . | quote }}}
{{- end }}
{{- with .Values.server.queueMetrics }}
- {name: TRIVET_QUEUE_METRICS, value: {{ join "," . | quote }}}
{{- end }}
{{- if not .Values.server.queueDiscoveryMetrics }}
- {name: TRIVET_QUEUE_DISCOVERY_METRICS, value: "no"}
{{- end }}
- {name: TRIVET_LOG_LEVEL, value: {{ .Values.server.logLevel }}}
- {name: TRIVET_LOG_FORMAT, value: {{ .Values.server.logFormat }}}
{{- if .Values.leaderService.enabled }}
- {name: TRIVET_KUBERNETES_LABELS, value: "true"}
{{- end }}
- {name: TRIVET_PEER_SECRET_FILE, value: /etc/trivet/peer/peer-secret}
{{- if ne .Values.peerSecret.auth "required" }}
- {name: TRIVET_PEER_AUTH, value: {{ .Values.peerSecret.auth }}}
{{- end }}
{{- if .Values.gossip.encrypted }}
- {name: TRIVET_GOSSIP_KEY_FILE, value: /etc/trivet/gossip/gossip-key}
{{- end }}
{{- if not .Values.auth.enabled }}
- {name: TRIVET_PROTECTED_MODE, value: "no"}
{{- end }}
{{- $hosts := list }}
{{- if ne .Values.clusterDomain "cluster.local" }}
{{- $hosts = append $hosts (printf ".%s.svc.%s" .Release.Namespace .Values.clusterDomain) }}
{{- end }}
{{- if (.Values.ingress).enabled }}
{{- $hosts = append $hosts .Values.ingress.host }}
{{- end }}
{{- with $hosts }}
- {name: TRIVET_HTTP_HOSTS, value: {{ join "," . | quote }}}
{{- end }}
{{- if include "trivet.usersSecret" . }}
- {name: TRIVET_USERS_FILE, value: /etc/trivet/users/users.acl}
{{- end }}
{{- if .Values.tls.enabled }}
- {name: TRIVET_TLS_CERT_FILE, value: /etc/trivet/tls/tls.crt}
- {name: TRIVET_TLS_KEY_FILE, value: /etc/trivet/tls/tls.key}
- {name: TRIVET_TLS_CA_CERT_FILE, value: /etc/trivet/tls/ca.crt}
- {name: TRIVET_TLS_AUTH_CLIENTS, value: {{ .Values.tls.authClients | quote }}}
# For the program's other commands, run in the pod: a name in the certificate.
- {name: TRIVET_ADDR, value: "$(POD_NAME).{{ include "trivet.peersDomain" . }}:{{ include "trivet.port" . }}"}
{{- end }}
{{- if .Values.peerTLS.enabled }}
- {name: TRIVET_PEER_TLS_CERT_FILE, value: /etc/trivet/peer-tls/tls.crt}
- {name: TRIVET_PEER_TLS_KEY_FILE, value: /etc/trivet/peer-tls/tls.key}
- {name: TRIVET_PEER_TLS_CA_CERT_FILE, value: /etc/trivet/peer-tls/ca.crt}
{{- end }}
{{- if .Values.external.enabled }}
- name: POD_INDEX
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
- name: HOST_IP
  valueFrom: {fieldRef: {fieldPath: status.hostIP}}
{{ include "trivet.announceEnv" . }}
{{- end }}
{{- with .Values.standby }}
{{- with .of }}
- {name: TRIVET_STANDBY_OF, value: {{ . | quote }}}
{{- end }}
{{- if .users }}
- {name: TRIVET_STANDBY_USERS, value: "yes"}
{{- end }}
{{- with .user }}
- {name: TRIVET_PRIMARY_USER, value: {{ . | quote }}}
{{- end }}
{{- if .existingSecret }}
- {name: TRIVET_PRIMARY_PASSWORD_FILE, value: /etc/trivet/primary/password}
{{- end }}
{{- if .tls }}
- {name: TRIVET_PRIMARY_TLS, value: "yes"}
{{- end }}
{{- if .caSecret }}
- {name: TRIVET_PRIMARY_CA_CERT_FILE, value: /etc/trivet/primary-ca/ca.crt}
{{- end }}
{{- end }}
{{- with .Values.recover }}
{{- if .pod }}
- {name: TRIVET_RECOVER, value: {{ printf "%s:%s" .pod .token | quote }}}
{{- end }}
{{- end }}
{{- end }}

{{/* Which machines a node's pod prefers. */}}
{{- define "trivet.placement" -}}
{{- $selector := dict "matchLabels" (include "trivet.selectorLabels" . | fromYaml) }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
{{- if .Values.affinity }}
affinity:
  {{- toYaml .Values.affinity | nindent 2 }}
{{- else if eq .Values.podAntiAffinityPreset "hard" }}
affinity:
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      {{- toYaml (list $term) | nindent 6 }}
{{- else if eq .Values.podAntiAffinityPreset "soft" }}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      {{- toYaml (list (dict "weight" 100 "podAffinityTerm" $term)) | nindent 6 }}
{{- end }}
{{- with .Values.topologySpreadConstraints }}
topologySpreadConstraints:
  {{- range . }}
  {{- toYaml (list (merge (dict) . (dict "labelSelector" $selector))) | nindent 2 }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "trivet.volumes" -}}
{{- if not .Values.persistence.enabled }}
- name: data
  emptyDir: {}
{{- end }}
{{- if .Values.auth.enabled }}
- name: auth
  secret: {secretName: {{ include "trivet.passwordSecret" . }}}
{{- end }}
- name: peer-secret
  secret:
    secretName: {{ include "trivet.peerSecret" . }}
    items: [{key: peer-secret, path: peer-secret}]
{{- if .Values.gossip.encrypted }}
- name: gossip
  secret:
    secretName: {{ include "trivet.gossipSecret" . }}
    items: [{key: gossip-key, path: gossip-key}]
{{- end }}
{{- with include "trivet.usersSecret" . }}
- name: users
  secret: {secretName: {{ . }}}
{{- end }}
{{- with (.Values.standby).existingSecret }}
- name: primary
  secret:
    secretName: {{ . }}
    items: [{key: password, path: password}]
{{- end }}
{{- with (.Values.standby).caSecret }}
- name: primary-ca
  secret:
    secretName: {{ . }}
    items: [{key: ca.crt, path: ca.crt}]
{{- end }}
{{- if .Values.tls.enabled }}
- name: tls
  secret: {secretName: {{ include "trivet.tlsSecret" . }}}
{{- end }}
{{- if .Values.peerTLS.enabled }}
- name: peer-tls
  secret: {secretName: {{ include "trivet.peerTLSSecret" . }}}
{{- end }}
{{- end }}
