{{- $full := include "trivet.fullname" . }}
{{- $selector := include "trivet.selectorLabels" . | fromYaml }}
# The pods' names among themselves, also before they are ready, and for metrics.
apiVersion: v1
kind: Service
metadata:
  {{- include "trivet.metadata" (dict "root" . "suffix" "-peers" "component" "peers") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  {{- include "trivet.families" . | replace "\n" "\n  " }}
  selector:
    {{- toYaml $selector | nindent 4 }}
  ports:
    {{- include "trivet.clientPorts" (dict "root" .) | trim | nindent 4 }}
    - {name: http, port: 8379, targetPort: http}
    - {name: peer, port: 7379, targetPort: peer}
    - {name: gossip-tcp, port: 7946, targetPort: gossip-tcp}
    - {name: gossip-udp, port: 7946, targetPort: gossip-udp, protocol: UDP}
---
# For plain clients: any ready pod.
apiVersion: v1
kind: Service
metadata:
  {{- include "trivet.metadata" (dict "root" . "component" "clients" "annotations" .Values.service.annotations) | nindent 2 }}
spec:
  {{- include "trivet.clientService" (dict "root" . "service" .Values.service "selector" $selector) | nindent 2 }}
  {{- if .Values.service.preferSameZone }}
  {{- $version := .Capabilities.KubeVersion.Version }}
  {{- if semverCompare "<1.31.0-0" $version }}
  {{- fail "service.preferSameZone needs Kubernetes 1.31 or newer" }}
  {{- end }}
  trafficDistribution: {{ semverCompare ">=1.35.0-0" $version | ternary "PreferSameZone" "PreferClose" }}
  {{- end }}
---
# For people and scalers, not for clients: any ready pod.
apiVersion: v1
kind: Service
metadata:
  {{- include "trivet.metadata" (dict "root" . "suffix" "-http" "component" "http") | nindent 2 }}
spec:
  {{- include "trivet.families" . | replace "\n" "\n  " }}
  selector:
    {{- toYaml $selector | nindent 4 }}
  ports:
    - {name: http, port: 8379, targetPort: http}
{{- if .Values.leaderService.enabled }}
---
# The leader, by the label that the server itself moves.
apiVersion: v1
kind: Service
metadata:
  {{- include "trivet.metadata" (dict "root" . "suffix" "-leader" "component" "leader" "annotations" .Values.leaderService.annotations) | nindent 2 }}
spec:
  {{- include "trivet.clientService" (dict "root" . "service" .Values.leaderService "selector" (merge (dict "trivet.dev/role" "leader") $selector)) | nindent 2 }}
{{- end }}
{{- if .Values.external.enabled }}
{{- range $i := until (int .Values.replicas) }}
{{- $pod := printf "%s-%d" $full $i }}
{{- $annotations := $.Values.external.annotations | default dict | toJson | replace "$(POD_NAME)" $pod | replace "$(POD_INDEX)" (toString $i) | fromJson }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "trivet.metadata" (dict "root" $ "suffix" (printf "-%d" $i) "component" "external" "annotations" $annotations) | nindent 2 }}
spec:
  type: {{ $.Values.external.type }}
  externalTrafficPolicy: Local
  # Who follows the leader to its pod must find it also while it is not ready.
  publishNotReadyAddresses: true
  {{- include "trivet.families" $ | replace "\n" "\n  " }}
  {{- include "trivet.balancer" $.Values.external | replace "\n" "\n  " }}
  selector:
    {{- toYaml (merge (dict "statefulset.kubernetes.io/pod-name" $pod) $selector) | nindent 4 }}
  ports:
    {{- range $name, $port := omit (include "trivet.ports" $ | fromYaml) "classic" }}
    - name: {{ $name }}
      port: {{ $port }}
      targetPort: {{ $name }}
      {{- if eq $.Values.external.type "NodePort" }}
      nodePort: {{ add (get (include "trivet.nodePortBases" $ | fromYaml) $name) $i }}
      {{- end }}
    {{- end }}
{{- end }}
{{- end }}
