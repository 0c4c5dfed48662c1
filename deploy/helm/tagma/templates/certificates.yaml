{{/*
A certificate in the Secret `name`, and its CA in a second Secret that no pod mounts. The CA is
generated once. An upgrade issues a new certificate, valid for two years, if `hosts` have changed or
less than a year is left. Servers reload it without a restart.
*/}}
{{- define "tagma.certificate" -}}
{{- $namespace := .root.Release.Namespace }}
{{- $caName := printf "%s-ca" .name }}
{{- $ca := dict }}
{{- with (lookup "v1" "Secret" $namespace $caName).data }}
{{- $ca = buildCustomCert (get . "tls.crt") (get . "tls.key") }}
{{- else }}
{{- $ca = genCA (trunc 64 $caName) 3650 }}
{{- end }}
{{- $old := lookup "v1" "Secret" $namespace .name }}
{{- $data := $old.data | default dict }}
{{- $hosts := join "," .hosts }}
{{- $renewAfter := dig "metadata" "annotations" "tagma/renew-after" "" $old }}
{{- $hasSameHosts := eq $hosts (dig "metadata" "annotations" "tagma/hosts" "" $old) }}
{{- $hasSameCa := eq (b64enc $ca.Cert) (get $data "ca.crt") }}
{{- if not (and $hasSameHosts $hasSameCa (lt (date "2006-01-02" now) $renewAfter)) }}
{{- $issued := genSignedCert (trunc 64 .name) .addresses .hosts 730 $ca }}
{{- $data = dict "tls.crt" (b64enc $issued.Cert) "tls.key" (b64enc $issued.Key) "ca.crt" (b64enc $ca.Cert) }}
{{- $renewAfter = now | dateModify "8760h" | date "2006-01-02" }}
{{- end }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $caName }}
  namespace: {{ $namespace }}
  labels: {{- include "tagma.labels" .root | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ .name }}
  namespace: {{ $namespace }}
  labels: {{- include "tagma.labels" .root | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    tagma/hosts: {{ $hosts | quote }}
    tagma/renew-after: {{ $renewAfter | quote }}
data: {{- toYaml $data | nindent 2 }}
{{- end }}

{{- if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
{{- $service := include "tagma.fullname" . }}
{{- $qualified := printf "%s.%s" $service .Release.Namespace }}
{{- /* localhost is for `kubectl port-forward`. */}}
{{- $hosts := list (include "tagma.host" .) (printf "%s.svc" $qualified) $qualified $service "localhost" .Values.ingress.host .Values.console.ingress.host }}
{{- $hosts = concat $hosts .Values.tls.extraHosts | compact | uniq }}
{{- include "tagma.certificate" (dict "root" . "name" (include "tagma.tlsSecret" .) "hosts" $hosts "addresses" (list "127.0.0.1")) }}
{{- end }}

{{- if and (eq .Values.mode "cluster") .Values.internalTls.enabled (not .Values.internalTls.existingSecret) }}
{{- /* Wildcards, so that scaling needs no new certificate. */}}
{{- $hosts := list }}
{{- range list "coordinator" "worker" }}
{{- $hosts = append $hosts (printf "*.%s" (include "tagma.domain" (dict "root" $ "component" .))) }}
{{- end }}
{{- include "tagma.certificate" (dict "root" . "name" (include "tagma.internalTlsSecret" .) "hosts" $hosts "addresses" list) }}
{{- end }}
