{{- with .Values.metrics.serviceMonitor }}
{{- $monitor := . }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "trivet.metadata" (dict "root" $ "labels" .labels) | nindent 2 }}
spec:
  # The headless Service also has the pods that are not ready.
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ include "trivet.name" $ }}
      app.kubernetes.io/instance: {{ $.Release.Name }}
      app.kubernetes.io/component: peers
  endpoints:
    - port: http
      path: /metrics
      interval: {{ .interval }}
      {{- with include "trivet.scrapeLogin" $ | trim }}
      {{- . | nindent 6 }}
      {{- end }}
      {{- range $key := list "scrapeTimeout" "relabelings" "metricRelabelings" }}
      {{- with get $monitor $key }}
      {{- dict $key . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
{{- end }}
{{- end }}
{{- with .Values.metrics.podMonitor }}
{{- $monitor := . }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "trivet.metadata" (dict "root" $ "labels" .labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "trivet.selectorLabels" $ | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      path: /metrics
      interval: {{ .interval }}
      {{- with include "trivet.scrapeLogin" $ | trim }}
      {{- . | nindent 6 }}
      {{- end }}
      {{- range $key := list "scrapeTimeout" "relabelings" "metricRelabelings" }}
      {{- with get $monitor $key }}
      {{- dict $key . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
{{- end }}
{{- end }}
{{- with .Values.metrics.prometheusRule }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "trivet.metadata" (dict "root" $ "labels" .labels) | nindent 2 }}
spec:
  groups:
    {{- include "trivet.tunedGroups" $ | nindent 4 }}
{{- end }}
{{- end }}
{{- with .Values.metrics.dashboard }}
{{- if .enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "trivet.metadata" (dict "root" $ "suffix" "-dashboard" "labels" .labels "annotations" .annotations) | nindent 2 }}
data:
  trivet.json: |-
    {{- $.Files.Get "files/dashboard.json" | nindent 4 }}
{{- end }}
{{- end }}
{{- if and .Values.auth.enabled (not .Values.metrics.loginSecret) (or (.Values.metrics.serviceMonitor).enabled (.Values.metrics.podMonitor).enabled) }}
---
# A monitor takes the user name only from a Secret, and auth.existingSecret may have none.
apiVersion: v1
kind: Secret
metadata:
  {{- include "trivet.metadata" (dict "root" . "suffix" "-metrics") | nindent 2 }}
type: Opaque
data:
  username: {{ b64enc "default" }}
{{- end }}
