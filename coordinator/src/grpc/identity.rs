//! IdentityService.

use tagma_core::{LogIndex, OneId};
use tagma_proto::pb::identity::v1::{
    self as pb, ExplainRequest, ExplainResponse, Identifier, ResolveRequest, ResolveResponse,
    identity_service_server::IdentityService,
};

use super::{convert::request_id, rpc_table::rpc_table};
use crate::{
    error::Result,
    service::{
        self, AppliedChange, Context, LookupOutcome, Operation, PersonName, ReresolveProgress,
        SegmentService,
    },
};

rpc_table! { IdentityService for Context;
    local resolve(ResolveRequest) => resolve;
    local find_people(pb::FindPeopleRequest) => find_people;
    local list_quarantined(pb::ListQuarantinedRequest) => list_quarantined;
    local list_shared(pb::ListSharedRequest) => list_shared;
    local explain(ExplainRequest) => explain;
    leader merge(pb::MergeRequest) => merge_people;
    leader unmerge(pb::UnmergeRequest) => unmerge;
    leader lift(pb::LiftRequest) => lift;
    leader unbind(pb::UnbindRequest) => unbind;
    leader release(pb::ReleaseRequest) => release;
    leader repair_separations(pb::RepairSeparationsRequest) => repair;
    leader reresolve(pb::ReresolveRequest) => reresolve;
}

fn identities(context: &Context) -> service::IdentityService {
    service::IdentityService::new(context.clone())
}

async fn read_index(context: &Context, at: Option<LogIndex>) -> Result<LogIndex> {
    SegmentService::new(context.clone()).read_index(at).await
}

async fn operate(context: &Context, operation: Operation, id: String) -> Result<AppliedChange> {
    identities(context).operate(operation, request_id(id)).await
}

/// A OneID on the wire; 0 for no person.
fn number(person: Option<OneId>) -> i64 {
    person.map_or(0, OneId::get)
}

