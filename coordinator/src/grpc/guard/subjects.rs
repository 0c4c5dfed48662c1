//! The fields of requests and responses that say, in the audit log, what a change was about.
//!
//! Only fields that cannot contain an identifier value or a secret are listed.

use std::any::Any;

use tagma_core::schema::Name;
use tagma_delivery::{campaign::CampaignSpec, spec::DeliverySpec};
use tagma_proto::pb::{
    access::v1 as access, catalog::v1 as catalog, cluster::v1 as cluster, delivery::v1 as delivery,
    export::v1 as export, identity::v1 as identity, ingest::v1 as ingest, privacy::v1 as privacy,
    segment::v1 as segment, tag::v1 as tag,
};

use crate::service::Caller;

/// Adds the listed fields of `$message` to the audit record, if it has one of the listed types.
macro_rules! note_fields {
    ($caller:ident, $message:ident; $($type:ty => $($field:ident)+;)+) => {$(
        if let Some(message) = $message.downcast_ref::<$type>() {
            $($caller.note(stringify!($field), &message.$field);)+
        }
    )+};
}

/// Whether a request only takes consent or access away. Such a request must take effect even while
/// the object store, which holds the audit log, is down.
pub(in crate::grpc) fn only_restricts(request: &dyn Any) -> bool {
    if let Some(update) = request.downcast_ref::<access::UpdateUserRequest>() {
        let disabling = access::UpdateUserRequest {
            name: update.name.clone(),
            request_id: update.request_id.clone(),
            disabled: Some(true),
            ..Default::default()
        };
        return *update == disabling;
    }
    let consent = request.downcast_ref::<delivery::SetConsentRequest>();
    let refusals = request.downcast_ref::<privacy::SetRefusalsRequest>();
    consent.is_some_and(|consent| consent.status == "opted_out")
        || refusals.is_some_and(|refusals| !refusals.withdraw)
        || request.is::<access::RevokeTokenRequest>()
        || request.is::<access::DeleteUserRequest>()
        || request.is::<access::LogoutRequest>()
}

/// Adds what a request or response is about to the caller's audit record.
pub(in crate::grpc) fn note_subject(caller: &Caller, message: &dyn Any) {
    note_fields! { caller, message;
        access::LoginWithWecomResponse => user;
        catalog::AddColumnsRequest => table;
        catalog::AddColumnsResponse => log_index;
        catalog::ApplyRequest => prune;
        catalog::ApplyResponse => log_index;
        catalog::DeleteDocumentRequest => kind name keep_files;
        catalog::DeleteTableRequest => name purge;
        catalog::DeleteTableResponse => log_index;
        catalog::WidenColumnRequest => table column scale;
        cluster::AddCoordinatorRequest => address learner replaces;
        cluster::BeginBackupResponse => backup;
        cluster::DrainWorkerRequest => worker undo;
        cluster::EndBackupRequest => backup;
        cluster::RemoveCoordinatorRequest => node;
        cluster::RemoveWorkerRequest => worker;
        cluster::SetReplicationRequest => holders;
        cluster::SetTimezoneRequest => timezone;
        cluster::SkipEntryRequest => entry_log_index settled;
        identity::LiftResponse => oneid other_oneid log_index;
        identity::MergeResponse => survivor_oneid loser_oneid log_index;
        identity::ReleaseResponse => log_index;
        identity::ReresolveResponse => begun_log_index;
        identity::UnbindResponse => oneid log_index;
        identity::UnmergeResponse => oneid holder_oneid log_index;
        ingest::CloseLoadRequest => producer;
        ingest::CreateUploadRequest => file size_bytes;
        ingest::OpenLoadRequest => table file;
        ingest::OpenProducerRequest => name;
        ingest::OpenProducerResponse => producer;
        ingest::ReplaceTableRequest => table allow_deletions;
        ingest::CoverLoadsRequest => table allow_deletions;
        ingest::ReplayDeadLettersRequest => table load;
        ingest::UndoLoadRequest => producer;
        tagma_proto::pb::insight::v1::DeletePartnerRequest => name;
        tagma_proto::pb::insight::v1::ImportPartnerRequest => name identifier_type;
        tagma_proto::pb::insight::v1::SaveLookalikeRequest => name size;
        segment::DeleteListRequest => name;
        segment::FreezeSegmentRequest => name;
        segment::ListHeader => name;
        tag::CancelRunRequest => run;
        tag::DeleteRequest => name;
        tag::RollbackRequest => name version;
        tag::RunResponse => run;
    }
    note_delivery(caller, message);
    note_consent(caller, message);
    note_input(caller, message);
    if let Some(request) = message.downcast_ref::<tag::RunRequest>() {
        caller.note("tags", request.names.join(","));
    }
    if let Some(request) = message.downcast_ref::<cluster::ScaleRequest>() {
        let size = request.size.unwrap_or_default();
        for (role, count) in [
            ("coordinators", size.coordinators),
            ("workers", size.workers),
            ("shards", request.shards),
        ] {
            count.into_iter().for_each(|count| caller.note(role, count));
        }
    }
    if let Some(response) = message.downcast_ref::<catalog::ApplyResponse>() {
        let changes = response
            .changes
            .iter()
            .filter(|one| one.change != "unchanged");
        let changes = changes.map(|one| format!("{} {} {}", one.change, one.document, one.name));
        caller.note("changes", changes.collect::<Vec<_>>().join(", "));
    }
}

