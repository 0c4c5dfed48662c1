{{- /*
Before the StatefulSets change, `scale` drains and removes surplus pods, and lets new pods join.
Afterwards, `configure` sets the replication factor and waits until all pods are members.
*/ -}}
{{- if eq .Values.mode "cluster" }}
{{- $timeout := printf "--request-timeout=%ds" (int .Values.jobs.timeoutSeconds) }}
{{- $coordinators := printf "--coordinators=%d" (int .Values.coordinator.replicas) }}
{{- $workers := printf "--workers=%d" (int .Values.worker.replicas) }}
{{- $scale := list "cluster" "scale" $coordinators $workers $timeout }}
{{- $replicate := list "cluster" "replicate" (toString .Values.replication) $timeout }}
{{- $before := dict "name" "scale" "events" "pre-upgrade,pre-rollback" "commands" (list (dict "name" "scale" "args" $scale)) }}
{{- $after := dict "name" "configure" "events" "post-install,post-upgrade,post-rollback" "commands" (list (dict "name" "replicate" "args" $replicate) (dict "name" "scale" "args" (append $scale "--wait"))) }}
{{- range ternary (list $before $after) (list $after) .Values.jobs.preUpgradeScale }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "tagma.fullname" $ }}-{{ .name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "tagma.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ .events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 2
  activeDeadlineSeconds: {{ $.Values.jobs.timeoutSeconds }}
  template:
    metadata: {{- include "tagma.jobMetadata" $ | nindent 6 }}
    spec: {{- include "tagma.clientPod" (dict "root" $ "commands" .commands) | nindent 6 }}
{{- end }}
{{- end }}
