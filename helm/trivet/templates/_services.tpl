{{/* IP families of a Service. */}}
{{- define "trivet.families" -}}
{{- with .Values.ipFamilyPolicy }}
ipFamilyPolicy: {{ . }}
{{- end }}
{{- with .Values.ipFamilies }}
ipFamilies: {{ toJson . }}
{{- end }}
{{- end }}

{{/* The load balancer of a Service. */}}
{{- define "trivet.balancer" -}}
{{- if eq .type "LoadBalancer" }}
{{- with .loadBalancerClass }}
loadBalancerClass: {{ . }}
{{- end }}
{{- with .loadBalancerSourceRanges }}
loadBalancerSourceRanges:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{/* The ports for clients. A dict of root and perhaps nodePorts. */}}
{{- define "trivet.clientPorts" -}}
{{- $nodePorts := .nodePorts | default dict }}
{{- range $name, $port := include "trivet.ports" .root | fromYaml }}
- name: {{ $name }}
  port: {{ $port }}
  targetPort: {{ $name }}
  {{- with get $nodePorts $name }}
  nodePort: {{ . }}
  {{- end }}
  {{- if and (eq $name "redis") $.root.Values.appProtocol }}
  appProtocol: {{ $.root.Values.appProtocol }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The spec of a Service for clients. A dict of root, service (its values) and selector. */}}
{{- define "trivet.clientService" -}}
type: {{ .service.type }}
{{- include "trivet.families" .root }}
{{- include "trivet.balancer" .service }}
selector:
  {{- toYaml .selector | nindent 2 }}
ports:
  {{- $nodePorts := ternary dict .service.nodePorts (eq .service.type "ClusterIP") }}
  {{- include "trivet.clientPorts" (dict "root" .root "nodePorts" $nodePorts) | trim | nindent 2 }}
{{- end }}
