{{- $fullname := include "tagma.fullname" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $fullname }}-config
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tagma.labels" . | nindent 4 }}
data:
  {{- range splitList " " (include "tagma.servers" .) }}
  {{ . }}.yaml: |
    {{- toYaml (get $.Values .).config | nindent 4 }}
  {{- end }}
{{- if eq .Values.mode "cluster" }}
{{- $peers := list }}
{{- $urls := list }}
{{- range $ordinal := until (int .Values.coordinator.replicas) }}
{{- $pod := printf "%s-coordinator-%d" $fullname $ordinal }}
{{- $url := include "tagma.nodeUrl" (dict "root" $ "component" "coordinator" "pod" $pod) }}
{{- $peers = append $peers (printf "%d=%s" (add1 $ordinal) $url) }}
{{- $urls = append $urls $url }}
{{- end }}
---
# Read only when a pod starts. Running nodes learn of membership changes from the log.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $fullname }}-peers
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tagma.labels" . | nindent 4 }}
data:
  peers: {{ join "," $peers | quote }}
  coordinators: {{ join "," $urls | quote }}
{{- end }}
