{{- if and .Values.podDisruptionBudget.enabled (eq .Values.mode "cluster") }}
{{- range list "coordinator" "worker" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "tagma.fullname" $ }}-{{ . }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "tagma.labels" $ | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "tagma.selector" (dict "root" $ "component" .) | nindent 6 }}
{{- end }}
{{- end }}
