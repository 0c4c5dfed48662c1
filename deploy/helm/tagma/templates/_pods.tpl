{{/* Parts that the pods of servers and jobs share. `settings` is the pod's section of the values. */}}

{{- define "tagma.podSettings" -}}
serviceAccountName: {{ include "tagma.serviceAccount" .root }}
automountServiceAccountToken: false
# Service links would set variables named TAGMA_…, which Tagma reads as settings.
enableServiceLinks: false
securityContext: {{- toYaml .root.Values.podSecurityContext | nindent 2 }}
{{- with .root.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
{{- range $key := list "priorityClassName" "nodeSelector" "tolerations" "affinity" }}
{{- with get $.settings $key }}
{{ toYaml (dict $key .) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "tagma.containerSettings" -}}
{{- $image := .root.Values.image -}}
{{- $tag := printf ":%s" ($image.tag | default .root.Chart.AppVersion) -}}
image: "{{ $image.repository }}{{ ternary $tag (printf "@%s" $image.digest) (empty $image.digest) }}"
imagePullPolicy: {{ $image.pullPolicy }}
securityContext: {{- toYaml .root.Values.securityContext | nindent 2 }}
resources: {{- toYaml .settings.resources | nindent 2 }}
{{- end }}

{{/* The source of a temporary volume with this size limit, which may be empty. */}}
{{- define "tagma.emptyDir" -}}
{{ toJson (ternary (dict) (dict "sizeLimit" .) (empty .)) }}
{{- end }}

{{/* The bytes in a size such as 20Gi, 20G or 16GiB. */}}
{{- define "tagma.bytes" -}}
{{- $size := upper . }}
{{- $bytes := regexFind "^[0-9.]+" $size | float64 }}
{{- range until (get (dict "K" 1 "M" 2 "G" 3 "T" 4) (regexFind "[KMGT]" $size) | default 0) }}
{{- $bytes = mulf $bytes (ternary 1024 1000 (contains "I" $size)) }}
{{- end }}
{{- $bytes }}
{{- end }}

{{/* The affinity in `settings`, plus the rule that keeps a component's pods on separate nodes. */}}
{{- define "tagma.separateNodes" -}}
{{- $affinity := deepCopy (.settings.affinity | default dict) }}
{{- $anti := $affinity.podAntiAffinity | default dict }}
{{- $key := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $selector := dict "matchLabels" (include "tagma.selector" . | fromYaml) }}
{{- $rule := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
{{- $_ := set $anti $key (append (get $anti $key | default list) $rule) }}
{{- toYaml (set $affinity "podAntiAffinity" $anti) }}
{{- end }}

{{- define "tagma.bucketArgs" -}}
{{- with .Values.s3.region }}
- --s3-region={{ . }}
{{- end }}
{{- with .Values.s3.endpoint }}
- --s3-endpoint={{ . }}
{{- end }}
{{- if .Values.s3.pathStyle }}
- --s3-path-style
{{- end }}
{{- if .Values.s3.allowHttp }}
- --s3-allow-http
{{- end }}
{{- with .Values.s3.encryption }}
- --s3-encryption={{ . }}
{{- end }}
{{- end }}

{{- define "tagma.bucketCredentials" -}}
{{- with .Values.s3.existingSecret -}}
envFrom:
  - secretRef: {name: {{ . }}}
{{- end }}
{{- end }}

{{/* The environment of the `tagma` client. `endpoint` is the URL to connect to. */}}
{{- define "tagma.clientEnv" -}}
- {name: TAGMA_ENDPOINT, value: {{ .endpoint | quote }}}
{{- if .root.Values.tls.enabled }}
- {name: TAGMA_CA_CERT, value: /etc/tagma/tls/ca.crt}
{{- end }}
{{- if .root.Values.auth.enabled }}
- {name: TAGMA_TOKEN_FILE, value: /etc/tagma/admin/token}
{{- end }}
{{- end }}

{{- define "tagma.jobLabels" -}}
{{ include "tagma.selector" (dict "root" . "component" "job") }}
{{- with .Values.jobs.podLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "tagma.jobMetadata" -}}
labels: {{- include "tagma.jobLabels" . | nindent 2 }}
{{- with .Values.jobs.podAnnotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/*
The spec of a pod that runs client commands as the admin, one after the other. `commands` is a list
of {name, args}. Optional: `backupClaim` is mounted at /mnt/backup; `usesBucket` adds credentials.
*/}}
{{- define "tagma.clientPod" -}}
{{- $root := .root -}}
{{- $pod := dict "root" $root "settings" $root.Values.jobs -}}
{{ include "tagma.podSettings" $pod }}
restartPolicy: Never
{{- range $group := list (list "initContainers" (initial .commands)) (list "containers" (list (last .commands))) }}
{{- with last $group }}
{{ first $group }}:
  {{- range . }}
  - name: {{ .name }}
    {{- include "tagma.containerSettings" $pod | nindent 4 }}
    terminationMessagePolicy: FallbackToLogsOnError
    args: {{- toYaml .args | nindent 6 }}
    env: {{- include "tagma.clientEnv" (dict "root" $root "endpoint" (include "tagma.endpoint" $root)) | nindent 6 }}
    {{- if $.usesBucket }}
    {{- include "tagma.bucketCredentials" $root | nindent 4 }}
    {{- end }}
    volumeMounts:
      {{- if $root.Values.tls.enabled }}
      - {name: tls, mountPath: /etc/tagma/tls, readOnly: true}
      {{- end }}
      {{- if $root.Values.auth.enabled }}
      - {name: admin, mountPath: /etc/tagma/admin, readOnly: true}
      {{- end }}
      {{- if $.backupClaim }}
      - {name: backup, mountPath: /mnt/backup}
      {{- end }}
  {{- end }}
{{- end }}
{{- end }}
volumes:
  {{- if $root.Values.tls.enabled }}
  - name: tls
    secret:
      secretName: {{ include "tagma.tlsSecret" $root }}
      items: [{key: ca.crt, path: ca.crt}]
  {{- end }}
  {{- if $root.Values.auth.enabled }}
  - name: admin
    secret:
      secretName: {{ include "tagma.adminSecret" $root }}
      items: [{key: token, path: token}]
      defaultMode: 0440
  {{- end }}
  {{- with .backupClaim }}
  - name: backup
    persistentVolumeClaim: {claimName: {{ . }}}
  {{- end }}
{{- end }}
