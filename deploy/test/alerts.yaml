# Unit tests of the alert rules, for `promtool test rules`. In each test, the cluster `bad` must fire
# exactly that alert, and the cluster `good`, which is close to the condition, none.
rule_files: [../helm/tagma/files/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: TagmaCoordinatorsDown
    interval: 1m
    input_series:
      # All pods of `bad` are deleted. The coordinators of `new` have never started.
      - {series: 'tagma_raft_has_leader{tagma_cluster="bad",pod="a"}', values: 1x10 stale}
      - {series: 'up{tagma_cluster="new",pod="worker"}', values: 1x30}
      - {series: 'tagma_raft_has_leader{tagma_cluster="good",pod="a"}', values: 1x10 stale}
      - {series: 'tagma_raft_has_leader{tagma_cluster="good",pod="b"}', values: 1x30}
      - {series: 'up{job="other"}', values: 1x30}
    promql_expr_test:
      - expr: &firing count by (alertname, tagma_cluster) (ALERTS{alertstate="firing"})
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="TagmaCoordinatorsDown",tagma_cluster="bad"}', value: 1}
          - {labels: '{alertname="TagmaCoordinatorsDown",tagma_cluster="new"}', value: 1}
  - name: TagmaNoLeader
    interval: 1m
    input_series:
      - {series: 'tagma_raft_has_leader{tagma_cluster="bad",pod="a"}', values: 0x30}
      - {series: 'tagma_raft_has_leader{tagma_cluster="bad",pod="b"}', values: 0x30}
      - {series: 'tagma_raft_has_leader{tagma_cluster="good",pod="a"}', values: 0x30}
      - {series: 'tagma_raft_has_leader{tagma_cluster="good",pod="b"}', values: 1x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaNoLeader",tagma_cluster="bad"}', value: 1}]
  - name: TagmaQuorumAtRisk
    interval: 1m
    input_series:
      - {series: 'tagma_raft_voters{tagma_cluster="bad",pod="a"}', values: 3x30}
      - {series: 'tagma_raft_voters_alive{tagma_cluster="bad",pod="a"}', values: 2x30}
      - {series: 'tagma_raft_is_leader{tagma_cluster="bad",pod="a"}', values: 1x30}
      - {series: 'tagma_raft_voters{tagma_cluster="bad",pod="b"}', values: 3x30}
      - {series: 'tagma_raft_voters_alive{tagma_cluster="bad",pod="b"}', values: 0x30}
      - {series: 'tagma_raft_is_leader{tagma_cluster="bad",pod="b"}', values: 0x30}
      - {series: 'tagma_raft_voters{tagma_cluster="good",pod="a"}', values: 3x30}
      - {series: 'tagma_raft_voters_alive{tagma_cluster="good",pod="a"}', values: 3x30}
      - {series: 'tagma_raft_is_leader{tagma_cluster="good",pod="a"}', values: 1x30}
      - {series: 'tagma_raft_voters{tagma_cluster="good",pod="b"}', values: 3x30}
      - {series: 'tagma_raft_voters_alive{tagma_cluster="good",pod="b"}', values: 0x30}
      - {series: 'tagma_raft_is_leader{tagma_cluster="good",pod="b"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaQuorumAtRisk",tagma_cluster="bad"}', value: 1}]
  - name: TagmaFrequentLeaderChanges
    interval: 1m
    input_series:
      - {series: 'tagma_raft_leader_changes_total{tagma_cluster="bad",pod="a"}', values: 0+1x30}
      - {series: 'tagma_raft_leader_changes_total{tagma_cluster="good",pod="a"}', values: 0x20 1 2 3 4 5 5x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaFrequentLeaderChanges",tagma_cluster="bad"}', value: 1}]
  - name: TagmaCoordinatorLagging
    interval: 1m
    input_series:
      - {series: 'tagma_raft_replication_lag_entries{tagma_cluster="bad",node="2"}', values: 1500x30}
      - {series: 'tagma_raft_replication_lag_entries{tagma_cluster="good",node="2"}', values: 900x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaCoordinatorLagging",tagma_cluster="bad"}', value: 1}]
  - name: TagmaShardsUnavailable
    interval: 1m
    input_series:
      - {series: 'tagma_shards_unavailable{tagma_cluster="bad",pod="a"}', values: 2x30}
      - {series: 'tagma_shards_unavailable{tagma_cluster="bad",pod="b"}', values: 2x30}
      - {series: 'tagma_shards_unavailable{tagma_cluster="good",pod="a"}', values: 2x30}
      - {series: 'tagma_shards_unavailable{tagma_cluster="good",pod="b"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaShardsUnavailable",tagma_cluster="bad"}', value: 1}]
  - name: TagmaShardsUnderReplicated
    interval: 1m
    input_series:
      - {series: 'tagma_shards_under_replicated{tagma_cluster="bad",pod="a"}', values: 4x30}
      - {series: 'tagma_shards_under_replicated{tagma_cluster="good",pod="a"}', values: 0x24 4x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaShardsUnderReplicated",tagma_cluster="bad"}', value: 1}]
  - name: TagmaShardLagging
    interval: 1m
    input_series:
      - {series: 'tagma_shard_lag_seconds{tagma_cluster="bad",shard="1"}', values: 90x30}
      - {series: 'tagma_shard_lag_seconds{tagma_cluster="bad",shard="2"}', values: 0x30}
      - {series: 'tagma_shard_lag_seconds{tagma_cluster="good",shard="1"}', values: 50x30}
      - {series: 'tagma_shard_lag_seconds{tagma_cluster="good",shard="2"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaShardLagging",tagma_cluster="bad"}', value: 1}]
  - name: TagmaShardStalled
    interval: 1m
    input_series:
      - {series: 'tagma_worker_shards_stopped{tagma_cluster="bad",pod="a"}', values: 1x30}
      - {series: 'tagma_worker_shards_stopped{tagma_cluster="good",pod="a"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaShardStalled",tagma_cluster="bad"}', value: 1}]
  - name: TagmaObjectDamaged
    interval: 1m
    input_series:
      - {series: 'tagma_objects_damaged{tagma_cluster="bad"}', values: 1x30}
      - {series: 'tagma_objects_damaged{tagma_cluster="good"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaObjectDamaged",tagma_cluster="bad"}', value: 1}]
  - name: TagmaUpgradeNotFinalized
    interval: 1m
    input_series:
      - {series: 'tagma_upgrade_pending{tagma_cluster="bad"}', values: 1x1500}
      - {series: 'tagma_upgrade_pending{tagma_cluster="good"}', values: 0x900 1x599}
    promql_expr_test:
      - expr: *firing
        eval_time: 1500m
        exp_samples: [{labels: '{alertname="TagmaUpgradeNotFinalized",tagma_cluster="bad"}', value: 1}]
  - name: TagmaShardMaintenanceFailing
    interval: 1m
    input_series:
      - {series: 'tagma_worker_upkeep_failures_total{tagma_cluster="bad",pod="a"}', values: 0+1x30}
      - {series: 'tagma_worker_upkeep_failures_total{tagma_cluster="good",pod="a"}', values: 0x10 1x19}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaShardMaintenanceFailing",tagma_cluster="bad"}', value: 1}]
  - name: TagmaNodeSick
    interval: 1m
    input_series:
      - {series: 'tagma_node_sick{tagma_cluster="bad",pod="a"}', values: 1x30}
      - {series: 'tagma_store_up{tagma_cluster="bad",pod="a"}', values: 0x30}
      - {series: 'tagma_store_up{tagma_cluster="bad",pod="b"}', values: 1x30}
      - {series: 'tagma_node_sick{tagma_cluster="good",pod="a"}', values: 0x29 1}
      - {series: 'tagma_store_up{tagma_cluster="good",pod="a"}', values: 1x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaNodeSick",tagma_cluster="bad"}', value: 1}]
  - name: TagmaStoreUnavailable
    interval: 1m
    input_series:
      - {series: 'tagma_node_sick{tagma_cluster="bad",pod="a"}', values: 1x30}
      - {series: 'tagma_store_up{tagma_cluster="bad",pod="a"}', values: 0x30}
      - {series: 'tagma_store_up{tagma_cluster="good",pod="a"}', values: 0x30}
      - {series: 'tagma_store_up{tagma_cluster="good",pod="b"}', values: 1x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaStoreUnavailable",tagma_cluster="bad"}', value: 1}]
  - name: TagmaNodeNotReady
    interval: 1m
    input_series:
      - {series: 'up{tagma_cluster="bad",pod="a"}', values: 1x30}
      - {series: 'tagma_ready{tagma_cluster="bad",pod="a"}', values: 0x30}
      - {series: 'up{tagma_cluster="good",pod="a"}', values: 1x30}
      - {series: 'tagma_ready{tagma_cluster="good",pod="a"}', values: 1x30}
      - {series: 'tagma_raft_has_leader{tagma_cluster="bad",pod="b"}', values: 1x30}
      - {series: 'tagma_raft_has_leader{tagma_cluster="good",pod="a"}', values: 1x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaNodeNotReady",tagma_cluster="bad"}', value: 1}]
  - name: TagmaMemoryHigh
    interval: 1m
    input_series:
      - {series: 'process_resident_memory_bytes{tagma_cluster="bad",pod="a"}', values: 95x30}
      - {series: 'tagma_memory_budget_bytes{tagma_cluster="bad",pod="a"}', values: 100x30}
      - {series: 'process_resident_memory_bytes{tagma_cluster="good",pod="a"}', values: 85x30}
      - {series: 'tagma_memory_budget_bytes{tagma_cluster="good",pod="a"}', values: 100x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaMemoryHigh",tagma_cluster="bad"}', value: 1}]
  - name: TagmaDiskLow
    interval: 1m
    input_series:
      - {series: 'tagma_coordinator_disk_free_bytes{tagma_cluster="bad",pod="a",folder="data"}', values: 900000000x30}
      - series: 'tagma_coordinator_disk_free_bytes{tagma_cluster="good",pod="a",folder="data"}'
        values: 2000000000x30
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaDiskLow",tagma_cluster="bad"}', value: 1}]
  - name: TagmaReadOnly
    interval: 1m
    input_series:
      - {series: 'tagma_coordinator_read_only{tagma_cluster="bad",pod="a"}', values: 1x30}
      - {series: 'tagma_coordinator_read_only{tagma_cluster="good",pod="a"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaReadOnly",tagma_cluster="bad"}', value: 1}]
  - name: TagmaHighErrorRate
    interval: 1m
    input_series:
      - series: 'tagma_rpc_requests_total{tagma_cluster="bad",service="tagma.segment.v1.SegmentService",code="OK"}'
        values: 0+90x30
      - series: 'tagma_rpc_requests_total{tagma_cluster="bad",service="tagma.segment.v1.SegmentService",code="Internal"}'
        values: 0+10x30
      - series: 'tagma_rpc_requests_total{tagma_cluster="bad",service="tagma.segment.v1.SegmentService",code="InvalidArgument"}'
        values: 0x30
      - series: 'tagma_rpc_requests_total{tagma_cluster="bad",service="tagma.raft.v1.RaftService",code="OK"}'
        values: 0+9000x30
      - series: 'tagma_rpc_requests_total{tagma_cluster="good",service="tagma.segment.v1.SegmentService",code="OK"}'
        values: 0+90x30
      - series: 'tagma_rpc_requests_total{tagma_cluster="good",service="tagma.segment.v1.SegmentService",code="Internal"}'
        values: 0+1x30
      - series: 'tagma_rpc_requests_total{tagma_cluster="good",service="tagma.segment.v1.SegmentService",code="InvalidArgument"}'
        values: 0+50x30
      - series: 'tagma_rpc_requests_total{tagma_cluster="good",service="tagma.raft.v1.RaftService",code="OK"}'
        values: 0+9000x30
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaHighErrorRate",tagma_cluster="bad"}', value: 1}]
  - name: TagmaSlowCounts
    interval: 1m
    input_series:
      - series: 'tagma_rpc_duration_seconds_bucket{tagma_cluster="bad",service="tagma.segment.v1.SegmentService",method="Count",le="1"}'
        values: 0+90x30
      - series: 'tagma_rpc_duration_seconds_bucket{tagma_cluster="bad",service="tagma.segment.v1.SegmentService",method="Count",le="5"}'
        values: 0+100x30
      - series: 'tagma_rpc_duration_seconds_bucket{tagma_cluster="bad",service="tagma.segment.v1.SegmentService",method="Count",le="+Inf"}'
        values: 0+100x30
      - series: 'tagma_rpc_duration_seconds_bucket{tagma_cluster="good",service="tagma.segment.v1.SegmentService",method="Count",le="1"}'
        values: 0+100x30
      - series: 'tagma_rpc_duration_seconds_bucket{tagma_cluster="good",service="tagma.segment.v1.SegmentService",method="Count",le="5"}'
        values: 0+100x30
      - series: 'tagma_rpc_duration_seconds_bucket{tagma_cluster="good",service="tagma.segment.v1.SegmentService",method="Count",le="+Inf"}'
        values: 0+100x30
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaSlowCounts",tagma_cluster="bad"}', value: 1}]
  - name: TagmaOverloaded
    interval: 1m
    input_series:
      - {series: 'tagma_requests_refused_total{tagma_cluster="bad",role="coordinator",class="sql"}', values: 0+5x30}
      - {series: 'tagma_requests_refused_total{tagma_cluster="good",role="coordinator",class="sql"}', values: 0x20 5x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaOverloaded",tagma_cluster="bad"}', value: 1}]
  - name: TagmaJobFailing
    interval: 1m
    input_series:
      - {series: 'tagma_job_failing{tagma_cluster="bad",name="merges"}', values: 1x30}
      - {series: 'tagma_job_failing{tagma_cluster="bad",name="purges"}', values: 0x30}
      - {series: 'tagma_job_failing{tagma_cluster="good",name="merges"}', values: 1x19 0 1x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaJobFailing",tagma_cluster="bad"}', value: 1}]
  - name: TagmaConnectorFailing
    interval: 1m
    input_series:
      - {series: 'tagma_connector_failing{tagma_cluster="bad",connector="crm"}', values: 1x30}
      - {series: 'tagma_connector_failing{tagma_cluster="good",connector="crm"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaConnectorFailing",tagma_cluster="bad"}', value: 1}]
  - name: TagmaWebhookRefused
    interval: 1m
    input_series:
      - {series: 'tagma_connector_refused_requests_total{tagma_cluster="bad",connector="shop"}', values: 0x20 7x10}
      - {series: 'tagma_connector_refused_requests_total{tagma_cluster="good",connector="shop"}', values: 7x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaWebhookRefused",tagma_cluster="bad"}', value: 1}]
  - name: TagmaExportFailing
    interval: 1m
    input_series:
      - {series: 'tagma_export_failing{tagma_cluster="bad",export="lake"}', values: 1x30}
      - {series: 'tagma_export_failing{tagma_cluster="good",export="lake"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaExportFailing",tagma_cluster="bad"}', value: 1}]
  - name: TagmaChannelFailing
    interval: 1m
    input_series:
      - {series: 'tagma_channel_calls_total{tagma_cluster="bad",channel="a",result="retry"}', values: 0+2x30}
      - {series: 'tagma_channel_calls_total{tagma_cluster="bad",channel="b",result="ok"}', values: 0+90x30}
      - {series: 'tagma_channel_calls_total{tagma_cluster="good",channel="a",result="retry"}', values: 0+2x30}
      - {series: 'tagma_channel_calls_total{tagma_cluster="good",channel="a",result="ok"}', values: 0+3x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaChannelFailing",tagma_cluster="bad"}', value: 1}]
  - name: TagmaDeliveryStopped
    interval: 1m
    input_series:
      - {series: 'tagma_deliveries{tagma_cluster="bad",pod="a",state="held"}', values: 1x70}
      - {series: 'tagma_deliveries{tagma_cluster="bad",pod="b",state="held"}', values: 0x70}
      - {series: 'tagma_deliveries{tagma_cluster="good",pod="a",state="running"}', values: 1x70}
      - {series: 'tagma_deliveries{tagma_cluster="good",pod="a",state="paused"}', values: 0x20 1x49}
    promql_expr_test:
      - expr: *firing
        eval_time: 70m
        exp_samples: [{labels: '{alertname="TagmaDeliveryStopped",tagma_cluster="bad"}', value: 1}]
  - name: TagmaEntriesHeld
    interval: 1m
    input_series:
      - {series: 'tagma_campaign_held_entries{tagma_cluster="bad",pod="a"}', values: 70x20}
      - {series: 'tagma_campaign_held_entries{tagma_cluster="bad",pod="b"}', values: 0x20}
      - {series: 'tagma_campaign_held_entries{tagma_cluster="good",pod="a"}', values: 70x10 0x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="TagmaEntriesHeld",tagma_cluster="bad"}', value: 1}]
  - name: TagmaErasureOverdue
    interval: 1m
    input_series:
      - {series: 'tagma_erasure_overdue_seconds{tagma_cluster="bad",pod="a"}', values: 0+60x30}
      - {series: 'tagma_erasure_overdue_seconds{tagma_cluster="good",pod="a"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaErasureOverdue",tagma_cluster="bad"}', value: 1}]
  - name: TagmaTagFailing
    interval: 1m
    input_series:
      - {series: 'tagma_tag_failing{tagma_cluster="bad",tag="recency"}', values: 1x30}
      - {series: 'tagma_tag_failing{tagma_cluster="good",tag="recency"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaTagFailing",tagma_cluster="bad"}', value: 1}]
  - name: TagmaTagOverdue
    interval: 1m
    input_series:
      - {series: 'tagma_tag_overdue_seconds{tagma_cluster="bad",tag="recency"}', values: 3000+60x30}
      - {series: 'tagma_tag_overdue_seconds{tagma_cluster="good",tag="recency"}', values: 0+60x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaTagOverdue",tagma_cluster="bad"}', value: 1}]
  - name: TagmaRowsRejected
    interval: 1m
    input_series:
      - {series: 'tagma_ingest_rejected_rows_total{tagma_cluster="bad",pod="a"}', values: 0+20x30}
      - {series: 'tagma_ingest_rows_total{tagma_cluster="bad",pod="a"}', values: 0+100x30}
      - {series: 'tagma_ingest_rejected_rows_total{tagma_cluster="good",pod="a"}', values: 0+5x30}
      - {series: 'tagma_ingest_rows_total{tagma_cluster="good",pod="a"}', values: 0+100x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaRowsRejected",tagma_cluster="bad"}', value: 1}]
  - name: TagmaCertificateExpiring
    interval: 1m
    input_series:
      - series: 'tagma_tls_certificate_expiry_timestamp_seconds{tagma_cluster="bad",listener="client"}'
        values: 1000000x30
      - series: 'tagma_tls_certificate_expiry_timestamp_seconds{tagma_cluster="good",listener="client"}'
        values: 1300000x30
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaCertificateExpiring",tagma_cluster="bad"}', value: 1}]
  - name: TagmaAuditLogFailing
    interval: 1m
    input_series:
      - {series: 'tagma_audit_write_failures_total{tagma_cluster="bad",pod="a"}', values: 0+3x30}
      - {series: 'tagma_audit_write_failures_total{tagma_cluster="good",pod="a"}', values: 0x26 1x3}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaAuditLogFailing",tagma_cluster="bad"}', value: 1}]
  - name: TagmaArchiveBehind
    interval: 1m
    input_series:
      - {series: 'tagma_archive_lag_seconds{tagma_cluster="bad",pod="a"}', values: 60+0x30}
      - {series: 'tagma_archive_lag_seconds{tagma_cluster="good",pod="a"}', values: 1+0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaArchiveBehind",tagma_cluster="bad"}', value: 1}]
  - name: TagmaKeyFilesFailing
    interval: 1m
    input_series:
      - {series: 'tagma_key_files_failing{tagma_cluster="bad",pod="a"}', values: 1+0x30}
      - {series: 'tagma_key_files_failing{tagma_cluster="good",pod="a"}', values: 0+0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaKeyFilesFailing",tagma_cluster="bad"}', value: 1}]
  - name: TagmaCatalogLarge
    interval: 1m
    input_series:
      - {series: 'tagma_catalog_bytes{tagma_cluster="bad",pod="a"}', values: 40000000+0x30}
      - {series: 'tagma_catalog_bytes{tagma_cluster="good",pod="a"}', values: 30000000+0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaCatalogLarge",tagma_cluster="bad"}', value: 1}]
  - name: TagmaSendingHeld
    interval: 1m
    input_series:
      - {series: 'tagma_sending_held{tagma_cluster="bad",pod="a"}', values: 1+0x30}
      - {series: 'tagma_sending_held{tagma_cluster="good",pod="a"}', values: 0+0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaSendingHeld",tagma_cluster="bad"}', value: 1}]
  - name: TagmaBackupMissing
    interval: 1m
    input_series:
      - {series: 'kube_cronjob_created{tagma_cluster="bad",cronjob="tagma-backup"}', values: -200000x30}
      - {series: 'kube_cronjob_status_last_successful_time{tagma_cluster="bad",cronjob="tagma-backup"}', values: _x30}
      - {series: 'kube_cronjob_created{tagma_cluster="good",cronjob="tagma-backup"}', values: -200000x30}
      - {series: 'kube_cronjob_status_last_successful_time{tagma_cluster="good",cronjob="tagma-backup"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="TagmaBackupMissing",tagma_cluster="bad"}', value: 1}]
