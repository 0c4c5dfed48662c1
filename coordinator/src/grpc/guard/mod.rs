//! The layer in front of every RPC: authentication, the RPC's permission, the audit record and the
//! slow-query log.
//!
//! What a caller sees within a permitted call is decided in `service::authz`.

mod audit_volume;
mod body;
mod client_address;
mod layer;
mod per_caller;
mod sign_ins;
mod subjects;
mod upload_job;
mod write_body;

pub(super) use self::audit_volume::FirstRequests;
pub(super) use self::client_address::connected_client;
pub(super) use self::layer::{Port, guarded};
pub(super) use self::per_caller::{PerCaller, caller};
pub(super) use self::subjects::{note_subject, only_restricts};
pub(super) use self::upload_job::for_upload_job;
pub(super) use self::write_body::WriteAdmission;
