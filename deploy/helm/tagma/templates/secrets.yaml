{{- /* Generated once: `lookup` finds them at later upgrades, and an uninstall keeps them. */ -}}
{{- if not .Values.identityKey.existingSecret }}
{{- $name := include "tagma.identitySecret" . }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
{{- if and .Release.IsUpgrade (not $old) (lookup "v1" "Service" .Release.Namespace (include "tagma.fullname" .)) }}
{{- fail (printf "the Secret %s is missing, and the cluster cannot use a new identity key: restore the Secret, or set identityKey.existingSecret" $name) }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tagma.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  identity.key: {{ get $old "identity.key" | default (randBytes 32) | quote }}
{{- end }}
{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- $name := include "tagma.adminSecret" . }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tagma.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  password: {{ $old.password | default (randAlphaNum 24 | b64enc) | quote }}
  token: {{ $old.token | default (randAlphaNum 48 | b64enc) | quote }}
{{- end }}
