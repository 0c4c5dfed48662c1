{{- $fullname := include "tagma.fullname" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $fullname }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tagma.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- if (.Values.postgres).enabled }}
  # A cancel request is a connection of its own, and must reach the coordinator that runs the query.
  sessionAffinity: ClientIP
  {{- end }}
  selector: {{- include "tagma.selector" (dict "root" . "component" "coordinator") | nindent 4 }}
  ports:
    - name: grpc
      port: {{ .Values.service.port }}
      targetPort: grpc
      appProtocol: {{ ternary "https" "kubernetes.io/h2c" .Values.tls.enabled }}
    {{- if .Values.console.enabled }}
    - name: console
      port: {{ .Values.console.port }}
      targetPort: console
      appProtocol: {{ ternary "https" "http" .Values.tls.enabled }}
    {{- end }}
    {{- if (.Values.postgres).enabled }}
    - name: postgres
      port: {{ .Values.postgres.port | default 5432 }}
      targetPort: postgres
    {{- end }}
{{- range $component := splitList " " (include "tagma.servers" .) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $fullname }}-{{ $component }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "tagma.labels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
spec:
  clusterIP: None
  # Nodes must reach each other in order to become ready, and while they hand over.
  publishNotReadyAddresses: true
  selector: {{- include "tagma.selector" (dict "root" $ "component" $component) | nindent 4 }}
  ports:
    - {name: metrics, port: 7701, targetPort: metrics}
    {{- if eq $.Values.mode "cluster" }}
    - {name: internal, port: 7710, targetPort: internal}
    {{- end }}
{{- end }}
