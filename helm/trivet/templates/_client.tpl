{{/* What a container needs to call the nodes: address, password, certificates.
The same variables let `kubectl exec POD -- /trivet status` do without flags. */}}
{{- define "trivet.clientEnv" -}}
{{- if .Values.auth.enabled }}
- {name: TRIVET_PASSWORD_FILE, value: "/etc/trivet/auth/{{ .Values.auth.passwordKey }},/etc/trivet/auth/accepted-passwords"}
{{- end }}
{{- include "trivet.tlsEnv" . }}
{{- end }}

{{- define "trivet.tlsEnv" -}}
{{- if include "trivet.portHasTLS" . }}
- {name: TRIVET_TLS, value: "true"}
- {name: TRIVET_CACERT, value: /etc/trivet/tls/ca.crt}
{{- if eq .Values.tls.authClients "yes" }}
- {name: TRIVET_CERT, value: /etc/trivet/tls/tls.crt}
- {name: TRIVET_KEY, value: /etc/trivet/tls/tls.key}
{{- end }}
{{- end }}
{{- end }}

{{- define "trivet.s3Env" -}}
{{- with .Values.s3.endpoint }}
- {name: AWS_ENDPOINT_URL, value: {{ . | quote }}}
{{- end }}
{{- with .Values.s3.region }}
- {name: AWS_REGION, value: {{ . | quote }}}
{{- end }}
{{- if .Values.s3.caSecret }}
- {name: SSL_CERT_DIR, value: /etc/trivet/s3}
{{- end }}
{{- end }}

