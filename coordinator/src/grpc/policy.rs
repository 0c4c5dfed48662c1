//! PolicyService.

use tagma_core::{LogIndex, Message, TagVersion, catalog::DefinitionKind, schema::Name};
use tagma_proto::{
    MESSAGE_BYTES_MAX, diagnostic_to_wire,
    pb::catalog::v1::{
        self as pb,
        policy_service_server::{PolicyService, PolicyServiceServer},
    },
};
use tonic::{Request, Response, Status, service::Routes};

use super::{
    catalog::{change_name, parse_name, reader},
    convert::{invalid, status},
    guard::caller,
    rpc_table::{Handlers, rpc_table},
};
use crate::service::{
    Caller, CatalogService, Context,
    changes::{ChangeAction, ChangeControl, NewChange, Proposal, StoredPlan, VisibleChange},
    policy::TagOperation,
};

/// Adds the service to a coordinator's routes.
pub(super) fn add_service(routes: Routes, context: &Context) -> Routes {
    let server = PolicyServiceServer::new(Handlers::with(context, CatalogService::new));
    routes.add_service(server.max_encoding_message_size(MESSAGE_BYTES_MAX))
}

rpc_table! { PolicyService for CatalogService;
    local get_policy(pb::GetPolicyRequest) => get_policy;
    local list_deprecated_tags(pb::ListDeprecatedTagsRequest) => list_deprecated_tags;
    custom save_change(pb::SaveChangeRequest) => save_change;
    local list_changes(pb::ListChangesRequest) => list_changes;
    custom control_change(pb::ControlChangeRequest) => control_change;
}

async fn get_policy(
    service: &CatalogService,
    _: pb::GetPolicyRequest,
) -> Result<pb::GetPolicyResponse, Status> {
    let report = service.policy_report().await.map_err(status)?;
    let violations = report.violations.iter().map(|one| pb::PolicyViolation {
        tag: one.tag.to_string(),
        rule: one.rule.clone(),
        message: one.to_string(),
        detail: Some(diagnostic_to_wire(&one.diagnostic())),
    });
    Ok(pb::GetPolicyResponse {
        violations: violations.collect(),
        json: report.policy.map(|one| one.to_json()).unwrap_or_default(),
        definitions_index: report.definitions.0,
    })
}

async fn list_deprecated_tags(
    service: &CatalogService,
    _: pb::ListDeprecatedTagsRequest,
) -> Result<pb::ListDeprecatedTagsResponse, Status> {
    let tags = service.deprecated_tags().await.map_err(status)?;
    let tags = tags.into_iter().map(|tag| pb::DeprecatedTag {
        name: tag.name.to_string(),
        status: tag.status.name().to_owned(),
        replaced_by: tag
            .replaced_by
            .as_ref()
            .map(Name::to_string)
            .unwrap_or_default(),
        readers: tag.readers.iter().map(reader).collect(),
        yaml: tag.yaml,
    });
    Ok(pb::ListDeprecatedTagsResponse {
        tags: tags.collect(),
    })
}

async fn save_change(
    handlers: &Handlers<CatalogService>,
    request: Request<pb::SaveChangeRequest>,
) -> Result<Response<pb::SaveChangeResponse>, Status> {
    let service = handlers.service.of(&request)?;
    let caller = caller(&request)?;
    let here = |request| save_here(&service, request);
    let response = handlers.forwarder.led(request, here).await?;
    note_change(&caller, response.get_ref().change.as_ref());
    Ok(response)
}

async fn list_changes(
    service: &CatalogService,
    request: pb::ListChangesRequest,
) -> Result<pb::ListChangesResponse, Status> {
    let id = non_zero(request.id);
    let changes = service.change_requests(id).await.map_err(status)?;
    let mut changes = Vec::from_iter(changes.into_iter().map(change));
    if id.is_none() {
        changes.iter_mut().for_each(|one| one.plan = None);
    }
    Ok(pb::ListChangesResponse { changes })
}

async fn control_change(
    handlers: &Handlers<CatalogService>,
    request: Request<pb::ControlChangeRequest>,
) -> Result<Response<pb::ControlChangeResponse>, Status> {
    let service = handlers.service.of(&request)?;
    let caller = caller(&request)?;
    caller.note("id", request.get_ref().id);
    caller.note("action", &request.get_ref().action);
    let here = |request| control_here(&service, request);
    let response = handlers.forwarder.led(request, here).await?;
    note_change(&caller, response.get_ref().change.as_ref());
    Ok(response)
}

fn non_zero(number: u64) -> Option<u64> {
    (number != 0).then_some(number)
}

