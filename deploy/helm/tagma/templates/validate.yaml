{{- /* Rules that involve several values or the installed release. Renders nothing. */ -}}
{{- $values := .Values }}
{{- $fullname := include "tagma.fullname" . }}
{{- $isCluster := eq $values.mode "cluster" }}

{{- /* A StatefulSet's name has at most 52 characters, and `-coordinator` takes 12. */}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$" $fullname) }}
{{- fail (printf "the name %q must start with a letter and have at most 40 letters, digits and hyphens: use another release name, or set fullnameOverride" $fullname) }}
{{- end }}

{{- $isRestored := or $values.restore.url $values.restore.existingClaim ($values.recover).cluster }}
{{- if and .Release.IsInstall (not $values.timezone) (not $isRestored) }}
{{- fail "timezone is required, because a cluster cannot change it once it has a table: set it to the zone in which the business counts its days, such as Asia/Shanghai or UTC" }}
{{- end }}

{{- if $isCluster }}
{{- if eq (mod (int $values.coordinator.replicas) 2) 0 }}
{{- fail "coordinator.replicas must be odd: an even number tolerates no more failures than the odd number below it" }}
{{- end }}
{{- if and $values.auth.enabled (not $values.internalTls.enabled) }}
{{- fail "auth.enabled requires internalTls.enabled, because the internal port accepts calls without a token" }}
{{- end }}
{{- if and $values.tls.existingSecret (eq $values.tls.existingSecret $values.internalTls.existingSecret) }}
{{- fail "tls.existingSecret and internalTls.existingSecret must differ: any certificate from the internal CA is trusted as a node" }}
{{- end }}
{{- end }}

{{- range $section := list "store" "backup" "restore" }}
{{- if and (get $values $section).url (get $values $section).existingClaim }}
{{- fail (printf "set only one of %s.url and %s.existingClaim" $section $section) }}
{{- end }}
{{- end }}
{{- if and $values.backup.enabled (not (or $values.backup.url $values.backup.existingClaim)) }}
{{- fail "backup.enabled requires a backup location: set backup.url or backup.existingClaim" }}
{{- end }}
{{- if or $values.restore.url $values.restore.existingClaim }}
{{- if not $values.identityKey.existingSecret }}
{{- fail "a restore needs the original cluster's identity key: set identityKey.existingSecret" }}
{{- end }}
{{- if not (or $values.store.url $values.store.existingClaim) }}
{{- fail "a restore runs before the chart creates any volume: set store.url or store.existingClaim to an empty location" }}
{{- end }}
{{- if and $values.backup.enabled (eq $values.backup.url $values.restore.url) (eq $values.backup.existingClaim $values.restore.existingClaim) }}
{{- fail "a restored cluster needs its own backup location: change backup.url or backup.existingClaim" }}
{{- end }}
{{- end }}
{{- if ($values.recover).cluster }}
{{- if compact (values $values.restore) }}
{{- fail "set only one of recover and restore" }}
{{- end }}
{{- if not (and $values.identityKey.existingSecret (or $values.store.url $values.store.existingClaim)) }}
{{- fail "a recovery needs the lost cluster's key and store: set identityKey.existingSecret, and store.url or store.existingClaim" }}
{{- end }}
{{- else if ($values.recover).diskClaim }}
{{- fail "recover.diskClaim requires recover.cluster" }}
{{- end }}
{{- if and $values.ingress.enabled (not $values.ingress.host) }}
{{- fail "ingress.enabled requires ingress.host" }}
{{- end }}
{{- if $values.console.ingress.enabled }}
{{- if not (and $values.console.enabled $values.console.ingress.host) }}
{{- fail "console.ingress.enabled requires console.enabled and console.ingress.host" }}
{{- end }}
{{- if and $values.ingress.enabled (eq $values.ingress.host $values.console.ingress.host) }}
{{- fail "console.ingress.host must differ from ingress.host, which carries gRPC" }}
{{- end }}
{{- if hasKey $values.coordinator.config "http-url" }}
{{- fail "coordinator.config must not contain \"http-url\", which the chart sets from console.ingress.host" }}
{{- end }}
{{- end }}
{{- if ($values.console.publicIngress).enabled }}
{{- $host := $values.console.publicIngress.host }}
{{- if not (and $values.console.enabled $values.auth.enabled $host) }}
{{- fail "console.publicIngress.enabled requires console.enabled, auth.enabled and console.publicIngress.host" }}
{{- end }}
{{- range list $values.ingress $values.console.ingress }}
{{- if and .enabled (eq .host $host) }}
{{- fail "console.publicIngress.host must differ from the hosts of the other Ingresses, which serve every path" }}
{{- end }}
{{- end }}
{{- if hasKey $values.coordinator.config "unsubscribe-url" }}
{{- fail "coordinator.config must not contain \"unsubscribe-url\", which the chart sets from console.publicIngress.host" }}
{{- end }}
{{- end }}
{{- if and $isCluster $values.worker.scratchSizeLimit }}
{{- $spill := get $values.worker.config "sql-spill" | default "16GiB" | toString }}
{{- if le (include "tagma.bytes" $values.worker.scratchSizeLimit | float64) (include "tagma.bytes" $spill | float64) }}
{{- fail (printf "worker.scratchSizeLimit must exceed the workers' sql-spill (%s), or a large query would get its pod evicted" $spill) }}
{{- end }}
{{- end }}
{{- if and $values.console.enabled (eq (int $values.console.port) (int $values.service.port)) }}
{{- fail "console.port must differ from service.port" }}
{{- end }}
{{- if ($values.postgres).enabled }}
{{- $port := int ($values.postgres.port | default 5432) }}
{{- if or (eq $port (int $values.service.port)) (and $values.console.enabled (eq $port (int $values.console.port))) }}
{{- fail "postgres.port must differ from service.port and console.port" }}
{{- end }}
{{- end }}
{{- if lt (int $values.coordinator.terminationGracePeriodSeconds) (add $values.coordinator.shutdownDelaySeconds 30) }}
{{- fail "coordinator.terminationGracePeriodSeconds must be at least coordinator.shutdownDelaySeconds plus 30, for the hand-over" }}
{{- end }}

{{- /* The chart passes these as flags, which would silently override the file. */}}
{{- $managed := "^(id|name|cluster|listen|advertise|peers|join|auto-join|worker-warmup|coordinators|zone|data|disk-cache.*|store|key|metrics|http|http-hosts|insecure|postgres|config|shards|timezone|log-format|shutdown-delay|auth|trusted-proxies|admin-(password|token)-file|tls-(cert|key)|internal-.*|channel-(hosts|file-roots|secret-dirs)|s3-(region|endpoint|path-style|allow-http|encryption))$" }}
{{- range $component := list "coordinator" "worker" }}
{{- range keys (get $values $component).config }}
{{- if regexMatch $managed . }}
{{- fail (printf "%s.config must not contain %q, which the chart sets: use the corresponding chart value" $component .) }}
{{- end }}
{{- end }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-coordinator" $fullname) }}
{{- $old := (first .spec.template.spec.containers).args }}
{{- $new := include "tagma.coordinatorArgs" $ | fromYamlArray }}
{{- if ne (first $old) (first $new) }}
{{- fail "mode cannot be changed by an upgrade: create a backup, and restore it into a new release" }}
{{- end }}
{{- range $new }}
{{- if and (hasPrefix "--advertise=" .) (not (has . $old)) }}
{{- fail "internalTls.enabled and dns.clusterDomain cannot be changed by an upgrade, because node addresses are stored in the log: create a backup, and restore it into a new release" }}
{{- end }}
{{- end }}
{{- $oldStore := "" }}
{{- range $old }}
{{- if hasPrefix "--store=" . }}
{{- $oldStore = trimPrefix "--store=" . }}
{{- end }}
{{- end }}
{{- $oldClaim := "" }}
{{- range .spec.template.spec.volumes }}
{{- if eq .name "store" }}
{{- $oldClaim = .persistentVolumeClaim.claimName }}
{{- end }}
{{- end }}
{{- if or (ne $oldStore (include "tagma.store" $)) (ne $oldClaim (include "tagma.storeClaim" $)) }}
{{- fail (printf "the store cannot be changed by an upgrade: set store.url or store.existingClaim as before (%s), or restore a backup into a new release" ($oldClaim | default $oldStore | default "both empty")) }}
{{- end }}
{{- end }}
