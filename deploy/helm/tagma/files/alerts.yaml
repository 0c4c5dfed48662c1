# Prometheus alert rules. docs/operate/runbook.md has an entry for each, and deploy/test/alerts.yaml a test.
# They need the target labels `tagma_cluster` and `pod`, which the chart's ServiceMonitor sets.
groups:
  - name: tagma
    rules:
      # Pods that no longer exist have no `up`, so a cluster also counts for a day after its last scrape.
      - alert: TagmaCoordinatorsDown
        expr: |
          count by (tagma_cluster) (up{tagma_cluster!=""} or count_over_time(tagma_raft_has_leader[1d]))
          unless count by (tagma_cluster) (tagma_raft_has_leader)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No coordinator of {{ $labels.tagma_cluster }} is running, so all requests fail."
          runbook: docs/operate/runbook.md#tagmacoordinatorsdown
      - alert: TagmaNoLeader
        expr: |
          max by (tagma_cluster) (tagma_raft_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has no leader, so writes and queries fail."
          runbook: docs/operate/runbook.md#tagmanoleader
      - alert: TagmaQuorumAtRisk
        expr: |
          max by (tagma_cluster) (tagma_raft_voters - tagma_raft_voters_alive
            and tagma_raft_is_leader == 1) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} voting coordinators are not responding."
          runbook: docs/operate/runbook.md#tagmaquorumatrisk
      - alert: TagmaFrequentLeaderChanges
        expr: |
          max by (tagma_cluster) (increase(tagma_raft_leader_changes_total[15m])) > 6
        labels: {severity: warning}
        annotations:
          summary: "The leader has changed more than 6 times in 15 minutes."
          runbook: docs/operate/runbook.md#tagmafrequentleaderchanges
      - alert: TagmaCoordinatorLagging
        expr: |
          max by (tagma_cluster, node) (tagma_raft_replication_lag_entries) > 1000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Coordinator {{ $labels.node }} is {{ $value }} log entries behind."
          runbook: docs/operate/runbook.md#tagmacoordinatorlagging
      - alert: TagmaShardsUnavailable
        expr: |
          min by (tagma_cluster) (tagma_shards_unavailable) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} shards have no worker, so queries fail."
          runbook: docs/operate/runbook.md#tagmashardsunavailable
      - alert: TagmaShardsUnderReplicated
        expr: |
          min by (tagma_cluster) (tagma_shards_under_replicated) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} shards have fewer workers than configured."
          runbook: docs/operate/runbook.md#tagmashardsunderreplicated
      - alert: TagmaShardLagging
        expr: |
          max by (tagma_cluster) (min by (tagma_cluster, shard) (tagma_shard_lag_seconds)) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "New rows take {{ $value | humanizeDuration }} to become visible."
          runbook: docs/operate/runbook.md#tagmashardlagging
      - alert: TagmaShardStalled
        expr: |
          max by (tagma_cluster) (tagma_worker_shards_stopped) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Shards are stalled at a corrupt journal entry."
          runbook: docs/operate/runbook.md#tagmashardstalled
      - alert: TagmaObjectDamaged
        expr: |
          max by (tagma_cluster) (tagma_objects_damaged) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Stored objects are corrupt or missing."
          runbook: docs/operate/runbook.md#tagmaobjectdamaged
      - alert: TagmaUpgradeNotFinalized
        expr: |
          max by (tagma_cluster) (tagma_upgrade_pending) > 0
        for: 24h
        labels: {severity: warning}
        annotations:
          summary: "An upgrade has been waiting to be finalized for a day."
          runbook: docs/operate/runbook.md#tagmaupgradenotfinalized
      - alert: TagmaShardMaintenanceFailing
        expr: |
          sum by (tagma_cluster, pod) (increase(tagma_worker_upkeep_failures_total[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Flushes or compactions keep failing on {{ $labels.pod }}."
          runbook: docs/operate/runbook.md#tagmashardmaintenancefailing
      - alert: TagmaNodeSick
        expr: |
          tagma_node_sick == 1 and on (tagma_cluster) max by (tagma_cluster) (tagma_store_up) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.pod }} cannot use the object store or its disk."
          runbook: docs/operate/runbook.md#tagmanodesick
      - alert: TagmaStoreUnavailable
        expr: |
          max by (tagma_cluster) (tagma_store_up) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node can use the object store, so writes fail."
          runbook: docs/operate/runbook.md#tagmastoreunavailable
      - alert: TagmaNodeNotReady
        expr: |
          up{tagma_cluster!=""} == 0 or tagma_ready == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.pod }} is down or not ready."
          runbook: docs/operate/runbook.md#tagmanodenotready
      - alert: TagmaMemoryHigh
        expr: |
          process_resident_memory_bytes / tagma_memory_budget_bytes > 0.9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.pod }} uses {{ $value | humanizePercentage }} of its memory budget."
          runbook: docs/operate/runbook.md#tagmamemoryhigh
      - alert: TagmaDiskLow
        expr: |
          tagma_coordinator_disk_free_bytes < 1024 * 1024 * 1024
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.pod }} has {{ $value | humanize1024 }}B free ({{ $labels.folder }})."
          runbook: docs/operate/runbook.md#tagmadisklow
      - alert: TagmaReadOnly
        expr: |
          max by (tagma_cluster) (tagma_coordinator_read_only) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A coordinator is out of disk space and rejects writes."
          runbook: docs/operate/runbook.md#tagmareadonly
      - alert: TagmaHighErrorRate
        expr: |
          sum by (tagma_cluster) (rate(tagma_rpc_requests_total{
            service!~"tagma.(raft|journal|shard).*|.*Registry.*|grpc.*",
            code=~"Unknown|Internal|DataLoss|Unavailable|DeadlineExceeded"}[5m]))
          / sum by (tagma_cluster) (rate(tagma_rpc_requests_total{
            service!~"tagma.(raft|journal|shard).*|.*Registry.*|grpc.*"}[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of client calls fail with server errors."
          runbook: docs/operate/runbook.md#tagmahigherrorrate
      - alert: TagmaSlowCounts
        expr: |
          histogram_quantile(0.99, sum by (tagma_cluster, le) (rate(tagma_rpc_duration_seconds_bucket{
            service="tagma.segment.v1.SegmentService", method="Count"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The 99th percentile of counts is {{ $value | humanizeDuration }}."
          runbook: docs/operate/runbook.md#tagmaslowcounts
      - alert: TagmaOverloaded
        expr: |
          sum by (tagma_cluster, role, class) (rate(tagma_requests_refused_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Requests of class {{ $labels.class }} are rejected because the queue is full."
          runbook: docs/operate/runbook.md#tagmaoverloaded
      - alert: TagmaJobFailing
        expr: |
          max by (tagma_cluster, name) (tagma_job_failing) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The leader's job {{ $labels.name }} keeps failing."
          runbook: docs/operate/runbook.md#tagmajobfailing
      - alert: TagmaConnectorFailing
        expr: |
          max by (tagma_cluster, connector) (tagma_connector_failing) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} cannot read its source."
          runbook: docs/operate/runbook.md#tagmaconnectorfailing
      - alert: TagmaWebhookRefused
        expr: |
          sum by (tagma_cluster, connector) (increase(tagma_connector_refused_requests_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} has refused requests in the last hour."
          runbook: docs/operate/runbook.md#tagmawebhookrefused
      - alert: TagmaExportFailing
        expr: |
          max by (tagma_cluster, export) (tagma_export_failing) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Export {{ $labels.export }} cannot write or delete its snapshots."
          runbook: docs/operate/runbook.md#tagmaexportfailing
      - alert: TagmaChannelFailing
        expr: |
          sum by (tagma_cluster, channel) (rate(tagma_channel_calls_total{result!="ok"}[10m]))
          / sum by (tagma_cluster, channel) (rate(tagma_channel_calls_total[10m])) > 0.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls to channel {{ $labels.channel }} fail."
          runbook: docs/operate/runbook.md#tagmachannelfailing
      - alert: TagmaDeliveryStopped
        expr: |
          max by (tagma_cluster, state) (tagma_deliveries{state=~"paused|held"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} deliveries are {{ $labels.state }} and wait for a user."
          runbook: docs/operate/runbook.md#tagmadeliverystopped
      - alert: TagmaEntriesHeld
        expr: |
          max by (tagma_cluster) (tagma_campaign_held_entries) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Campaigns hold {{ $value }} entries, which wait for a user."
          runbook: docs/operate/runbook.md#tagmaentriesheld
      - alert: TagmaErasureOverdue
        expr: |
          max by (tagma_cluster) (tagma_erasure_overdue_seconds) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Erased data is still stored {{ $value | humanizeDuration }} after its deadline."
          runbook: docs/operate/runbook.md#tagmaerasureoverdue
      - alert: TagmaTagFailing
        expr: |
          min by (tagma_cluster, tag) (tagma_tag_failing) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last run of tag {{ $labels.tag }} failed."
          runbook: docs/operate/runbook.md#tagmatagfailing
      - alert: TagmaTagOverdue
        expr: |
          min by (tagma_cluster, tag) (tagma_tag_overdue_seconds) > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Tag {{ $labels.tag }} is overdue by {{ $value | humanizeDuration }}."
          runbook: docs/operate/runbook.md#tagmatagoverdue
      - alert: TagmaRowsRejected
        expr: |
          sum by (tagma_cluster) (rate(tagma_ingest_rejected_rows_total[10m]))
          > 0.1 * sum by (tagma_cluster) (rate(tagma_ingest_rows_total[10m]))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "More than one row is rejected for every ten that are accepted."
          runbook: docs/operate/runbook.md#tagmarowsrejected
      - alert: TagmaCertificateExpiring
        expr: |
          min by (tagma_cluster, listener) (tagma_tls_certificate_expiry_timestamp_seconds) - time()
          < 14 * 24 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.listener }} certificate expires in {{ $value | humanizeDuration }}."
          runbook: docs/operate/runbook.md#tagmacertificateexpiring
      - alert: TagmaAuditLogFailing
        expr: |
          sum by (tagma_cluster, pod) (increase(tagma_audit_write_failures_total[3m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.pod }} cannot write the audit log."
          runbook: docs/operate/runbook.md#tagmaauditlogfailing
      - alert: TagmaArchiveBehind
        expr: max by (tagma_cluster) (tagma_archive_lag_seconds) > 5
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.tagma_cluster }} cannot archive the log, so a recovery would lose recent changes."
          runbook: docs/operate/runbook.md#tagmaarchivebehind
      - alert: TagmaKeyFilesFailing
        expr: max by (tagma_cluster) (tagma_key_files_failing) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A coordinator of {{ $labels.tagma_cluster }} cannot store table-wide keys, so keyed writes may stop."
          runbook: docs/operate/runbook.md#tagmakeyfilesfailing
      - alert: TagmaCatalogLarge
        expr: max by (tagma_cluster) (tagma_catalog_bytes) > 32 * 1024 * 1024
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The catalog of {{ $labels.tagma_cluster }} exceeds 32 MiB, which slows snapshots and restarts."
          runbook: docs/operate/runbook.md#tagmacataloglarge
      - alert: TagmaSendingHeld
        expr: max by (tagma_cluster) (tagma_sending_held) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.tagma_cluster }} sends nothing, because it is a copy or its restore may lack opt-outs."
          runbook: docs/operate/runbook.md#tagmasendingheld
      - alert: TagmaBackupMissing
        expr: |
          time() - (kube_cronjob_status_last_successful_time{cronjob=~".*tagma.*-backup"}
            or kube_cronjob_created{cronjob=~".*tagma.*-backup"}) > 36 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cronjob }} has not succeeded for {{ $value | humanizeDuration }}."
          runbook: docs/operate/runbook.md#tagmabackupmissing
