{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "trivet.metadata" (dict "root" . "name" (include "trivet.serviceAccountName" .) "annotations" .Values.serviceAccount.annotations) | nindent 2 }}
automountServiceAccountToken: false
{{- end }}
{{- if .Values.leaderService.enabled }}
---
# The leader labels the pods of this release; RBAC cannot limit a patch to labels.
# The preStop hook reads the pods and the StatefulSet. The list includes pods that
# kubectl scale may add.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "trivet.metadata" (dict "root" . "suffix" "-leader") | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [pods]
    resourceNames:
      {{- range $i := until 9 }}
      - {{ include "trivet.fullname" $ }}-{{ $i }}
      {{- end }}
    verbs: [get, patch]
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ include "trivet.fullname" . }}], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "trivet.metadata" (dict "root" . "suffix" "-leader") | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "trivet.leaderName" . }}
subjects:
  - kind: ServiceAccount
    name: {{ include "trivet.serviceAccountName" . }}
    namespace: {{ .Release.Namespace }}
{{- end }}
