{{- with include "trivet.usersFile" . }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "trivet.metadata" (dict "root" $ "suffix" "-users") | nindent 2 }}
type: Opaque
data:
  users.acl: {{ b64enc . }}
{{- end }}