async fn save_here(
    service: &CatalogService,
    request: pb::SaveChangeRequest,
) -> Result<pb::SaveChangeResponse, Status> {
    let version = non_zero(request.rollback_version).map(TagVersion);
    let absent = [
        request.files.is_empty(),
        request.edits.is_empty(),
        request.delete_tag.is_empty(),
        request.rollback_tag.is_empty(),
    ];
    let tag_operation = match (absent, request.prune, version) {
        ([false, true, true, true], _, None) | ([true, false, true, true], false, None) => None,
        ([true, true, false, true], false, None) => {
            Some(TagOperation::Delete(parse_name(&request.delete_tag)?))
        }
        ([true, true, true, false], false, _) => Some(TagOperation::Rollback(
            parse_name(&request.rollback_tag)?,
            version,
        )),
        _ => {
            let message = "set exactly one of `files` (optionally with `prune`), `edits`, \
                           `delete_tag` and `rollback_tag` (optionally with `rollback_version`)";
            return Err(invalid(message.to_owned()));
        }
    };
    let proposal = Proposal {
        files: request
            .files
            .into_iter()
            .map(|file| (file.name, file.text))
            .collect(),
        prunes: request.prune,
        edits: request
            .edits
            .into_iter()
            .map(|edit| (edit.json, LogIndex(edit.revision)))
            .collect(),
        tag_operation,
    };
    let saved = service.save_change(NewChange {
        id: non_zero(request.id),
        title: request.title,
        proposal,
        is_draft: request.draft,
        request_id: request.request_id,
    });
    let change = Some(change(saved.await.map_err(status)?));
    Ok(pb::SaveChangeResponse { change })
}

async fn control_here(
    service: &CatalogService,
    request: pb::ControlChangeRequest,
) -> Result<pb::ControlChangeResponse, Status> {
    let known = ChangeAction::CONTROLS;
    let Some(action) = known.into_iter().find(|one| one.name() == request.action) else {
        let known = known.map(ChangeAction::name).join(", ");
        return Err(invalid(format!("`action` must be one of {known}")));
    };
    let changed = service.control_change(ChangeControl {
        id: request.id,
        action,
        revision: non_zero(request.revision).map(LogIndex),
        comment: request.comment,
        request_id: request.request_id,
    });
    let change = Some(change(changed.await.map_err(status)?));
    Ok(pb::ControlChangeResponse { change })
}

/// Adds a change request to the caller's audit record.
fn note_change(caller: &Caller, change: Option<&pb::ChangeRequest>) {
    let Some(change) = change else {
        return;
    };
    let changes = change.changes.iter();
    let changes = changes.map(|one| format!("{} {} {}", one.change, one.document, one.name));
    caller.note("id", change.id);
    caller.note("author", &change.author);
    caller.note("state", &change.state);
    caller.note("log_index", change.revision);
    caller.note("changes", Vec::from_iter(changes).join(", "));
}

fn change(visible: VisibleChange) -> pb::ChangeRequest {
    let request = visible.request;
    let approval_rules = request.plan.approval_rules.clone();
    let plan = plan(request.plan);
    let changes = plan.changes.iter().map(|one| pb::Change {
        document: one.document.clone(),
        name: one.name.clone(),
        change: one.change.clone(),
    });
    let events = request.events.into_iter().map(|event| pb::ChangeEvent {
        action: event.action.name().to_owned(),
        actor: event.actor,
        at_unix_us: event.at_us,
        comment: event.comment,
    });
    let edits = request.proposal.edits.into_iter();
    let edits = edits.map(|(json, LogIndex(revision))| pb::DocumentEdit { json, revision });
    pb::ChangeRequest {
        id: request.id,
        title: request.title,
        state: request.state.name().to_owned(),
        author: request.author,
        revision: request.revision.0,
        changes: changes.collect(),
        approval_rules,
        plan: Some(plan),
        stale: visible.is_stale,
        events: events.collect(),
        actions: visible
            .actions
            .iter()
            .map(|one| one.name().to_owned())
            .collect(),
        edits: edits.collect(),
    }
}

fn plan(plan: StoredPlan) -> pb::PlanResponse {
    let changes = plan.changes.into_iter().map(|one| {
        let keys = one.keys.into_iter();
        let keys = keys.map(|(key, before, after)| pb::KeyChange { key, before, after });
        let segments = one.readers.iter();
        let segments = segments.filter(|reader| reader.kind == DefinitionKind::Segment);
        pb::PlannedChange {
            document: one.change.document,
            name: one.change.name.to_string(),
            change: change_name(one.change.change).to_owned(),
            keys: keys.collect(),
            used_by: segments.map(|reader| reader.name.to_string()).collect(),
            readers: one.readers.iter().map(reader).collect(),
        }
    });
    let segments = plan.segments.into_iter().map(|one| {
        let problem = Message::from_stored(&one.problem.unwrap_or_default());
        pb::SegmentEffect {
            name: one.name,
            before: one.before,
            after: one.after,
            entered: one.entered,
            left: one.left,
            entered_sample: one.entered_sample,
            left_sample: one.left_sample,
            problem_detail: tagma_proto::message_detail(&problem),
            problem: problem.text,
            awaited_tags: one.awaited_tags,
            unknown_tags: one.unknown_tags,
            ..pb::SegmentEffect::default()
        }
    });
    let deliveries = plan.deliveries.into_iter().map(|one| pb::AffectedDelivery {
        kind: one.kind,
        name: one.name,
        title: one.title,
        reads: one.reads,
    });
    let warnings = Vec::from_iter(plan.warnings.iter().map(|one| Message::from_stored(one)));
    let (warnings, warning_details) = tagma_proto::messages_to_wire(&warnings);
    tagma_proto::plan_notes::with_notes(pb::PlanResponse {
        definitions_index: plan.definitions.0,
        metrics: Vec::from_iter(plan.metrics.into_iter().map(super::catalog::metric_effect)),
        changes: changes.collect(),
        segments: segments.collect(),
        log_index: plan.index.0,
        as_of_unix_us: plan.at_us,
        population: plan.population,
        warnings,
        warning_details,
        deliveries: deliveries.collect(),
        ..pb::PlanResponse::default()
    })
}
