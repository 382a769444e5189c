{{- if include "trivet.firstClaim" . }}
{{- $r := .Values.restore }}
{{- $full := include "trivet.fullname" . }}
{{- $s3 := hasPrefix "s3://" $r.source }}
{{- $source := ternary $r.source (printf "/restore/%s" (trimPrefix "/" $r.source)) $s3 }}
{{- $args := list "serve" "--name" (print $full "-0") "--data" "/data" "--bootstrap-expect" "1" "--restore" $source }}
{{- with $r.at }}
{{- $args = concat $args (list "--restore-at" .) }}
{{- end }}
{{- with $r.users }}
{{- $args = concat $args (list "--restore-users" .) }}
{{- end }}
{{- with .Values.server.maxLevel | toString | replace "<nil>" "" }}
{{- $args = concat $args (list "--max-level" .) }}
{{- end }}
{{- $claim := ternary "" $r.existingClaim $s3 }}
{{- $pod := include "trivet.jobPod" (dict "root" . "args" $args "s3" $s3 "claim" $claim "path" "/restore" "account" (print $full "-prepare")) | fromYaml }}
{{- $container := first $pod.spec.containers }}
{{- $volume := dict "name" "data" "persistentVolumeClaim" (dict "claimName" (printf "data-%s-0" $full)) }}
{{- $_ := set $pod.spec "volumes" (append ($pod.spec.volumes | default list) $volume) }}
{{- $_ = set $container "volumeMounts" (append ($container.volumeMounts | default list) (dict "name" "data" "mountPath" "/data")) }}
{{- $_ = set $container "resources" dict }}
{{- if .Values.resources }}
{{- $_ = set $container "resources" (include "trivet.resources" . | fromYaml) }}
{{- end }}
{{- /* The volume may be bound to the machine or zone on which this pod runs. */}}
{{- with (.Values.affinity).nodeAffinity }}
{{- $_ = set $pod.spec "affinity" (dict "nodeAffinity" .) }}
{{- end }}
# Fills the first pod's volume before the nodes start. The others copy from that pod.
apiVersion: batch/v1
kind: Job
metadata:
  {{- $hook := dict "helm.sh/hook" "pre-install" "helm.sh/hook-weight" "10" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" "helm.sh/hook-output-log-policy" "hook-failed" }}
  {{- include "trivet.metadata" (dict "root" . "suffix" "-restore" "component" "job" "annotations" $hook) | nindent 2 }}
spec:
  backoffLimit: 1
  template:
    {{- toYaml $pod | nindent 4 }}
{{- end }}
