{{- if (.Values.archive).enabled }}
{{- /* With --reuse-values, a release from before the archive lacks its defaults. */}}
{{- $a := .Values.archive }}
{{- $disk := $a.persistence | default dict }}
{{- $name := printf "%s-archive" (include "trivet.fullname" .) }}
{{- $s3 := not (empty $a.destination) }}
{{- $args := list "backup" "--follow" "--output" ($a.destination | default "/archive/") "--retain" ($a.retain | default "7d") }}
{{- $claim := ternary "" ($disk.existingClaim | default $name) $s3 }}
{{- $env := list (dict "name" "TRIVET_WORK_DIR" "value" "/work") }}
{{- if $s3 }}
{{- $env = append $env (dict "name" "TRIVET_READY_HTTP" "value" ":8379") }}
{{- end }}
{{- $pod := include "trivet.jobPod" (dict "root" . "args" $args "s3" $s3 "claim" $claim "path" "/archive" "env" $env) | fromYaml }}
{{- $container := first $pod.spec.containers }}
{{- $_ := set $pod.metadata.labels "trivet.dev/archive" $name }}
{{- $_ = set $pod.spec "restartPolicy" "Always" }}
{{- $_ = set $pod.spec "volumes" (append ($pod.spec.volumes | default list) (dict "name" "work" "emptyDir" dict)) }}
{{- $_ = set $container "volumeMounts" (append ($container.volumeMounts | default list) (dict "name" "work" "mountPath" "/work")) }}
{{- $resources := deepCopy ($a.resources | default dict) }}
{{- if eq (toString ($resources.limits).memory) "" }}
{{- /* A restore in this pod needs memory for all keys. */}}
{{- $large := gt (int64 (include "trivet.memoryLimit" .)) 1073741824 }}
{{- $_ = set $resources.limits "memory" (ternary ((.Values.resources).limits).memory "1Gi" $large) }}
{{- end }}
{{- $_ = set $container "resources" $resources }}
{{- if $s3 }}
{{- $_ = set $container "readinessProbe" (dict "httpGet" (dict "path" "/readyz" "port" 8379) "periodSeconds" 5) }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "trivet.metadata" (dict "root" . "suffix" "-archive" "component" "job") | nindent 2 }}
spec:
  replicas: 1
  # The old archiver runs until the new one has stored changes, which avoids a gap. But a volume may not attach to two machines.
  strategy: {type: {{ ternary "RollingUpdate" "Recreate" $s3 }}}
  selector:
    matchLabels: {trivet.dev/archive: {{ $name }}}
  template:
    {{- toYaml $pod | nindent 4 }}
{{- if and (not $s3) (not $disk.existingClaim) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- $keep := dict "helm.sh/resource-policy" "keep" "argocd.argoproj.io/sync-options" "Delete=false,Prune=false" }}
  {{- $meta := include "trivet.metadata" (dict "root" . "suffix" "-archive" "component" "archive" "annotations" $keep) | fromYaml }}
  {{- /* Operators delete the nodes' volumes by that label. */}}
  {{- $_ = unset $meta.labels "app.kubernetes.io/instance" }}
  {{- toYaml $meta | nindent 2 }}
spec:
  accessModes: [ReadWriteOnce]
  {{- with include "trivet.storageClass" ($disk.storageClass | default "") | trim }}
  {{ . }}
  {{- end }}
  resources:
    requests: {storage: {{ $disk.size | default (include "trivet.archiveSize" .) }}}
{{- end }}
{{- end }}
