{{- /* `helm test`: a count needs the Service, TLS, the token, a leader and a worker for every shard. */ -}}
{{- $commands := list (dict "name" "count" "args" (list "count" "TRUE")) -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "tagma.fullname" . }}-test
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tagma.jobLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
    {{- with .Values.jobs.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec: {{- include "tagma.clientPod" (dict "root" . "commands" $commands) | nindent 2 }}