{{/* The name of a Service of this release, with the port for Redis clients. */}}
{{- define "trivet.serviceAddress" -}}
{{ include "trivet.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:{{ include "trivet.port" . }}
{{- end }}

{{/* What the pods of nodes and of Jobs share. */}}
{{- define "trivet.podSpec" -}}
# A Service called trivet would become variables that look like flags.
enableServiceLinks: false
{{- with concat (.Values.global.imagePullSecrets | default list) (.Values.image.pullSecrets | default list) }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- range $key := list "priorityClassName" "runtimeClassName" "schedulerName" "dnsConfig" "nodeSelector" "tolerations" }}
{{- with get $.Values $key }}
{{ dict $key . | toYaml }}
{{- end }}
{{- end }}
securityContext:
  {{- include "trivet.podSecurityContext" . | nindent 2 }}
{{- end }}

{{/* The pod of a Job that runs the program once. A dict of root, args, and
optionally addr, s3 (whether it needs S3), claim and path (a volume for files),
account (its service account, with a token), env, and early: whether Secrets may
be missing still, as before an installation. */}}
{{- define "trivet.jobPod" -}}
{{- $ := .root -}}
{{- $own := dict "app.kubernetes.io/name" (include "trivet.name" $) "app.kubernetes.io/instance" $.Release.Name "app.kubernetes.io/component" "job" -}}
metadata:
  labels:
    {{- toYaml (merge (dict) ($.Values.jobs.podLabels | default dict) ($.Values.podLabels | default dict) ($.Values.commonLabels | default dict) $own) | nindent 4 }}
  {{- with $.Values.jobs.podAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- include "trivet.jobPodSpec" . | nindent 2 }}
{{- end }}

{{- define "trivet.jobPodSpec" -}}
{{- $ := .root -}}
{{- $jobs := $.Values.jobs -}}
{{- $auth := and $.Values.auth.enabled (not .early) -}}
restartPolicy: Never
automountServiceAccountToken: {{ not (empty .account) }}
serviceAccountName: {{ .account | default (include "trivet.serviceAccountName" $) }}
{{ include "trivet.podSpec" $ }}
containers:
  - name: trivet
    image: {{ include "trivet.image" $ }}
    imagePullPolicy: {{ $.Values.image.pullPolicy }}
    args:
      {{- toYaml .args | nindent 6 }}
    env:
      - {name: TRIVET_ADDR, value: {{ .addr | default (include "trivet.serviceAddress" $) | quote }}}
      {{- if $auth }}
      - {name: TRIVET_PASSWORD_FILE, value: /etc/trivet/auth/{{ $.Values.auth.passwordKey }}}
      {{- end }}
      {{- if and .early $.Values.auth.enabled $.Values.auth.existingSecret }}
      - name: TRIVET_PASSWORD
        valueFrom:
          secretKeyRef: {name: {{ $.Values.auth.existingSecret }}, key: {{ $.Values.auth.passwordKey }}, optional: true}
      {{- end }}
      {{- with include "trivet.tlsEnv" $ | trim }}
      {{- . | nindent 6 }}
      {{- end }}
      {{- if .s3 }}
      {{- with include "trivet.s3Env" $ | trim }}
      {{- . | nindent 6 }}
      {{- end }}
      {{- end }}
      {{- with concat (.env | default list) ($jobs.extraEnv | default list) }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    {{- $from := $jobs.envFrom | default list }}
    {{- if and .s3 $.Values.s3.existingSecret }}
    {{- $from = prepend $from (dict "secretRef" (dict "name" $.Values.s3.existingSecret)) }}
    {{- end }}
    {{- with $from }}
    envFrom:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    securityContext:
      {{- toYaml ($.Values.securityContext | default dict) | nindent 6 }}
    {{- with $.Values.jobResources }}
    resources:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- $mounts := list }}
    {{- $volumes := list }}
    {{- if .claim }}
    {{- $mounts = append $mounts (dict "name" "files" "mountPath" .path) }}
    {{- $volumes = append $volumes (dict "name" "files" "persistentVolumeClaim" (dict "claimName" .claim)) }}
    {{- end }}
    {{- if $auth }}
    {{- $mounts = append $mounts (dict "name" "auth" "mountPath" "/etc/trivet/auth" "readOnly" true) }}
    {{- $volumes = append $volumes (dict "name" "auth" "secret" (dict "secretName" (include "trivet.passwordSecret" $))) }}
    {{- end }}
    {{- if include "trivet.portHasTLS" $ }}
    {{- $mounts = append $mounts (dict "name" "tls" "mountPath" "/etc/trivet/tls" "readOnly" true) }}
    {{- $volumes = append $volumes (dict "name" "tls" "secret" (dict "secretName" (include "trivet.tlsSecret" $) "optional" (not (empty .early)))) }}
    {{- end }}
    {{- if and .s3 $.Values.s3.caSecret }}
    {{- $mounts = append $mounts (dict "name" "s3-ca" "mountPath" "/etc/trivet/s3" "readOnly" true) }}
    {{- $volumes = append $volumes (dict "name" "s3-ca" "secret" (dict "secretName" $.Values.s3.caSecret)) }}
    {{- end }}
    {{- with concat $mounts ($jobs.extraVolumeMounts | default list) }}
    volumeMounts:
      {{- toYaml . | nindent 6 }}
    {{- end }}
{{- with concat $volumes ($jobs.extraVolumes | default list) }}
volumes:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* How a monitor logs in, without which /metrics names no queues. */}}
{{- define "trivet.scrapeLogin" -}}
{{- if or .Values.auth.enabled .Values.metrics.loginSecret }}
basicAuth:
  {{- with .Values.metrics.loginSecret }}
  username: {name: {{ . }}, key: username}
  password: {name: {{ . }}, key: password}
  {{- else }}
  username: {name: {{ include "trivet.fullname" . }}-metrics, key: username}
  password: {name: {{ include "trivet.passwordSecret" . }}, key: {{ .Values.auth.passwordKey | quote }}}
  {{- end }}
{{- if .Values.tls.enabled }}
{{- $secret := include "trivet.tlsSecret" . }}
scheme: https
tlsConfig:
  serverName: {{ include "trivet.fullname" . }}-0.{{ include "trivet.peersDomain" . }}
  ca: {secret: {name: {{ $secret }}, key: ca.crt}}
  {{- if eq .Values.tls.authClients "yes" }}
  cert: {secret: {name: {{ $secret }}, key: tls.crt}}
  keySecret: {name: {{ $secret }}, key: tls.key}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
