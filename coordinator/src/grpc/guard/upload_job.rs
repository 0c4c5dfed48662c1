//! The rights of the job that loads a file for a caller who has `upload` but not `load`.
//!
//! The job calls the public RPCs with its caller's credentials. Its requests carry a mark that no
//! client can send, and only marked requests get the permissions that loading needs.

use http::{HeaderValue, Request, request::Parts};
use tagma_core::access::Permission;
use tagma_proto::channel::GrpcChannel;
use tonic::body::Body;
use tower::ServiceExt;

use crate::service::Identity;

/// The header that marks a request as the upload job's between coordinators.
const HEADER: &str = "tagma-upload-job";

/// The RPCs that the job calls to write its rows, to undo them if it fails, and to compare them
/// with the table. It calls `CoverLoads` with `only_adds`.
const ACTIONS: [&str; 16] = [
    "CatalogService/ListTables",
    "CatalogService/WidenColumn",
    "DeliveryPolicyService/RecordHeldRefusals",
    "IngestService/ListLoads",
    "IngestService/OpenLoad",
    "IngestService/Write",
    "IngestService/CloseLoad",
    "IngestService/AwaitMerges",
    "IngestService/CoverLoads",
    "IngestService/UndoLoad",
    "QualityService/CompareFiles",
    "QualityService/ComputeRowKeys",
    "QualityService/CheckRows",
    "QualityService/GetLoadEffect",
    "AuthService/WhoAmI",
    "SqlService/Query",
];

/// The request extension that marks a request as the upload job's within a process.
#[derive(Clone, Copy)]
struct UploadJob;

/// The same in-process channel, with every request marked as the upload job's.
pub(in crate::grpc) fn for_upload_job(channel: GrpcChannel) -> GrpcChannel {
    let mark = |mut request: Request<Body>| {
        request.extensions_mut().insert(UploadJob);
        request
    };
    GrpcChannel::new(ServiceExt::<Request<Body>>::map_request(channel, mark))
}

/// Sets the header if the request is the job's, and removes it otherwise, so that the leader can
/// trust it in a forwarded request.
pub(super) fn verify_mark(request: &mut Parts, action: &str, is_forwarded: bool) {
    let had_header = request.headers.remove(HEADER).is_some();
    let is_job = request.extensions.get::<UploadJob>().is_some() || (had_header && is_forwarded);
    if is_job && ACTIONS.contains(&action) {
        request
            .headers
            .insert(HEADER, HeaderValue::from_static("1"));
    }
}

/// Whether a request that has passed [`verify_mark`] is the job's.
pub(super) fn is_marked(request: &Parts) -> bool {
    request.headers.contains_key(HEADER)
}

/// Adds the job's permissions, as long as its caller may upload.
pub(super) fn with_job_rights(mut identity: Identity, is_job: bool) -> Identity {
    if let Identity::Known(principal) = &mut identity
        && is_job
        && principal.grant.allows(Permission::Upload)
    {
        principal.grant.deny.remove(&Permission::Load);
        principal
            .grant
            .permit
            .extend([Permission::Load, Permission::Sql]);
    }
    identity
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_job_and_a_forwarding_coordinator_can_mark_a_request() {
        let (mut request, ()) = Request::new(()).into_parts();
        request.extensions.insert(UploadJob);
        verify_mark(&mut request, "IngestService/ReplaceTable", false);
        assert!(!is_marked(&request));
        verify_mark(&mut request, "IngestService/Write", false);
        assert!(is_marked(&request));

        // Only the header crosses the network.
        request.extensions.clear();
        verify_mark(&mut request, "IngestService/Write", true);
        assert!(is_marked(&request));
        verify_mark(&mut request, "IngestService/Write", false);
        assert!(!is_marked(&request));
    }
}
