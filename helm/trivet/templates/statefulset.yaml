{{- include "trivet.validate" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "trivet.metadata" (dict "root" . "annotations" (dict "trivet.dev/pod-template" (include "trivet.podChecksum" .))) | nindent 2 }}
spec:
  serviceName: {{ include "trivet.peersName" . }}
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  updateStrategy:
    {{- if include "trivet.paused" . }}
    type: OnDelete
    {{- else }}
    type: RollingUpdate
    # Without a partition, a broken pod that is deleted during a rollout comes back unchanged.
    rollingUpdate: {partition: 0}
    {{- end }}
  {{- if .Values.persistence.enabled }}
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: {{ .Values.persistence.whenDeleted }}
    whenScaled: {{ .Values.persistence.whenScaled }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "trivet.selectorLabels" . | nindent 6 }}
  template:
    {{- include "trivet.podTemplate" . | nindent 4 }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        {{- with .Values.persistence.annotations }}
        annotations:
          {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes:
          {{- toYaml .Values.persistence.accessModes | nindent 10 }}
        {{- with include "trivet.storageClass" .Values.persistence.storageClass }}
        {{- . | nindent 8 }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
  {{- end }}
