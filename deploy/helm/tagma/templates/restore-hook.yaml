{{- /* Runs before anything else exists, because a coordinator would bootstrap on the empty store. */ -}}
{{- $restore := .Values.restore }}
{{- $recover := .Values.recover | default dict }}
{{- if or $restore.url $restore.existingClaim $recover.cluster }}
{{- $pod := dict "root" . "settings" .Values.jobs }}
{{- $usesBucket := or $restore.url $restore.erasuresUrl .Values.store.url }}
{{- if .Values.serviceAccount.create }}
---
# A temporary copy of the service account. Workload identities are bound to its name.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "tagma.serviceAccount" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tagma.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    {{- with .Values.serviceAccount.annotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
automountServiceAccountToken: false
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "tagma.fullname" . }}-restore
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tagma.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # An interrupted restore resumes where it stopped.
  backoffLimit: 2
  template:
    metadata: {{- include "tagma.jobMetadata" . | nindent 6 }}
    spec:
      {{- include "tagma.podSettings" $pod | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: restore
          {{- include "tagma.containerSettings" $pod | nindent 10 }}
          terminationMessagePolicy: FallbackToLogsOnError
          args:
            {{- if $recover.cluster }}
            - cluster
            - recover
            - --yes
            - --cluster={{ $recover.cluster }}
            {{- if $recover.force }}
            - --force
            {{- end }}
            {{- if $recover.diskClaim }}
            - --disk=/mnt/disk
            {{- end }}
            {{- else }}
            - backup
            - restore
            - {{ $restore.url | default "/mnt/backup/backups" }}
            {{- end }}
            - --store={{ include "tagma.store" . }}
            - --key=/etc/tagma/identity/identity.key
            {{- if or $recover.hold $restore.hold }}
            - --hold
            {{- end }}
            {{- with $restore.at }}
            - --at={{ int64 . }}
            {{- end }}
            {{- with $restore.erasuresUrl }}
            - --erasures={{ . }}
            {{- end }}
            {{- if $restore.erasuresClaim }}
            - --erasures=/mnt/erasures
            {{- end }}
          {{- if $usesBucket }}
            {{- include "tagma.bucketArgs" . | indent 12 }}
          {{- include "tagma.bucketCredentials" . | nindent 10 }}
          {{- end }}
          volumeMounts:
            - {name: identity, mountPath: /etc/tagma/identity, readOnly: true}
            {{- if $restore.existingClaim }}
            - {name: backup, mountPath: /mnt/backup}
            {{- end }}
            {{- if $restore.erasuresClaim }}
            - {name: erasures, mountPath: /mnt/erasures}
            {{- end }}
            {{- if $recover.diskClaim }}
            - {name: disk, mountPath: /mnt/disk}
            {{- end }}
            {{- if .Values.store.existingClaim }}
            - {name: store, mountPath: /mnt/store}
            {{- end }}
      volumes:
        - name: identity
          secret: {secretName: {{ include "tagma.identitySecret" . }}, defaultMode: 0440}
        {{- with $restore.existingClaim }}
        - name: backup
          persistentVolumeClaim: {claimName: {{ . }}}
        {{- end }}
        {{- with $restore.erasuresClaim }}
        - name: erasures
          persistentVolumeClaim: {claimName: {{ . }}}
        {{- end }}
        {{- with $recover.diskClaim }}
        - name: disk
          persistentVolumeClaim: {claimName: {{ . }}}
        {{- end }}
        {{- with .Values.store.existingClaim }}
        - name: store
          persistentVolumeClaim: {claimName: {{ . }}}
        {{- end }}
{{- end }}
