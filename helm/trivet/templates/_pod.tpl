{{/* The pod of a node. */}}
{{- define "trivet.podTemplate" -}}
{{- $wait := int (include "trivet.rolloutWait" .) }}
{{- $probe := dict }}
{{- if $wait }}
{{- /* A process that fails a probe must not get the time that is meant for a rollout. */}}
{{- $probe = dict "terminationGracePeriodSeconds" .Values.terminationGracePeriodSeconds }}
{{- end -}}
metadata:
  labels:
    {{- toYaml (merge (dict) (.Values.podLabels | default dict) (.Values.commonLabels | default dict) (include "trivet.selectorLabels" . | fromYaml)) | nindent 4 }}
  annotations:
    kubectl.kubernetes.io/default-container: trivet
    {{- with .Values.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  serviceAccountName: {{ include "trivet.serviceAccountName" . }}
  automountServiceAccountToken: {{ .Values.leaderService.enabled }}
  terminationGracePeriodSeconds: {{ add .Values.terminationGracePeriodSeconds $wait }}
  {{- include "trivet.podSpec" . | nindent 2 }}
  {{- with include "trivet.placement" . | trim }}
  {{- . | nindent 2 }}
  {{- end }}
  {{- with .Values.initContainers }}
  initContainers:
    {{- tpl (toYaml .) $ | nindent 4 }}
  {{- end }}
  containers:
    - name: trivet
      image: {{ include "trivet.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args:
        - serve
        {{- with include "trivet.settingFlags" . | trim }}
        {{- . | nindent 8 }}
        {{- end }}
        {{- with .Values.server.extraArgs }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      env:
        {{- include "trivet.serverEnv" . | nindent 8 }}
        {{- with include "trivet.clientEnv" . | trim }}
        {{- . | nindent 8 }}
        {{- end }}
        {{- with .Values.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.envFrom }}
      envFrom:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      ports:
        {{- $ports := include "trivet.ports" . | fromYaml }}
        {{- range $name := list "redis" "redis-tls" "classic" "sentinel" }}
        {{- with get $ports $name }}
        - {name: {{ $name }}, containerPort: {{ . }}}
        {{- end }}
        {{- end }}
        - {name: http, containerPort: 8379}
        - {name: peer, containerPort: 7379}
        - {name: gossip-tcp, containerPort: 7946}
        - {name: gossip-udp, containerPort: 7946, protocol: UDP}
      # An hour for a node that checks and restores much data.
      startupProbe:
        httpGet: {path: /livez, port: http}
        {{- with merge (dict) (.Values.startupProbe | default dict) $probe }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      # The process answers; whether there is a leader is no matter of life.
      livenessProbe:
        httpGet: {path: /livez, port: http}
        {{- with merge (dict) (.Values.livenessProbe | default dict) $probe }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      readinessProbe:
        httpGet: {path: /readyz, port: http}
        {{- with .Values.readinessProbe }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- if $wait }}
      lifecycle:
        preStop:
          exec:
            command: [/trivet, kubernetes, pre-stop, {{ include "trivet.fullname" . | quote }}, --delay={{ int .Values.preStopSleepSeconds }}s, --max-wait={{ $wait }}s]
      {{- else if and .Values.preStopSleepSeconds (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
      lifecycle:
        preStop:
          sleep:
            seconds: {{ .Values.preStopSleepSeconds }}
      {{- end }}
      securityContext:
        {{- toYaml (.Values.securityContext | default dict) | nindent 8 }}
      {{- if .Values.resources }}
      resources:
        {{- include "trivet.resources" . | nindent 8 }}
      {{- end }}
      volumeMounts:
        - {name: data, mountPath: /data}
        {{- if .Values.auth.enabled }}
        - {name: auth, mountPath: /etc/trivet/auth, readOnly: true}
        {{- end }}
        - {name: peer-secret, mountPath: /etc/trivet/peer, readOnly: true}
        {{- if .Values.gossip.encrypted }}
        - {name: gossip, mountPath: /etc/trivet/gossip, readOnly: true}
        {{- end }}
        {{- if include "trivet.usersSecret" . }}
        - {name: users, mountPath: /etc/trivet/users, readOnly: true}
        {{- end }}
        {{- if .Values.tls.enabled }}
        - {name: tls, mountPath: /etc/trivet/tls, readOnly: true}
        {{- end }}
        {{- if .Values.peerTLS.enabled }}
        - {name: peer-tls, mountPath: /etc/trivet/peer-tls, readOnly: true}
        {{- end }}
        {{- if (.Values.standby).existingSecret }}
        - {name: primary, mountPath: /etc/trivet/primary, readOnly: true}
        {{- end }}
        {{- if (.Values.standby).caSecret }}
        - {name: primary-ca, mountPath: /etc/trivet/primary-ca, readOnly: true}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- with .Values.extraContainers }}
    {{- tpl (toYaml .) $ | nindent 4 }}
    {{- end }}
  volumes:
    {{- include "trivet.volumes" . | trim | nindent 4 }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}

{{/* The resources of a node. It sizes itself by its memory limit, and kubelet first evicts the pods that
use more than they request, whatever their disruption budget. So the request defaults to the limit. */}}
{{- define "trivet.resources" -}}
{{- $r := deepCopy .Values.resources }}
{{- $requests := $r.requests | default dict }}
{{- if or (kindIs "invalid" $requests.memory) (eq (toString $requests.memory) "") }}
{{- $_ := set $r "requests" (set $requests "memory" (($r.limits).memory | default "256Mi")) }}
{{- end }}
{{- toYaml $r }}
{{- end }}

{{/* Not empty if a node may use more memory than its pod requests. */}}
{{- define "trivet.overcommitted" -}}
{{- $limit := include "trivet.memoryLimit" . }}
{{- $request := ((.Values.resources).requests).memory | default $limit | toString }}
{{- if not $limit }}true
{{- else if regexMatch "^[0-9.]+([kMGT]|[KMGT]i)?$" $request }}
{{- if lt (int64 (include "trivet.bytes" $request)) (int64 $limit) }}true{{ end }}
{{- end }}
{{- end }}

{{/* How long a deleted pod waits for missing members; 0 for not at all. Its
preStop hook needs the token that comes with the leader's Service. */}}
{{- define "trivet.rolloutWait" -}}
{{ ternary (int .Values.rollout.maxWaitSeconds) 0 .Values.leaderService.enabled }}
{{- end }}

{{/* Changes whenever an upgrade replaces the pods. */}}
{{- define "trivet.podChecksum" -}}
{{ include "trivet.podTemplate" . | fromYaml | toJson | sha256sum | trunc 16 }}
{{- end }}

{{/* Not empty if pods are replaced only when somebody deletes them. No pod becomes ready without a
quorum, so a rolling update would stall during a recovery. */}}
{{- define "trivet.paused" -}}
{{ if or .Values.rollout.paused .Values.recover.pod }}true{{ end }}
{{- end }}
