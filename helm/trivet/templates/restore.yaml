{{- with and (not .Values.restore.offline) .Values.restore.source }}
# Fills the cluster at its first install. A cluster that has data is refused, unless
# it is this backup's: then the Job does nothing.
apiVersion: batch/v1
kind: Job
metadata:
  {{- $hook := dict "helm.sh/hook" "post-install" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
  {{- include "trivet.metadata" (dict "root" $ "suffix" "-restore" "component" "job" "annotations" $hook) | nindent 2 }}
spec:
  # The nodes may still be starting.
  backoffLimit: 8
  template:
    {{- $s3 := hasPrefix "s3://" . }}
    {{- $source := ternary . (printf "/restore/%s" (trimPrefix "/" .)) $s3 }}
    {{- $claim := ternary "" $.Values.restore.existingClaim $s3 }}
    {{- $full := include "trivet.fullname" $ }}
    {{- $args := list "kubernetes" "restore" $full $source }}
    {{- with $.Values.restore.users }}
    {{- $args = append $args (ternary "--users" "--skip-users" (eq . "take")) }}
    {{- end }}
    {{- include "trivet.jobPod" (dict "root" $ "args" $args "s3" $s3 "claim" $claim "path" "/restore" "account" (print $full "-prepare")) | nindent 4 }}
{{- end }}
