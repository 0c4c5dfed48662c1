{{- define "tagma.serverSelector" -}}
matchLabels: {{- include "tagma.releaseLabels" . | nindent 2 }}
matchExpressions:
  - {key: app.kubernetes.io/component, operator: In, values: [coordinator, worker]}
{{- end }}

{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "tagma.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tagma.labels" . | nindent 4 }}
spec:
  podSelector: {{- include "tagma.serverSelector" . | nindent 4 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7710, protocol: TCP}]
      from:
        - podSelector: {{- include "tagma.serverSelector" . | nindent 12 }}
    - ports:
        - {port: 7700, protocol: TCP}
        {{- if .Values.console.enabled }}
        - {port: 7780, protocol: TCP}
        {{- end }}
        {{- if (.Values.postgres).enabled }}
        - {port: 5432, protocol: TCP}
        {{- end }}
      {{- with .Values.networkPolicy.clientsFrom }}
      from:
        - podSelector:
            matchLabels: {{- include "tagma.releaseLabels" $ | nindent 14 }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports: [{port: 7701, protocol: TCP}]
      {{- with .Values.networkPolicy.metricsFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
