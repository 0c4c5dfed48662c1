//! The calls of PolicyService.

use tagma_proto::pb::catalog::v1::{self as pb, policy_service_client::PolicyServiceClient};

calls! {
    /// The tag policy, and the existing tags that break it.
    get_policy: PolicyServiceClient.get_policy(pb::GetPolicyRequest) -> pb::GetPolicyResponse;
    /// Lists deprecated and retired tags.
    list_deprecated_tags: PolicyServiceClient.list_deprecated_tags(pb::ListDeprecatedTagsRequest)
        -> pb::ListDeprecatedTagsResponse;
    /// Stores a change request; retried under its `request_id`.
    save_change: PolicyServiceClient.save_change(pb::SaveChangeRequest) -> pb::SaveChangeResponse;
    /// Lists change requests, or returns one with its plan.
    list_changes: PolicyServiceClient.list_changes(pb::ListChangesRequest)
        -> pb::ListChangesResponse;
    /// Takes an action on a change request; retried under its `request_id`.
    control_change: PolicyServiceClient.control_change(pb::ControlChangeRequest)
        -> pb::ControlChangeResponse;
}