async fn resolve(context: &Context, request: ResolveRequest) -> Result<ResolveResponse> {
    let name = PersonName::parse(&request.person)?;
    let at = request.log_index.map(LogIndex);
    let index = read_index(context, at).await?;
    let found = identities(context).resolve(&name, index).await?;
    let identifiers = found
        .identifiers
        .into_iter()
        .map(|(r#type, value)| Identifier { r#type, value })
        .collect();
    Ok(ResolveResponse {
        oneid: found.oneid.get(),
        identifiers,
        log_index: found.index.0,
    })
}

async fn find_people(
    context: &Context,
    request: pb::FindPeopleRequest,
) -> Result<pb::FindPeopleResponse> {
    let at = request.log_index.map(LogIndex);
    let index = read_index(context, at).await?;
    let found = identities(context)
        .find_people(&request.value, index)
        .await?;
    let people = found.people.into_iter().map(|person| {
        let identifiers = person.identifiers.into_iter();
        let identifiers = identifiers.map(|(r#type, value)| Identifier { r#type, value });
        pb::FoundPerson {
            oneid: person.oneid.get(),
            matched_types: person.matched_types,
            identifiers: identifiers.collect(),
        }
    });
    let tried = found.tried.into_iter().map(|(r#type, outcome)| {
        let outcome = match outcome {
            LookupOutcome::Found(_) => "found",
            LookupOutcome::NotFound => "not_found",
            LookupOutcome::Unusable => "unusable",
        };
        let outcome = outcome.to_owned();
        pb::TriedType { r#type, outcome }
    });
    Ok(pb::FindPeopleResponse {
        people: people.collect(),
        tried: tried.collect(),
        log_index: index.0,
    })
}

async fn list_quarantined(
    context: &Context,
    request: pb::ListQuarantinedRequest,
) -> Result<pb::ListQuarantinedResponse> {
    let index = read_index(context, None).await?;
    let limit = (request.limit > 0).then_some(request.limit);
    let service = identities(context);
    let page = service.quarantined(request.offset, limit, index).await?;
    let identifiers = page.identifiers.into_iter().map(|one| {
        let rule = match one.stronger_type {
            Some(_) => "sharing_limit",
            None => "merge_threshold",
        };
        pb::QuarantinedIdentifier {
            r#type: one.identifier_type.unwrap_or_default(),
            value: one.value,
            rule: rule.to_owned(),
            stronger_type: one.stronger_type.unwrap_or_default(),
            oneid: number(one.owner),
        }
    });
    Ok(pb::ListQuarantinedResponse {
        identifiers: identifiers.collect(),
        total: page.total,
        log_index: index.0,
    })
}

async fn list_shared(
    context: &Context,
    request: pb::ListSharedRequest,
) -> Result<pb::ListSharedResponse> {
    let index = read_index(context, None).await?;
    let limit = (request.limit > 0).then_some(request.limit);
    let service = identities(context);
    let listing = service.shared_identifiers(request.offset, limit, index);
    let page = listing.await?;
    let mut identifiers = Vec::new();
    for (one, others) in page.identifiers {
        identifiers.push(pb::SharedIdentifier {
            r#type: one.identifier_type,
            value: one.value,
            oneid: one.owner.get(),
            other_oneids: others.into_iter().map(OneId::get).collect(),
        });
    }
    Ok(pb::ListSharedResponse {
        identifiers,
        total: page.total,
        log_index: index.0,
    })
}

async fn explain(context: &Context, request: ExplainRequest) -> Result<ExplainResponse> {
    let name = PersonName::parse(&request.person)?;
    let at = request.log_index.map(LogIndex);
    let index = read_index(context, at).await?;
    let found = identities(context).explain(&name, index).await?;
    Ok(ExplainResponse {
        oneid: found.oneid.get(),
        identifiers: found.identifiers.into_iter().map(identifier).collect(),
        merges: found.merges.into_iter().map(merge).collect(),
        log_index: found.index.0,
    })
}

async fn merge_people(context: &Context, request: pb::MergeRequest) -> Result<pb::MergeResponse> {
    let merge = Operation::Merge(
        PersonName::parse(&request.person)?,
        PersonName::parse(&request.other_person)?,
    );
    let AppliedChange { changed, landed } = operate(context, merge, request.request_id).await?;
    Ok(pb::MergeResponse {
        survivor_oneid: number(changed.person),
        loser_oneid: number(changed.other),
        log_index: changed.index.0,
        landed_log_index: landed.0,
    })
}

async fn unmerge(context: &Context, request: pb::UnmergeRequest) -> Result<pb::UnmergeResponse> {
    let unmerge = Operation::Unmerge(PersonName::parse(&request.person)?);
    let AppliedChange { changed, landed } = operate(context, unmerge, request.request_id).await?;
    Ok(pb::UnmergeResponse {
        oneid: number(changed.person),
        holder_oneid: number(changed.other),
        log_index: changed.index.0,
        landed_log_index: landed.0,
    })
}

async fn lift(context: &Context, request: pb::LiftRequest) -> Result<pb::LiftResponse> {
    let lift = Operation::Lift(
        PersonName::parse(&request.person)?,
        PersonName::parse(&request.other_person)?,
    );
    let AppliedChange { changed, .. } = operate(context, lift, request.request_id).await?;
    Ok(pb::LiftResponse {
        oneid: number(changed.person),
        other_oneid: number(changed.other),
        log_index: changed.index.0,
    })
}

async fn unbind(context: &Context, request: pb::UnbindRequest) -> Result<pb::UnbindResponse> {
    let unbind = Operation::Unbind(PersonName::parse(&request.identifier)?);
    let AppliedChange { changed, .. } = operate(context, unbind, request.request_id).await?;
    Ok(pb::UnbindResponse {
        oneid: number(changed.person),
        log_index: changed.index.0,
    })
}

async fn release(context: &Context, request: pb::ReleaseRequest) -> Result<pb::ReleaseResponse> {
    let release = Operation::Release(PersonName::parse(&request.identifier)?);
    let AppliedChange { changed, .. } = operate(context, release, request.request_id).await?;
    Ok(pb::ReleaseResponse {
        log_index: changed.index.0,
    })
}

async fn repair(
    context: &Context,
    request: pb::RepairSeparationsRequest,
) -> Result<pb::RepairSeparationsResponse> {
    let service = identities(context);
    let repairs = service.repair_separations(request.offset as usize, request.dry_run);
    let repairs = repairs.await?;
    let pairs = repairs.pairs.iter().map(|pair| pb::SeparatedPair {
        oneid: pair.restored.get(),
        other_oneid: pair.other.get(),
        too_large: pair.is_too_large,
    });
    Ok(pb::RepairSeparationsResponse {
        pairs: pairs.collect(),
        next_offset: repairs.next_offset.unwrap_or(0) as u64,
        log_index: repairs.index.0,
    })
}

async fn reresolve(
    context: &Context,
    request: pb::ReresolveRequest,
) -> Result<pb::ReresolveResponse> {
    let begun = Some(request.begun_log_index).filter(|begun| *begun > 0);
    let ReresolveProgress {
        reresolution,
        people_left,
    } = identities(context).reresolve(begun.map(LogIndex)).await?;
    let people = reresolution.people;
    Ok(pb::ReresolveResponse {
        begun_log_index: reresolution.begun.0,
        finished_log_index: reresolution.finished.map_or(0, |index| index.0),
        people_left,
        people_merged: people.merged,
        people_split: people.split,
        people_created: people.created,
        people_changed: people.changed,
        people_unchanged: match reresolution.finished {
            Some(_) => people.unchanged(reresolution.population),
            None => 0,
        },
        people_kept: people.kept,
    })
}

pub(super) fn identifier(known: service::KnownIdentifier) -> pb::KnownIdentifier {
    pb::KnownIdentifier {
        r#type: known.kind,
        value: known.value,
        origin_oneid: known.origin,
        evidence: Some(evidence(known.evidence)),
    }
}

pub(super) fn merge(merge: service::KnownMerge) -> pb::Merge {
    pb::Merge {
        loser_oneid: merge.loser,
        survivor_oneid: merge.survivor,
        r#type: merge.kind,
        value: merge.value,
        evidence: Some(evidence(merge.evidence)),
        landed_log_index: merge.landed.map(|index| index.0),
        undone_log_index: merge.undone.map(|index| index.0),
    }
}

fn evidence(evidence: service::Evidence) -> pb::Evidence {
    pb::Evidence {
        source: evidence.source,
        source_row: evidence.source_row,
        log_index: evidence.index.0,
        at_unix_us: evidence.at.map(|at| at.0),
        load_undone_log_index: evidence.undone.map(|index| index.0),
    }
}
