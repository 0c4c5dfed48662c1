{{- $ingress := .Values.ingress }}
{{- if $ingress.enabled }}
{{- $protocol := dict "nginx.ingress.kubernetes.io/backend-protocol" (ternary "GRPCS" "GRPC" .Values.tls.enabled) "nginx.ingress.kubernetes.io/proxy-body-size" "0" }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "tagma.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tagma.labels" . | nindent 4 }}
  annotations: {{- mergeOverwrite $protocol $ingress.annotations | toYaml | nindent 4 }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ . }}
  {{- end }}
  tls:
    - hosts: [{{ $ingress.host | quote }}]
      {{- with $ingress.tlsSecret }}
      secretName: {{ . }}
      {{- end }}
  rules:
    - host: {{ $ingress.host | quote }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ include "tagma.fullname" . }}
                port: {name: grpc}
{{- end }}
