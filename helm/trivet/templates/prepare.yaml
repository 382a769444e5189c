{{- if .Values.prepare.enabled }}
{{- $full := include "trivet.fullname" . }}
{{- $secrets := include "trivet.madeSecrets" . | fromYamlArray }}
{{- $password := include "trivet.madePassword" . }}
{{- $made := or $secrets $password }}
{{- $before := "pre-install,pre-upgrade,pre-rollback" }}
{{- $rights := dict "helm.sh/hook" (ternary (print $before ",post-install") $before (not (or .Values.restore.offline (empty .Values.restore.source)))) "helm.sh/hook-weight" "-10" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $pods := list }}
{{- $claims := list }}
{{- range $i := until 9 }}
{{- $pods = append $pods (printf "%s-%d" $full $i) }}
{{- $claims = append $claims (printf "data-%s-%d" $full $i) }}
{{- end }}
# What the Job below may do, and a restore, while they run.
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "trivet.metadata" (dict "root" . "suffix" "-prepare" "annotations" (merge (dict) $rights (.Values.serviceAccount.annotations | default dict))) | nindent 2 }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "trivet.metadata" (dict "root" . "suffix" "-prepare" "annotations" $rights) | nindent 2 }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $full }}], verbs: [get, patch, delete]}
  {{- if $made }}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ $full }}], verbs: [get, patch]}
  {{- end }}
  - {apiGroups: [""], resources: [pods], resourceNames: {{ toJson $pods }}, verbs: [get{{ if $password }}, patch{{ end }}]}
  {{- if or (include "trivet.backupClaim" .) (include "trivet.firstClaim" .) }}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [create]}
  {{- end }}
  {{- if include "trivet.backupClaim" . }}
  - {apiGroups: [""], resources: [persistentvolumeclaims], resourceNames: [{{ $full }}-backup], verbs: [get]}
  {{- end }}
  {{- if .Values.persistence.enabled }}
  - {apiGroups: [""], resources: [persistentvolumeclaims], resourceNames: {{ toJson $claims }}, verbs: [get, patch]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "trivet.metadata" (dict "root" . "suffix" "-prepare" "annotations" $rights) | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $full }}-prepare
subjects:
  - kind: ServiceAccount
    name: {{ $full }}-prepare
    namespace: {{ .Release.Namespace }}
{{- if and $password .Values.auth.password }}
---
# The password that the Job is to change to.
apiVersion: v1
kind: Secret
metadata:
  {{- include "trivet.metadata" (dict "root" . "suffix" "-prepare" "annotations" $rights) | nindent 2 }}
type: Opaque
data:
  password: {{ .Values.auth.password | b64enc }}
{{- end }}
---
# Refuses a scale-down or rollout that would lose the quorum, creates missing secrets,
# changes the password and expands the volumes. A rollback runs the Job of the
# revision that it goes back to.
apiVersion: batch/v1
kind: Job
metadata:
  {{- $hook := dict "helm.sh/hook" $before "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" "helm.sh/hook-output-log-policy" "hook-failed" }}
  {{- include "trivet.metadata" (dict "root" . "suffix" "-prepare" "component" "job" "annotations" $hook) | nindent 2 }}
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 600
  activeDeadlineSeconds: 280
  template:
    {{- $args := list "kubernetes" "prepare" $full "--replicas" (toString .Values.replicas) }}
    {{- if or .Values.recover.pod (not .Values.scaleDown.check) }}
    {{- $args = append $args "--check-scale=false" }}
    {{- end }}
    {{- if .Values.persistence.enabled }}
    {{- $args = concat $args (list "--storage" .Values.persistence.size) }}
    {{- end }}
    {{- with include "trivet.backupClaim" . }}
    {{- $args = concat $args (list "--claim" .) }}
    {{- end }}
    {{- with include "trivet.firstClaim" . }}
    {{- $args = concat $args (list "--first-claim" .) }}
    {{- end }}
    {{- if $made }}
    {{- $args = concat $args (list "--secret" $full) }}
    {{- end }}
    {{- with $secrets }}
    {{- $args = concat $args (list "--make" (join "," .)) }}
    {{- end }}
    {{- with $password }}
    {{- $args = concat $args (list "--password-key" .) }}
    {{- end }}
    {{- if and $password .Values.auth.keepOldPassword }}
    {{- $args = append $args "--keep-old-password" }}
    {{- end }}
    {{- $env := list }}
    {{- if and $password .Values.auth.password }}
    {{- $env = list (dict "name" "TRIVET_NEW_PASSWORD" "valueFrom" (dict "secretKeyRef" (dict "name" (print $full "-prepare") "key" "password"))) }}
    {{- end }}
    {{- if not (include "trivet.paused" .) }}
    {{- /* An older image ignores a variable that it does not know, but fails at a flag. */}}
    {{- $env = append $env (dict "name" "TRIVET_POD_TEMPLATE" "value" (include "trivet.podChecksum" .)) }}
    {{- end }}
    {{- $addr := list }}
    {{- range include "trivet.podNames" . | fromYamlArray }}
    {{- $addr = append $addr (printf "%s.%s:%s" . (include "trivet.peersDomain" $) (include "trivet.port" $)) }}
    {{- end }}
    {{- $addr = append $addr (include "trivet.serviceAddress" .) }}
    {{- include "trivet.jobPod" (dict "root" . "args" $args "addr" (join "," $addr) "account" (print $full "-prepare") "env" $env "early" true) | nindent 4 }}
{{- end }}
