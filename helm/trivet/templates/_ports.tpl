{{/* The ports for clients, by name. A number keeps its name, so that Services reach old and new pods in a rollout. */}}
{{- define "trivet.ports" -}}
{{- if ne (toString (.Values.classic).enabled) "false" }}
classic: 31337
{{- end }}
{{- if eq (include "trivet.port" .) "6379" }}
redis: 6379
{{- end }}
{{- if and .Values.tls.enabled (eq (int .Values.tls.port) 6380) }}
redis-tls: 6380
{{- end }}
{{- if (.Values.sentinel).enabled }}
sentinel: 26379
{{- end }}
{{- end }}

{{/* The port of --redis, which the chart's own Jobs and hooks use. */}}
{{- define "trivet.port" -}}
{{ if include "trivet.portHasTLS" . }}{{ .Values.tls.port | default 6379 }}{{ else }}6379{{ end }}
{{- end }}

{{/* Not empty if that port has TLS. */}}
{{- define "trivet.portHasTLS" -}}
{{ if and .Values.tls.enabled (not .Values.tls.keepPlain) }}true{{ end }}
{{- end }}

{{/* The first pod's node port for each port, with external.type NodePort. Each ends in 0. */}}
{{- define "trivet.nodePortBases" -}}
redis: {{ add .Values.external.nodePortBase 0 }}
redis-tls: {{ add .Values.external.nodePortBase 10 }}
sentinel: {{ add .Values.external.nodePortBase 20 }}
{{- end }}

{{/* The variables that tell clients outside Kubernetes a pod's addresses. */}}
{{- define "trivet.announceEnv" -}}
{{- $external := .Values.external }}
{{- $ports := include "trivet.ports" . | fromYaml }}
{{- $host := regexReplaceAll ":[^:]*$" ($external.announce | default "$(HOST_IP):") "" }}
{{- $addresses := dict }}
{{- range $name, $base := include "trivet.nodePortBases" . | fromYaml }}
{{- /* The pod's index is the last digit of the port. */}}
{{- $_ := set $addresses $name (printf "%s:%d$(POD_INDEX)" $host (div $base 10)) }}
{{- end }}
{{- $main := ternary "redis" "redis-tls" (hasKey $ports "redis") -}}
- {name: TRIVET_ANNOUNCE, value: {{ $external.announce | default (get $addresses $main) | quote }}}
{{- /* A load balancer has the pod's own ports, which a node announces by default. */}}
{{- if eq $external.type "NodePort" }}
{{- if and $ports.redis (hasKey $ports "redis-tls") }}
- {name: TRIVET_ANNOUNCE_TLS, value: {{ get $addresses "redis-tls" | quote }}}
{{- end }}
{{- if $ports.sentinel }}
- {name: TRIVET_ANNOUNCE_SENTINEL, value: {{ $addresses.sentinel | quote }}}
{{- end }}
{{- end }}
{{- end }}

{{- define "trivet.validatePorts" -}}
{{- $v := .Values }}
{{- if and $v.tls.enabled $v.tls.keepPlain (ne (int $v.tls.port) 6380) }}
{{- fail "tls.keepPlain leaves port 6379 without TLS: set tls.port=6380" }}
{{- end }}
{{- if and ($v.sentinel).enabled (eq (toString $v.sentinel.tls) "true") (not $v.tls.enabled) }}
{{- fail "sentinel.tls needs a certificate: set tls.enabled" }}
{{- end }}
{{- $ports := include "trivet.ports" . | fromYaml }}
{{- range $service := list "service" "leaderService" }}
{{- range $name, $_ := (get $v $service).nodePorts }}
{{- if not (hasKey $ports $name) }}
{{- fail (printf "%s.nodePorts.%s: that port is off. These are on: %s" $service $name (keys $ports | sortAlpha | join ", ")) }}
{{- end }}
{{- end }}
{{- end }}
{{- if ($v.ingress).enabled }}
{{- if not $v.ingress.host }}
{{- fail "ingress.host is empty: set the console's host name, such as trivet.example.org" }}
{{- end }}
{{- if not $v.auth.enabled }}
{{- fail "ingress.enabled without auth.enabled would give everyone who reaches the Ingress full control: enable auth" }}
{{- end }}
{{- if and $v.ingress.tls.secretName (not $v.ingress.tls.enabled) }}
{{- fail "ingress.tls.secretName needs ingress.tls.enabled" }}
{{- end }}
{{- end }}
{{- end }}
