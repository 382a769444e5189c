{{- if .Values.networkPolicy.enabled }}
{{- $own := dict "podSelector" (dict "matchLabels" (dict "app.kubernetes.io/name" (include "trivet.name" .) "app.kubernetes.io/instance" .Release.Name)) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "trivet.metadata" (dict "root" .) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "trivet.selectorLabels" . | nindent 6 }}
  policyTypes: [Ingress{{ if .Values.networkPolicy.egress.enabled }}, Egress{{ end }}]
  ingress:
    # Clients, and the release's own Jobs.
    - ports:
        {{- range $name, $_ := include "trivet.ports" . | fromYaml }}
        - {port: {{ $name }}}
        {{- end }}
      {{- with .Values.networkPolicy.clients }}
      from:
        {{- toYaml (append . $own) | nindent 8 }}
      {{- end }}
    # Probes and metrics.
    - ports:
        - {port: http}
      {{- with .Values.networkPolicy.monitoring }}
      from:
        {{- toYaml (append . $own) | nindent 8 }}
      {{- end }}
    # Nodes among themselves.
    - ports:
        - {port: peer}
        - {port: gossip-tcp}
        - {port: gossip-udp, protocol: UDP}
      from:
        - podSelector:
            matchLabels:
              {{- include "trivet.selectorLabels" . | nindent 14 }}
    {{- with .Values.networkPolicy.extraIngress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- if .Values.networkPolicy.egress.enabled }}
  egress:
    # Nodes among themselves.
    - to:
        - podSelector:
            matchLabels:
              {{- include "trivet.selectorLabels" . | nindent 14 }}
    - ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
    {{- if .Values.leaderService.enabled }}
    # The API server, for the label of the leader's pod.
    - ports:
        - {port: 443}
        - {port: 6443}
    {{- end }}
    {{- with .Values.networkPolicy.egress.extra }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- end }}
{{- end }}
