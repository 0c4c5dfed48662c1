{{- $fullname := include "tagma.fullname" . }}
{{- $monitoring := .Values.monitoring }}
{{- if $monitoring.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $fullname }}
  namespace: {{ .Release.Namespace }}
  labels: {{- mergeOverwrite (include "tagma.labels" . | fromYaml) $monitoring.serviceMonitor.labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "tagma.releaseLabels" . | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ $monitoring.serviceMonitor.interval }}
      # Without this, the target's `service` label would replace that of the RPC metrics.
      honorLabels: true
      # The alert rules and the dashboard use these two labels.
      relabelings:
        - targetLabel: tagma_cluster
          replacement: {{ .Release.Namespace }}/{{ $fullname }}
        - targetLabel: component
          sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
{{- end }}
{{- if $monitoring.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $fullname }}
  namespace: {{ .Release.Namespace }}
  labels: {{- mergeOverwrite (include "tagma.labels" . | fromYaml) $monitoring.prometheusRule.labels | toYaml | nindent 4 }}
spec: {{- .Files.Get "files/alerts.yaml" | nindent 2 }}
{{- end }}
{{- if $monitoring.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $fullname }}-dashboard
  namespace: {{ .Release.Namespace }}
  labels: {{- mergeOverwrite (include "tagma.labels" . | fromYaml) $monitoring.dashboard.labels | toYaml | nindent 4 }}
data:
  tagma.json: |
    {{- .Files.Get "files/dashboard.json" | nindent 4 }}
{{- end }}
