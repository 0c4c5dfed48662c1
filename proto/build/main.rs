//! Compiles the protos without a system `protoc`, and keeps the descriptor set for reflection.
#![expect(clippy::print_stdout, reason = "cargo reads the output")]

mod services;

use std::{env, error::Error, fs, path::PathBuf};

use prost::Message;

const FILES: &[&str] = &[
    "tagma/access/v1/access_service.proto",
    "tagma/access/v1/audit_service.proto",
    "tagma/catalog/v1/catalog_service.proto",
    "tagma/catalog/v1/document_service.proto",
    "tagma/catalog/v1/project_service.proto",
    "tagma/catalog/v1/policy_service.proto",
    "tagma/cluster/v1/backup_service.proto",
    "tagma/cluster/v1/cluster_service.proto",
    "tagma/common/v1/error.proto",
    "tagma/common/v1/text_rows.proto",
    "tagma/delivery/v1/callback_service.proto",
    "tagma/delivery/v1/campaign_service.proto",
    "tagma/delivery/v1/channel_service.proto",
    "tagma/delivery/v1/coupon_service.proto",
    "tagma/delivery/v1/delivery_policy_service.proto",
    "tagma/delivery/v1/delivery_service.proto",
    "tagma/delivery/v1/link_service.proto",
    "tagma/delivery/v1/message_service.proto",
    "tagma/delivery/v1/sms.proto",
    "tagma/delivery/v1/task_service.proto",
    "tagma/export/v1/export_service.proto",
    "tagma/export/v1/scheduled_export_service.proto",
    "tagma/identity/v1/identity_service.proto",
    "tagma/ingest/v1/connector_service.proto",
    "tagma/ingest/v1/dead_letter_service.proto",
    "tagma/ingest/v1/event_service.proto",
    "tagma/ingest/v1/ingest_service.proto",
    "tagma/ingest/v1/quality_service.proto",
    "tagma/ingest/v1/upload_service.proto",
    "tagma/insight/v1/history_service.proto",
    "tagma/insight/v1/affinity_service.proto",
    "tagma/insight/v1/event_analysis_service.proto",
    "tagma/insight/v1/insight_service.proto",
    "tagma/insight/v1/lookalike_service.proto",
    "tagma/insight/v1/partner_service.proto",
    "tagma/journal/v1/journal_service.proto",
    "tagma/privacy/v1/privacy_service.proto",
    "tagma/privacy/v1/purpose_service.proto",
    "tagma/privacy/v1/retention_service.proto",
    "tagma/profile/v1/profile_service.proto",
    "tagma/raft/v1/raft_service.proto",
    "tagma/segment/v1/expression.proto",
    "tagma/segment/v1/list_service.proto",
    "tagma/segment/v1/segment_service.proto",
    "tagma/shard/v1/shard_service.proto",
    "tagma/sql/v1/sql_service.proto",
    "tagma/tag/v1/manual_tag_service.proto",
    "tagma/tag/v1/model_service.proto",
    "tagma/tag/v1/tag_health_service.proto",
    "tagma/tag/v1/tag_service.proto",
];

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed=tagma");
    let descriptors = protox::compile(FILES, ["."])?;
    let out = PathBuf::from(env::var("OUT_DIR")?);
    fs::write(out.join("descriptors.bin"), descriptors.encode_to_vec())?;
    prost_build::Config::new()
        .bytes(["."])
        .service_generator(Box::new(services::Generator))
        .compile_fds(descriptors)?;
    Ok(())
}
