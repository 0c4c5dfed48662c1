{{- $fullname := include "tagma.fullname" . }}
{{- $isCluster := eq .Values.mode "cluster" }}
{{- $storeClaim := include "tagma.storeClaim" . }}
{{- range $component := splitList " " (include "tagma.servers" .) }}
{{- $settings := get $.Values $component }}
{{- $pod := dict "root" $ "component" $component "settings" $settings }}
{{- $isCoordinator := eq $component "coordinator" }}
{{- $secrets := include "tagma.serverSecrets" $pod | fromYaml }}
{{- $usesBucket := or $.Values.store.url (and $isCoordinator (or (include "tagma.erasureLogMirror" $) (hasKey $settings.config "erasure-log-mirror"))) }}
{{- if $settings.requireSeparateNodes }}
{{- $affinity := include "tagma.separateNodes" $pod | fromYaml }}
{{- $_ := set $pod "settings" (set (deepCopy $settings) "affinity" $affinity) }}
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $fullname }}-{{ $component }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "tagma.labels" $ | nindent 4 }}
spec:
  replicas: {{ ternary $settings.replicas 1 $isCluster }}
  serviceName: {{ $fullname }}-{{ $component }}
  # No coordinator becomes ready before a majority is running.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "tagma.selector" $pod | nindent 6 }}
  # Nothing below may depend on a replica count, or scaling would restart the existing pods.
  template:
    metadata:
      labels:
        {{- include "tagma.selector" $pod | nindent 8 }}
        {{- with $settings.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        checksum/config: {{ toYaml $settings.config | sha256sum }}
        {{- with $settings.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "tagma.podSettings" $pod | nindent 6 }}
      terminationGracePeriodSeconds: {{ $settings.terminationGracePeriodSeconds }}
      topologySpreadConstraints:
        {{- with $settings.topologySpreadConstraints }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "tagma.selector" $pod | nindent 14 }}
        {{- end }}
        {{- end }}
      containers:
        - name: tagma
          {{- include "tagma.containerSettings" $pod | nindent 10 }}
          terminationMessagePolicy: FallbackToLogsOnError
          args:
            {{- include (printf "tagma.%sArgs" $component) $ | nindent 12 }}
            - --data=/var/lib/tagma
            - --metrics=0.0.0.0:7701
            - --log-format={{ $.Values.logFormat }}
            - --config=/etc/tagma/config/{{ $component }}.yaml
            {{- with include "tagma.store" $ }}
            - --store={{ . }}
            {{- end }}
            {{- $cache := $.Values.worker.diskCache }}
            {{- $hasCache := and $cache $.Values.store.url (or (not $isCoordinator) (eq $.Values.mode "single")) }}
            {{- if $hasCache }}
            - --disk-cache={{ $cache.size }}
            - --disk-cache-dir=/var/cache/tagma
            {{- end }}
            {{- if $usesBucket }}
            {{- include "tagma.bucketArgs" $ | indent 12 }}
            {{- end }}
            {{- if hasKey $secrets "internal-tls" }}
            - --internal-tls-cert=/etc/tagma/internal-tls/tls.crt
            - --internal-tls-key=/etc/tagma/internal-tls/tls.key
            - --internal-tls-ca=/etc/tagma/internal-tls/ca.crt
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- if $isCoordinator }}
            {{- if $isCluster }}
            - name: PEERS
              valueFrom: {configMapKeyRef: {name: {{ $fullname }}-peers, key: peers}}
            {{- end }}
            # For `kubectl exec … -- tagma …`. The Service has no endpoints after quorum is lost.
            {{- $endpoints := printf "%s://localhost:7700,%s" (ternary "https" "http" $.Values.tls.enabled) (include "tagma.endpoint" $) }}
            {{- include "tagma.clientEnv" (dict "root" $ "endpoint" $endpoints) | nindent 12 }}
            {{- else }}
            - name: COORDINATORS
              valueFrom: {configMapKeyRef: {name: {{ $fullname }}-peers, key: coordinators}}
            # Empty, which means no zone, unless the cluster copies this label from nodes to pods.
            - name: ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- if not $.Values.internalTls.enabled }}
            # Not a flag, which the workers of an earlier image would reject.
            - {name: TAGMA_INSECURE, value: "true"}
            {{- end }}
            {{- end }}
            {{- with $settings.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- if $usesBucket }}
          {{- include "tagma.bucketCredentials" $ | nindent 10 }}
          {{- end }}
          ports:
            - {name: metrics, containerPort: 7701}
            {{- if $isCoordinator }}
            - {name: grpc, containerPort: 7700}
            {{- if $.Values.console.enabled }}
            - {name: console, containerPort: 7780}
            {{- end }}
            {{- if ($.Values.postgres).enabled }}
            - {name: postgres, containerPort: 5432}
            {{- end }}
            {{- end }}
            {{- if $isCluster }}
            - {name: internal, containerPort: 7710}
            {{- end }}
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            # Not minReadySeconds: disruption budgets ignore that, and would let a node drain stop
            # the next pod while the others still resolve this pod's old address.
            initialDelaySeconds: {{ ternary $.Values.dns.cacheSeconds 0 $isCluster }}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          volumeMounts:
            - {name: data, mountPath: /var/lib/tagma}
            - {name: tmp, mountPath: /tmp}
            {{- if $hasCache }}
            - {name: disk-cache, mountPath: /var/cache/tagma}
            {{- end }}
            - {name: config, mountPath: /etc/tagma/config, readOnly: true}
            {{- range $directory, $_ := $secrets }}
            - {name: {{ $directory }}, mountPath: /etc/tagma/{{ $directory }}, readOnly: true}
            {{- end }}
            {{- if $storeClaim }}
            - {name: store, mountPath: /mnt/store}
            {{- end }}
            {{- with $settings.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- if not $isCoordinator }}
        - name: data
          emptyDir: {{ include "tagma.emptyDir" $settings.scratchSizeLimit }}
        {{- end }}
        {{- if $hasCache }}
        - name: disk-cache
          {{- $cache.volume | default (dict "emptyDir" dict) | toYaml | nindent 10 }}
        {{- end }}
        - name: tmp
          emptyDir: {{ include "tagma.emptyDir" $settings.tmpSizeLimit }}
        - name: config
          configMap: {name: {{ $fullname }}-config}
        {{- range $directory, $secret := $secrets }}
        - name: {{ $directory }}
          secret: {secretName: {{ $secret }}, defaultMode: 0440}
        {{- end }}
        {{- with $storeClaim }}
        - name: store
          persistentVolumeClaim: {claimName: {{ . }}}
        {{- end }}
        {{- with $settings.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if $isCoordinator }}
  # Claims are retained on scale-down, so that scaling the StatefulSet to zero never deletes the log.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $settings.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: {storage: {{ $settings.persistence.size }}}
  {{- end }}
{{- end }}
