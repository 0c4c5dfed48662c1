{{/* The arguments of a server, by role. */}}

{{- define "tagma.coordinatorArgs" -}}
{{- if eq .Values.mode "single" -}}
- up
{{- else -}}
- coordinator
- --id=$(POD_NAME)
- --auto-join
- --cluster={{ include "tagma.fullname" . }}.{{ .Release.Namespace }}
- --internal-listen=0.0.0.0:7710
- --advertise={{ include "tagma.nodeUrl" (dict "root" . "component" "coordinator" "pod" "$(POD_NAME)") }}
- --peers=$(PEERS)
- --worker-warmup={{ .Values.dns.cacheSeconds }}s
{{- end }}
- --listen=0.0.0.0:7700
- --shards={{ .Values.shards }}
- --timezone={{ .Values.timezone | default "UTC" }}
{{- if not .Values.autoFinalize }}
- --hold-feature-level
{{- end }}
- --key=/etc/tagma/identity/identity.key
- --shutdown-delay={{ .Values.coordinator.shutdownDelaySeconds }}s
{{- with include "tagma.erasureLogMirror" . }}
- --erasure-log-mirror={{ . }}
{{- end }}
{{- if .Values.tls.enabled }}
- --tls-cert=/etc/tagma/tls/tls.crt
- --tls-key=/etc/tagma/tls/tls.key
{{- end }}
{{- if .Values.auth.enabled }}
- --auth
- --admin-password-file=/etc/tagma/admin/password
- --admin-token-file=/etc/tagma/admin/token
{{- with include "tagma.trustedProxies" . }}
- {{ printf "--trusted-proxies=%s" . | quote }}
{{- end }}
{{- else }}
- --insecure
{{- end }}
{{- with .Values.channels.hosts }}
- {{ printf "--channel-hosts=%s" (join "," .) | quote }}
{{- end }}
{{- with .Values.channels.fileRoots }}
- {{ printf "--channel-file-roots=%s" (join "," .) | quote }}
{{- end }}
{{- if .Values.channels.existingSecret }}
- --channel-secret-dirs=/etc/tagma/channels
{{- end }}
{{- $console := .Values.console }}
- --http={{ ternary "0.0.0.0:7780" "off" $console.enabled }}
{{- if $console.ingress.enabled }}
- --http-url=https://{{ $console.ingress.host }}
{{- end }}
{{- if ($console.publicIngress).enabled }}
- --unsubscribe-url=https://{{ $console.publicIngress.host }}
- --http-hosts={{ $console.publicIngress.host }}
{{- end }}
{{- if and $console.enabled (not .Values.auth.enabled) }}
{{- $service := include "tagma.fullname" . }}
{{- $qualified := printf "%s.%s" $service .Release.Namespace }}
{{- $hosts := list $service $qualified (printf "%s.svc" $qualified) (include "tagma.host" .) }}
- --http-hosts={{ concat $hosts $console.extraHosts | join "," }}
{{- end }}
{{- if (.Values.postgres).enabled }}
- --postgres=0.0.0.0:5432
{{- end }}
{{- end }}

{{/*
The Ingress controller's addresses are not known, but are private. Other types of Service make outside
clients appear under a node's private address, so they get no default.
*/}}
{{- define "tagma.trustedProxies" -}}
{{- if kindIs "slice" .Values.auth.trustedProxies -}}
{{ join "," .Values.auth.trustedProxies }}
{{- else if and (or .Values.ingress.enabled .Values.console.ingress.enabled (.Values.console.publicIngress).enabled) (eq .Values.service.type "ClusterIP") -}}
10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10
{{- end -}}
{{- end }}

{{/* The bucket of the backups, unless the coordinators' settings name another mirror. */}}
{{- define "tagma.erasureLogMirror" -}}
{{- $backup := .Values.backup }}
{{- if and $backup.enabled $backup.mirrorErasures (not (hasKey .Values.coordinator.config "erasure-log-mirror")) }}
{{- $backup.url }}
{{- end }}
{{- end }}

{{- define "tagma.workerArgs" -}}
- worker
- --name=$(POD_NAME)
- --auto-join
- --zone=$(ZONE)
- --listen=0.0.0.0:7710
- --advertise={{ include "tagma.nodeUrl" (dict "root" . "component" "worker" "pod" "$(POD_NAME)") }}
- --coordinators=$(COORDINATORS)
{{- end }}

{{/* The Secrets that a server mounts, as a map from a directory of /etc/tagma to a Secret's name. */}}
{{- define "tagma.serverSecrets" -}}
{{- $values := .root.Values -}}
{{- if eq .component "coordinator" }}
identity: {{ include "tagma.identitySecret" .root }}
{{- if $values.tls.enabled }}
tls: {{ include "tagma.tlsSecret" .root }}
{{- end }}
{{- if $values.auth.enabled }}
admin: {{ include "tagma.adminSecret" .root }}
{{- end }}
{{- with $values.channels.existingSecret }}
channels: {{ . }}
{{- end }}
{{- end }}
{{- if and $values.internalTls.enabled (eq $values.mode "cluster") }}
internal-tls: {{ include "tagma.internalTlsSecret" .root }}
{{- end }}
{{- end }}
