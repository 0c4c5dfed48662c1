//! Calls for manual tags.

use tagma_proto::pb::tag::v1::{self as pb, manual_tag_service_client::ManualTagServiceClient};

calls! {
    /// Sets or removes a value. A retry can record the same change twice in the history.
    set_manual_value: ManualTagServiceClient.set_manual_value(pb::SetManualValueRequest)
        -> pb::SetManualValueResponse;
    /// Lists the manual tags, with one person's changes.
    list_manual_tags: ManualTagServiceClient.list_manual_tags(pb::ListManualTagsRequest)
        -> pb::ListManualTagsResponse;
}
