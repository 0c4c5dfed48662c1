{{/* Names, labels and addresses. `root` is the chart's context, and `component` a kind of pod. */}}

{{- define "tagma.fullname" -}}
{{- $name := ternary .Release.Name (printf "%s-tagma" .Release.Name) (contains "tagma" .Release.Name) -}}
{{- .Values.fullnameOverride | default $name -}}
{{- end }}

{{- define "tagma.releaseLabels" -}}
app.kubernetes.io/name: tagma
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "tagma.selector" -}}
{{ include "tagma.releaseLabels" .root }}
app.kubernetes.io/component: {{ .component }}
{{- end }}

{{- define "tagma.labels" -}}
{{ include "tagma.releaseLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* The components that have a StatefulSet, separated by spaces. */}}
{{- define "tagma.servers" -}}
{{- ternary "coordinator" "coordinator worker" (eq .Values.mode "single") -}}
{{- end }}

{{- define "tagma.serviceAccount" -}}
{{- $account := .Values.serviceAccount -}}
{{- $account.name | default (ternary (include "tagma.fullname" .) "default" $account.create) -}}
{{- end }}

{{- define "tagma.identitySecret" -}}
{{- .Values.identityKey.existingSecret | default (printf "%s-identity" (include "tagma.fullname" .)) -}}
{{- end }}

{{- define "tagma.adminSecret" -}}
{{- .Values.auth.existingSecret | default (printf "%s-admin" (include "tagma.fullname" .)) -}}
{{- end }}

{{- define "tagma.tlsSecret" -}}
{{- .Values.tls.existingSecret | default (printf "%s-tls" (include "tagma.fullname" .)) -}}
{{- end }}

{{- define "tagma.internalTlsSecret" -}}
{{- .Values.internalTls.existingSecret | default (printf "%s-internal-tls" (include "tagma.fullname" .)) -}}
{{- end }}

{{/* The claim that holds the object store. Empty for a bucket, and for a single pod's own volume. */}}
{{- define "tagma.storeClaim" -}}
{{- if .Values.store.existingClaim -}}
{{- .Values.store.existingClaim -}}
{{- else if and (not .Values.store.url) (eq .Values.mode "cluster") -}}
{{- include "tagma.fullname" . }}-store
{{- end -}}
{{- end }}

{{/* The value of --store. A subdirectory, because the root of a volume may contain lost+found. */}}
{{- define "tagma.store" -}}
{{- .Values.store.url | default (ternary "" "/mnt/store/objects" (empty (include "tagma.storeClaim" .))) -}}
{{- end }}

{{/* The DNS name of the client Service. */}}
{{- define "tagma.host" -}}
{{- include "tagma.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.dns.clusterDomain -}}
{{- end }}

{{- define "tagma.endpoint" -}}
{{- ternary "https" "http" .Values.tls.enabled }}://{{ include "tagma.host" . }}:{{ .Values.service.port -}}
{{- end }}

{{/* The DNS name of a component's headless Service. */}}
{{- define "tagma.domain" -}}
{{- include "tagma.fullname" .root }}-{{ .component }}.{{ .root.Release.Namespace }}.svc.{{ .root.Values.dns.clusterDomain -}}
{{- end }}

{{/* The URL at which other nodes reach `pod`. */}}
{{- define "tagma.nodeUrl" -}}
{{- ternary "https" "http" .root.Values.internalTls.enabled }}://{{ .pod }}.{{ include "tagma.domain" . }}:7710
{{- end }}
