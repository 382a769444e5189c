{{- $addrs := list (include "trivet.serviceAddress" .) }}
{{- if .Values.leaderService.enabled }}
{{- $addrs = append $addrs (printf "%s.%s.svc.%s:%s" (include "trivet.leaderName" .) .Release.Namespace .Values.clusterDomain (include "trivet.port" .)) }}
{{- end }}
{{- range include "trivet.podNames" . | fromYamlArray }}
{{- $addrs = append $addrs (printf "%s.%s:%s" . (include "trivet.peersDomain" $) (include "trivet.port" $)) }}
{{- end }}
# Writes and reads through every pod and every Service.
apiVersion: v1
kind: Pod
metadata:
  {{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
  {{- include "trivet.metadata" (dict "root" . "suffix" "-test" "component" "job" "annotations" $hook) | nindent 2 }}
spec:
  {{- include "trivet.jobPodSpec" (dict "root" . "args" (list "check") "addr" (join "," $addrs)) | nindent 2 }}