/// Audit details of connectors, exports and manual values. Settings, values and notes are omitted.
fn note_input(caller: &Caller, message: &dyn Any) {
    note_fields! { caller, message;
        ingest::ControlConnectorRequest => name action allow_deletions allow_duplicates;
        export::ControlScheduledExportRequest => name action;
        tag::SetManualValueRequest => tag remove;
        tag::SetManualValueResponse => people log_index;
    }
    if let Some(request) = message.downcast_ref::<ingest::SaveConnectorRequest>() {
        let document: serde_json::Value = serde_json::from_str(&request.json).unwrap_or_default();
        if let Some(Ok(name)) = document["connector"].as_str().map(Name::new) {
            caller.note("name", name);
        }
        note_secrets(caller, request.secrets.len());
    }
}

/// Records only the number of secrets: a mistaken request can have one in place of a setting's
/// name.
fn note_secrets(caller: &Caller, count: usize) {
    if count > 0 {
        caller.note("secrets", count);
    }
}

/// Audit details of deliveries. Addresses, message texts and the reasons for lifting refusals are
/// omitted, because erasure does not reach the audit log.
fn note_delivery(caller: &Caller, message: &dyn Any) {
    note_fields! { caller, message;
        delivery::AddCouponsRequest => pool expires;
        delivery::AddCouponsResponse => added duplicates;
        delivery::CompleteTaskRequest => id outcome;
        delivery::ControlCampaignRequest => name action;
        delivery::ControlDeliveryRequest => id action;
        delivery::CreateCouponPoolRequest => name;
        delivery::DecideReplyRequest => id decision;
        delivery::DeleteCouponPoolRequest => pool;
        delivery::GetConsentRequest => channel oneid;
        delivery::GetReportRequest => delivery campaign;
        delivery::ListCouponHoldersRequest => pool oneid;
        delivery::ListInboxRequest => channel;
        delivery::ListRepliesRequest => channel oneid;
        delivery::PreviewMessageResponse => oneid;
        delivery::RecordReplyRequest => channel;
        delivery::RecordReplyResponse => meaning;
        delivery::ReleaseCouponsRequest => pool;
        delivery::RevealTaskPhoneRequest => id;
        delivery::RevealTaskPhoneResponse => oneid;
        delivery::SaveCampaignRequest => dry_run;
        delivery::SendTestRequest => oneid;
        delivery::SetConsentRequest => channel status source override_refusals load column;
        delivery::SetConsentResponse => recorded skipped;
        delivery::SetCouponExpiryRequest => pool expires;
        delivery::SetCouponValueRequest => pool;
        delivery::SetReportGoalRequest => delivery campaign;
        delivery::TestCampaignRequest => name;
        delivery::TestCampaignResponse => oneid;
        delivery::TestChannelRequest => name;
    }
    let plan = message.downcast_ref::<delivery::PlanDeliveryRequest>();
    let test = message.downcast_ref::<delivery::SendTestRequest>();
    let create = message.downcast_ref::<delivery::CreateDeliveryRequest>();
    let json = plan.map(|one| &one.json).or(test.map(|one| &one.json));
    let json = json.or(create.map(|one| &one.json));
    if let Some(spec) = json.and_then(|json| DeliverySpec::from_json(json).ok()) {
        caller.note("channel", &spec.channel);
        if spec.service {
            caller.note("service_messages", true);
        }
        if let Some(purpose) = spec.purpose {
            caller.note("purpose", purpose.name());
        }
        caller.note_query(|| spec.audience);
    }
    let created = message.downcast_ref::<delivery::CreateDeliveryResponse>();
    if let Some(created) = created.and_then(|one| one.delivery.as_ref()) {
        caller.note("id", &created.id);
    }
    if let Some(request) = message.downcast_ref::<delivery::SaveChannelRequest>() {
        note_secrets(caller, request.secrets.len());
    }
    let channel = message.downcast_ref::<delivery::SaveChannelResponse>();
    if let Some(channel) = channel.and_then(|one| one.channel.as_ref()) {
        caller.note("name", &channel.name);
    }
    let saved = message.downcast_ref::<delivery::SaveMessageResponse>();
    if let Some(saved) = saved.and_then(|one| one.saved.as_ref()) {
        caller.note("name", &saved.name);
    }
    let campaign = message.downcast_ref::<delivery::SaveCampaignResponse>();
    if let Some(campaign) = campaign.and_then(|one| one.campaign.as_ref()) {
        caller.note("name", &campaign.name);
    }
}

/// Audit details of decisions about consent columns, and of campaigns that are exempt from them.
fn note_consent(caller: &Caller, message: &dyn Any) {
    let decision = message.downcast_ref::<delivery::SetConsentColumnRequest>();
    if let Some(column) = decision.and_then(|one| one.column.as_ref()) {
        let column: &dyn Any = column;
        note_fields! { caller, column;
            delivery::ConsentColumn => table column state medium blank_agrees latest_row;
        }
    }
    let campaign = message.downcast_ref::<delivery::SaveCampaignRequest>();
    let campaign = campaign.and_then(|one| CampaignSpec::parse(&one.json).ok());
    if campaign.is_some_and(|spec| spec.has_service_messages()) {
        caller.note("service_messages", true);
    }
}
