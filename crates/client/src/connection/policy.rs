//! The calls of PolicyService.

use tagma_proto::pb::catalog::v1 as pb;

calls! { Freely;
    /// The tag policy, and the existing tags that break it.
    get_policy(pb::GetPolicyRequest) -> pb::GetPolicyResponse;
    /// Lists deprecated and retired tags.
    list_deprecated_tags(pb::ListDeprecatedTagsRequest) -> pb::ListDeprecatedTagsResponse;
    /// Stores a change request; retried under its `request_id`.
    save_change(pb::SaveChangeRequest) -> pb::SaveChangeResponse;
    /// Lists change requests, or returns one with its plan.
    list_changes(pb::ListChangesRequest) -> pb::ListChangesResponse;
    /// Takes an action on a change request; retried under its `request_id`.
    control_change(pb::ControlChangeRequest) -> pb::ControlChangeResponse;
}
