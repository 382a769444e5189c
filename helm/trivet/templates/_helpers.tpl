{{/* The chart's name, or nameOverride. */}}
{{- define "trivet.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 63 | trimSuffix "-" -}}
{{- end }}

{{/* The name of all objects: the release's where it contains the chart's. 42
characters at most, so that pods, Services and their suffixes stay within 63. */}}
{{- define "trivet.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 42 | trimSuffix "-" -}}
{{- else -}}
{{- $name := include "trivet.name" . -}}
{{- if contains $name .Release.Name -}}
{{- .Release.Name | trunc 42 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name $name | trunc 42 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}
{{- end }}

{{- define "trivet.peersName" -}}{{ include "trivet.fullname" . }}-peers{{- end }}
{{- define "trivet.leaderName" -}}{{ include "trivet.fullname" . }}-leader{{- end }}

{{/* The domain of the pods' stable names. */}}
{{- define "trivet.peersDomain" -}}
{{ include "trivet.peersName" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The labels that select the nodes' pods. They never change. */}}
{{- define "trivet.selectorLabels" -}}
app.kubernetes.io/name: {{ include "trivet.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/component: node
{{- end }}

{{/* The chart's own labels of all objects. */}}
{{- define "trivet.labels" -}}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimSuffix "-" }}
app.kubernetes.io/name: {{ include "trivet.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/version: {{ .Values.image.tag | default .Chart.AppVersion | trunc 63 | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
app.kubernetes.io/part-of: trivet
{{- end }}

{{/* The metadata of an object. A dict of root and, where wanted, name or suffix (what
its name has after the release's), component, labels and annotations. */}}
{{- define "trivet.metadata" -}}
{{- $ := .root -}}
{{- $own := include "trivet.labels" $ | fromYaml -}}
{{- with .component }}{{ $_ := set $own "app.kubernetes.io/component" . }}{{ end -}}
name: {{ .name | default (print (include "trivet.fullname" $) (.suffix | default "")) }}
namespace: {{ $.Release.Namespace }}
labels:
  {{- toYaml (merge (dict) (.labels | default dict) ($.Values.commonLabels | default dict) $own) | nindent 2 }}
{{- with merge (dict) (.annotations | default dict) ($.Values.commonAnnotations | default dict) }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* registry/repository:tag, or @digest. */}}
{{- define "trivet.image" -}}
{{- $registry := .Values.global.imageRegistry | default .Values.image.registry -}}
{{- with $registry }}{{ . }}/{{ end }}{{ .Values.image.repository }}
{{- if .Values.image.digest }}@{{ .Values.image.digest }}{{ else }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ end }}
{{- end }}

{{/* How many fresh nodes start a cluster: 1 of 1, else a majority, at least 3.
It is the same for 3 and 5, so that scaling does not restart the pods. */}}
{{- define "trivet.bootstrapExpect" -}}
{{- $n := int .Values.replicas -}}
{{- /* After an offline restore the first pod is a cluster, and the others must not create another. */ -}}
{{- if eq $n 1 }}1{{ else if .Values.restore.offline }}0{{ else }}{{ max 3 (add1 (div $n 2)) }}{{ end -}}
{{- end }}

{{/* The Secret with the password, and its key. */}}
{{- define "trivet.passwordSecret" -}}
{{ .Values.auth.existingSecret | default (include "trivet.fullname" .) }}
{{- end }}

{{/* The users file that auth.users stands for. A user's rules may span lines in the values. */}}
{{- define "trivet.usersFile" -}}
{{- range $name, $rules := .Values.auth.users }}
{{- with $rules }}{{ printf "user %s %s\n" $name (regexReplaceAll "\\s+" (trim .) " ") }}{{ end }}
{{- end }}
{{- end }}

{{/* The Secret with the users file, if there is one. */}}
{{- define "trivet.usersSecret" -}}
{{ if include "trivet.usersFile" . }}{{ include "trivet.fullname" . }}-users{{ else }}{{ .Values.auth.usersSecret | default "" }}{{ end }}
{{- end }}

{{/* A quantity of memory such as 1.5Gi, in bytes. */}}
{{- define "trivet.bytes" -}}
{{- $q := toString . -}}
{{- $units := dict "" 1 "k" 1000 "M" 1000000 "G" 1000000000 "T" 1000000000000 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- $unit := regexFind "[A-Za-z]*$" $q -}}
{{- if not (hasKey $units $unit) }}{{ fail (printf "resources.limits.memory or persistence.size: %q is not a quantity of bytes such as 512Mi or 2Gi" $q) }}{{ end -}}
{{- mulf (trimSuffix $unit $q | float64) (get $units $unit) | int64 -}}
{{- end }}

{{/* The container's memory limit in bytes, or nothing. */}}
{{- define "trivet.memoryLimit" -}}
{{- with .Values.resources }}{{ with .limits }}{{ with .memory }}{{ include "trivet.bytes" . }}{{ end }}{{ end }}{{ end -}}
{{- end }}

{{/* The Secret with the peer secret. */}}
{{- define "trivet.peerSecret" -}}
{{ .Values.peerSecret.existingSecret | default (include "trivet.fullname" .) }}
{{- end }}

{{/* Refuses steps in which pods that want a proof would meet pods that give none. */}}
{{- define "trivet.validatePeerSecret" -}}
{{- $env := dict }}
{{- range (dig "spec" "template" "spec" "containers" list .old) }}
{{- range .env }}
{{- $_ := set $env .name (.value | default "") }}
{{- end }}
{{- end }}
{{- $replicas := int .old.spec.replicas }}
{{- $status := .old.status | default dict }}
{{- if and (gt $replicas 1) (eq .auth "required") }}
{{- if not (hasKey $env "TRIVET_PEER_SECRET_FILE") }}
{{- fail "peerSecret.auth: the pods of this release have no peer secret yet. Upgrade with --set peerSecret.auth=mixed first, and when all pods are replaced with --set peerSecret.auth=required; docs/upgrading.md, Add a peer secret" }}
{{- end }}
{{- if and (eq (get $env "TRIVET_PEER_AUTH") "mixed") (ne $status.updateRevision $status.currentRevision) (lt (int $status.updatedReplicas) $replicas) }}
{{- fail "peerSecret.auth: not all pods have the peer secret yet. Wait until all are replaced (kubectl rollout status)" }}
{{- end }}
{{- end }}
{{- end }}

{{/* The Secret with the gossip key. */}}
{{- define "trivet.gossipSecret" -}}
{{ .Values.gossip.existingSecret | default (include "trivet.fullname" .) }}
{{- end }}

{{- define "trivet.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (printf "%s-tls" (include "trivet.fullname" .)) }}
{{- end }}

{{- define "trivet.peerTLSSecret" -}}
{{ .Values.peerTLS.existingSecret | default (printf "%s-peer-tls" (include "trivet.fullname" .)) }}
{{- end }}

{{- define "trivet.serviceAccountName" -}}
{{- if .Values.serviceAccount.create -}}
{{ .Values.serviceAccount.name | default (include "trivet.fullname" .) }}
{{- else -}}
{{ .Values.serviceAccount.name | default "default" }}
{{- end -}}
{{- end }}

{{/* The pods' names, in a list. */}}
{{- define "trivet.podNames" -}}
{{- $full := include "trivet.fullname" . -}}
{{- range $i := until (int .Values.replicas) }}
- {{ $full }}-{{ $i }}
{{- end }}
{{- end }}

{{/* OpenShift chooses the ids itself, and refuses others. */}}
{{- define "trivet.podSecurityContext" -}}
{{- $context := .Values.podSecurityContext | default dict }}
{{- if .Values.openshift }}{{ $context = omit $context "runAsUser" "runAsGroup" "fsGroup" }}{{ end }}
{{- toYaml $context }}
{{- end }}

{{/* The storageClassName of a claim: none for the cluster's default, "" for "-". */}}
{{- define "trivet.storageClass" -}}
{{- if eq "-" (toString .) -}}
storageClassName: ""
{{- else if . -}}
storageClassName: {{ . | quote }}
{{- end -}}
{{- end }}

{{/* The claim for backups, in JSON, if the chart is to have one. */}}
{{- define "trivet.backupClaim" -}}
{{- $b := .Values.backup }}
{{- if and $b.enabled (not $b.destination) (not $b.persistence.existingClaim) }}
{{- $size := $b.persistence.size | default (include "trivet.copiesSize" (dict "root" . "copies" (add1 (max $b.keep 1)))) }}
{{- $spec := dict "accessModes" $b.persistence.accessModes "resources" (dict "requests" (dict "storage" $size)) }}
{{- $spec = merge $spec (include "trivet.storageClass" $b.persistence.storageClass | fromYaml) }}
{{- /* Without the label by which Argo CD finds what it may prune. */}}
{{- $labels := merge (dict "app.kubernetes.io/name" "trivet" "app.kubernetes.io/managed-by" "trivet") (.Values.commonLabels | default dict) }}
{{- $meta := dict "name" (print (include "trivet.fullname" .) "-backup") "labels" $labels "annotations" (.Values.commonAnnotations | default dict) }}
{{- dict "apiVersion" "v1" "kind" "PersistentVolumeClaim" "metadata" $meta "spec" $spec | toJson }}
{{- end }}
{{- end }}

{{/* The size of a volume for so many copies of a node's. A dict of root and copies. */}}
{{- define "trivet.copiesSize" -}}
{{- $bytes := mul .copies (include "trivet.bytes" .root.Values.persistence.size) }}
{{- printf "%dGi" (div (add $bytes 1073741823) 1073741824) }}
{{- end }}

{{/* The default size of the archive's volume. It holds a base for each day, one from before the first, the next one, and
the changes that fill a node once. An existing claim must keep its size, since its class may not allow expansion.
`helm template` gets not even an empty list of claims, so it has to assume one of the size that earlier charts made. */}}
{{- define "trivet.archiveSize" -}}
{{- $old := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "%s-archive" (include "trivet.fullname" .)) }}
{{- if $old }}
{{- $old.spec.resources.requests.storage }}
{{- else if not (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "") }}
{{- "20Gi" }}
{{- else }}
{{- $retain := .Values.archive.retain | default "7d" }}
{{- $perDay := get (dict "min" 1440 "h" 24 "d" 1) (regexFind "[a-z]+" $retain) }}
{{- $days := divf (regexFind "[0-9]+" $retain) $perDay | ceil }}
{{- include "trivet.copiesSize" (dict "root" . "copies" (add $days 3)) }}
{{- end }}
{{- end }}

{{/* What is made by the Job that prepares a release. */}}
{{- define "trivet.madeSecrets" -}}
{{- if not .Values.peerSecret.existingSecret }}
- peer-secret
{{- end }}
{{- if and .Values.gossip.encrypted (not .Values.gossip.existingSecret) }}
- gossip-key
{{- end }}
{{- end }}
{{- define "trivet.madePassword" -}}
{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}{{ .Values.auth.passwordKey }}{{ end -}}
{{- end }}

{{/* Refuses labels by which the chart's objects find each other. */}}
{{- define "trivet.validateLabels" -}}
{{- $own := list "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/component" "trivet.dev/role" }}
{{- range $name, $labels := dict "commonLabels" .Values.commonLabels "podLabels" .Values.podLabels "jobs.podLabels" .Values.jobs.podLabels }}
{{- range $key, $_ := $labels }}
{{- if has $key $own }}
{{- fail (printf "%s: %s is how Services find the pods, and cannot be changed: use another key" $name $key) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* What the schema cannot say. */}}
{{- define "trivet.validate" -}}
{{- $v := .Values -}}
{{- include "trivet.validateLabels" . }}
{{- include "trivet.validateSettings" . }}
{{- include "trivet.validateAlerts" . }}
{{- include "trivet.validatePorts" . }}
{{- if and (not $v.prepare.enabled) (or (include "trivet.madePassword" .) (include "trivet.madeSecrets" . | trim)) }}
{{- fail "prepare.enabled=false: nothing would create the secrets. Set auth.existingSecret, peerSecret.existingSecret and gossip.existingSecret" }}
{{- end }}
{{- if and (include "trivet.backupClaim" .) (not $v.prepare.enabled) }}
{{- fail "prepare.enabled=false: nothing would create the volume for backups. Set backup.persistence.existingClaim" }}
{{- end }}
{{- if and $v.restore.source (not $v.prepare.enabled) }}
{{- fail "restore.source needs prepare.enabled, which lets its Job record that the backup was restored" }}
{{- end }}
{{- range $name := list "tls" "peerTLS" }}
{{- $t := get $v $name }}
{{- if and $t.enabled (not $t.existingSecret) (not $t.certManager.enabled) }}
{{- fail (printf "%s.enabled needs a certificate: give %s.existingSecret or %s.certManager" $name $name $name) }}
{{- end }}
{{- if and $t.existingSecret $t.certManager.enabled }}
{{- fail (printf "%s.existingSecret and %s.certManager would both fill one Secret: give one" $name $name) }}
{{- end }}
{{- if and $t.certManager.enabled (not $t.certManager.issuerRef.name) }}
{{- fail (printf "%s.certManager.issuerRef.name is empty: name the issuer" $name) }}
{{- end }}
{{- end }}
{{- if and $v.external.enabled (eq $v.external.type "LoadBalancer") (not $v.external.announce) }}
{{- fail "external.announce is empty: set the host:port at which clients reach a pod's load balancer, such as $(POD_NAME).example.org:6379" }}
{{- end }}
{{- if and $v.metrics.serviceMonitor.enabled $v.metrics.podMonitor.enabled }}
{{- fail "metrics.serviceMonitor and metrics.podMonitor would both scrape each pod: enable one" }}
{{- end }}
{{- if and $v.auth.usersSecret (not $v.auth.enabled) }}
{{- fail "auth.usersSecret without auth.enabled would leave the default user without a password: enable auth" }}
{{- end }}
{{- if include "trivet.usersFile" . }}
{{- if not $v.auth.enabled }}
{{- fail "auth.users without auth.enabled would leave the default user without a password: enable auth" }}
{{- end }}
{{- if $v.auth.usersSecret }}
{{- fail "auth.users and auth.usersSecret would both be the users file: give one" }}
{{- end }}
{{- if $v.auth.users.default }}
{{- fail "auth.users.default: the chart's Jobs log in as this user. Set its password with auth.password or auth.existingSecret" }}
{{- end }}
{{- range $name, $rules := $v.auth.users }}
{{- /* The nodes would refuse these, and a new pod would not start. */}}
{{- range regexFindAll "(^|\\s)#\\S*" ($rules | default "") -1 }}
{{- if not (regexMatch "^#[0-9a-f]{64}$" (trim .)) }}
{{- fail (printf "auth.users.%s: # must be followed by the 64 characters of `printf %%s PASSWORD | sha256sum`" $name) }}
{{- end }}
{{- end }}
{{- if and $rules (not (regexMatch "(^|\\s)([#>]|(nopass|off)(\\s|$))" $rules)) }}
{{- fail (printf "auth.users.%s has no password. Put its rules in quotes, because # starts a comment in YAML" $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $v.restore.source (not (hasPrefix "s3://" $v.restore.source)) (not $v.restore.existingClaim) }}
{{- fail "restore.source is a file: name the claim that holds it in restore.existingClaim" }}
{{- end }}
{{- if and $v.restore.offline (not (and $v.restore.source $v.persistence.enabled)) }}
{{- fail "restore.offline fills the first pod's volume: it needs restore.source and persistence.enabled" }}
{{- end }}
{{- if and $v.restore.at (not $v.restore.offline) }}
{{- fail "restore.at needs restore.offline=true" }}
{{- end }}
{{- if ne (empty $v.recover.pod) (empty $v.recover.token) }}
{{- fail "recover needs both the pod and the token" }}
{{- end }}
{{- if and $v.recover.pod (not (has $v.recover.pod (include "trivet.podNames" . | fromYamlArray))) }}
{{- fail (printf "recover.pod: %s is not one of the pods: %s" $v.recover.pod (include "trivet.podNames" . | fromYamlArray | join ", ")) }}
{{- end }}
{{- if and $v.leaderService.enabled (not $v.serviceAccount.create) (not $v.serviceAccount.name) }}
{{- fail "serviceAccount.name is empty: the namespace's default account, which other pods use too, would be allowed to patch trivet's pods. Name one, or set leaderService.enabled=false" }}
{{- end }}
{{- if lt (int $v.terminationGracePeriodSeconds) (add $v.preStopSleepSeconds 15 | int) }}
{{- fail "terminationGracePeriodSeconds: at least 15 s more than preStopSleepSeconds, to transfer leadership and finish pending requests" }}
{{- end }}
{{- /* One step down takes a minority; more would stop the pods of a majority at once. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "trivet.fullname" .) }}
{{- if le (mul 2 $v.replicas) (int .spec.replicas) }}
{{- fail (printf "replicas: from %d to %d would stop a majority of the members at once. Scale down one step at a time (9, 7, 5, 3); docs/kubernetes.md, Scale, says how to go from 3 to 1" (int .spec.replicas) (int $v.replicas)) }}
{{- end }}
{{- include "trivet.validatePeerSecret" (dict "old" . "auth" $v.peerSecret.auth) }}
{{- end }}
{{- end }}

{{/* The first pod's claim as JSON, if a restore is to fill it before the StatefulSet exists. */}}
{{- define "trivet.firstClaim" -}}
{{- if and .Values.restore.offline .Release.IsInstall }}
{{- $p := .Values.persistence }}
{{- $spec := dict "accessModes" $p.accessModes "resources" (dict "requests" (dict "storage" $p.size)) }}
{{- $spec = merge $spec (include "trivet.storageClass" $p.storageClass | fromYaml) }}
{{- $labels := include "trivet.selectorLabels" . | fromYaml }}
{{- $meta := dict "name" (printf "data-%s-0" (include "trivet.fullname" .)) "labels" $labels "annotations" ($p.annotations | default dict) }}
{{- dict "apiVersion" "v1" "kind" "PersistentVolumeClaim" "metadata" $meta "spec" $spec | toJson }}
{{- end }}
{{- end }}
