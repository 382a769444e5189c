{{- if (.Values.ingress).enabled }}
{{- $ingress := .Values.ingress }}
{{- $full := include "trivet.fullname" . }}
{{- /* With a certificate, a node takes no login from another machine without TLS. */}}
{{- $scheme := ternary "https" "http" .Values.tls.enabled }}
{{- $pod := ternary (dict "trivet.dev/role" "leader") (dict "statefulset.kubernetes.io/pod-name" (print $full "-0")) .Values.leaderService.enabled }}
# One pod, because only the node that took a login knows it.
apiVersion: v1
kind: Service
metadata:
  {{- include "trivet.metadata" (dict "root" . "suffix" "-console" "component" "console" "annotations" $ingress.serviceAnnotations) | nindent 2 }}
spec:
  {{- include "trivet.families" . | replace "\n" "\n  " }}
  selector:
    {{- toYaml (merge $pod (include "trivet.selectorLabels" . | fromYaml)) | nindent 4 }}
  ports:
    - {name: {{ $scheme }}, port: 8379, targetPort: http, appProtocol: {{ $scheme }}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- $backend := ternary (dict "nginx.ingress.kubernetes.io/backend-protocol" "HTTPS") dict .Values.tls.enabled }}
  {{- include "trivet.metadata" (dict "root" . "suffix" "-console" "component" "console" "annotations" (merge (dict) ($ingress.annotations | default dict) $backend)) | nindent 2 }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ . | quote }}
  {{- end }}
  {{- if $ingress.tls.enabled }}
  tls:
    - hosts: [{{ $ingress.host | quote }}]
      {{- with $ingress.tls.secretName }}
      secretName: {{ . | quote }}
      {{- end }}
  {{- end }}
  rules:
    - host: {{ $ingress.host | quote }}
      http:
        # Only the page and its data. /metrics and /readyz answer without a login.
        paths:
          {{- range $path := list "/" "/console" "/api" "/queues" }}
          - path: {{ $path }}
            pathType: {{ ternary "Exact" "Prefix" (eq $path "/") }}
            backend: {service: {name: {{ $full }}-console, port: {name: {{ $scheme }}}}}
          {{- end }}
{{- end }}
