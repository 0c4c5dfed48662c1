{{- $backup := .Values.backup }}
{{- if $backup.enabled }}
{{- $args := list "backup" "create" ($backup.url | default "/mnt/backup/backups") "--output=json" }}
{{- with $backup.maxAge }}
{{- $args = append $args (printf "--max-age=%s" .) }}
{{- end }}
{{- if $backup.url }}
{{- $args = concat $args (include "tagma.bucketArgs" . | fromYamlArray) }}
{{- end }}
{{- $commands := list (dict "name" "backup" "args" $args) }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "tagma.fullname" . }}-backup
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tagma.labels" . | nindent 4 }}
spec:
  schedule: {{ $backup.schedule | quote }}
  timeZone: {{ .Values.timezone | default "UTC" }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # An interrupted backup resumes where it stopped.
      backoffLimit: 3
      template:
        metadata: {{- include "tagma.jobMetadata" . | nindent 10 }}
        spec: {{- include "tagma.clientPod" (dict "root" . "commands" $commands "backupClaim" $backup.existingClaim "usesBucket" $backup.url) | nindent 10 }}
{{- end }}
