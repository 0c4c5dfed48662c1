//! IdentityService.

use tagma_core::{LogIndex, OneId};
use tagma_proto::pb::identity::v1::{
    self as pb, ExplainRequest, ExplainResponse, Identifier, ResolveRequest, ResolveResponse,
    identity_service_server::IdentityService,
};
use tonic::{Request, Response, Status};

use super::{
    convert::{request_id, status},
    forward::Forwarder,
    guard::PerCaller,
};
use crate::service::{
    self, AppliedChange, LookupOutcome, Operation, PersonName, ReresolveProgress,
};

pub(super) struct Identity {
    service: PerCaller<service::IdentityService>,
    segments: PerCaller<service::SegmentService>,
    forwarder: Forwarder,
}

impl Identity {
    pub(super) fn new(context: &service::Context) -> Self {
        Self {
            service: PerCaller::new(context, service::IdentityService::new),
            segments: PerCaller::new(context, service::SegmentService::new),
            forwarder: Forwarder::new(context),
        }
    }
}

async fn operate(
    service: &service::IdentityService,
    operation: Operation,
    request: String,
) -> Result<AppliedChange, Status> {
    let settled = service.operate(operation, request_id(request));
    settled.await.map_err(status)
}

fn person(name: &str) -> Result<PersonName, Status> {
    PersonName::parse(name).map_err(status)
}

/// A OneID on the wire; 0 for no person.
fn number(person: Option<OneId>) -> i64 {
    person.map_or(0, OneId::get)
}

/// The handlers that run on the leader.
impl Identity {
    async fn merge_here(
        service: &service::IdentityService,
        request: pb::MergeRequest,
    ) -> Result<pb::MergeResponse, Status> {
        let merge = Operation::Merge(person(&request.person)?, person(&request.other_person)?);
        let AppliedChange { changed, landed } = operate(service, merge, request.request_id).await?;
        Ok(pb::MergeResponse {
            survivor_oneid: number(changed.person),
            loser_oneid: number(changed.other),
            log_index: changed.index.0,
            landed_log_index: landed.0,
        })
    }

    async fn unmerge_here(
        service: &service::IdentityService,
        request: pb::UnmergeRequest,
    ) -> Result<pb::UnmergeResponse, Status> {
        let unmerge = Operation::Unmerge(person(&request.person)?);
        let AppliedChange { changed, landed } =
            operate(service, unmerge, request.request_id).await?;
        Ok(pb::UnmergeResponse {
            oneid: number(changed.person),
            holder_oneid: number(changed.other),
            log_index: changed.index.0,
            landed_log_index: landed.0,
        })
    }

    async fn lift_here(
        service: &service::IdentityService,
        request: pb::LiftRequest,
    ) -> Result<pb::LiftResponse, Status> {
        let lift = Operation::Lift(person(&request.person)?, person(&request.other_person)?);
        let AppliedChange { changed, .. } = operate(service, lift, request.request_id).await?;
        Ok(pb::LiftResponse {
            oneid: number(changed.person),
            other_oneid: number(changed.other),
            log_index: changed.index.0,
        })
    }

    async fn unbind_here(
        service: &service::IdentityService,
        request: pb::UnbindRequest,
    ) -> Result<pb::UnbindResponse, Status> {
        let unbind = Operation::Unbind(person(&request.identifier)?);
        let AppliedChange { changed, .. } = operate(service, unbind, request.request_id).await?;
        Ok(pb::UnbindResponse {
            oneid: number(changed.person),
            log_index: changed.index.0,
        })
    }

    async fn release_here(
        service: &service::IdentityService,
        request: pb::ReleaseRequest,
    ) -> Result<pb::ReleaseResponse, Status> {
        let release = Operation::Release(person(&request.identifier)?);
        let AppliedChange { changed, .. } = operate(service, release, request.request_id).await?;
        Ok(pb::ReleaseResponse {
            log_index: changed.index.0,
        })
    }

    async fn repair_here(
        service: &service::IdentityService,
        request: pb::RepairSeparationsRequest,
    ) -> Result<pb::RepairSeparationsResponse, Status> {
        let repairs = service.repair_separations(request.offset as usize, request.dry_run);
        let repairs = repairs.await.map_err(status)?;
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

    async fn reresolve_here(
        service: &service::IdentityService,
        request: pb::ReresolveRequest,
    ) -> Result<pb::ReresolveResponse, Status> {
        let begun = Some(request.begun_log_index).filter(|begun| *begun > 0);
        let reresolving = service.reresolve(begun.map(LogIndex)).await;
        let ReresolveProgress {
            reresolution,
            people_left,
        } = reresolving.map_err(status)?;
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
}

#[tagma_macros::async_impl]
impl IdentityService for Identity {
    async fn resolve(
        &self,
        request: Request<ResolveRequest>,
    ) -> Result<Response<ResolveResponse>, Status> {
        let service = self.service.of(&request)?;
        let segments = self.segments.of(&request)?;
        let request = request.into_inner();
        let name = PersonName::parse(&request.person).map_err(status)?;
        let at = request.log_index.map(LogIndex);
        let index = segments.read_index(at).await.map_err(status)?;
        let found = service.resolve(&name, index).await.map_err(status)?;
        let identifiers = found
            .identifiers
            .into_iter()
            .map(|(r#type, value)| Identifier { r#type, value })
            .collect();
        Ok(Response::new(ResolveResponse {
            oneid: found.oneid.get(),
            identifiers,
            log_index: found.index.0,
        }))
    }

    async fn find_people(
        &self,
        request: Request<pb::FindPeopleRequest>,
    ) -> Result<Response<pb::FindPeopleResponse>, Status> {
        let service = self.service.of(&request)?;
        let segments = self.segments.of(&request)?;
        let request = request.into_inner();
        let at = request.log_index.map(LogIndex);
        let index = segments.read_index(at).await.map_err(status)?;
        let found = service.find_people(&request.value, index).await;
        let found = found.map_err(status)?;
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
        Ok(Response::new(pb::FindPeopleResponse {
            people: people.collect(),
            tried: tried.collect(),
            log_index: index.0,
        }))
    }

    async fn list_quarantined(
        &self,
        request: Request<pb::ListQuarantinedRequest>,
    ) -> Result<Response<pb::ListQuarantinedResponse>, Status> {
        let service = self.service.of(&request)?;
        let segments = self.segments.of(&request)?;
        let request = request.into_inner();
        let index = segments.read_index(None).await.map_err(status)?;
        let limit = (request.limit > 0).then_some(request.limit);
        let page = service.quarantined(request.offset, limit, index).await;
        let page = page.map_err(status)?;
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
        Ok(Response::new(pb::ListQuarantinedResponse {
            identifiers: identifiers.collect(),
            total: page.total,
            log_index: index.0,
        }))
    }

    async fn list_shared(
        &self,
        request: Request<pb::ListSharedRequest>,
    ) -> Result<Response<pb::ListSharedResponse>, Status> {
        let service = self.service.of(&request)?;
        let segments = self.segments.of(&request)?;
        let request = request.into_inner();
        let index = segments.read_index(None).await.map_err(status)?;
        let limit = (request.limit > 0).then_some(request.limit);
        let listing = service.shared_identifiers(request.offset, limit, index);
        let page = listing.await.map_err(status)?;
        let mut identifiers = Vec::new();
        for (one, others) in page.identifiers {
            identifiers.push(pb::SharedIdentifier {
                r#type: one.identifier_type,
                value: one.value,
                oneid: one.owner.get(),
                other_oneids: others.into_iter().map(OneId::get).collect(),
            });
        }
        Ok(Response::new(pb::ListSharedResponse {
            identifiers,
            total: page.total,
            log_index: index.0,
        }))
    }

    async fn explain(
        &self,
        request: Request<ExplainRequest>,
    ) -> Result<Response<ExplainResponse>, Status> {
        let service = self.service.of(&request)?;
        let segments = self.segments.of(&request)?;
        let request = request.into_inner();
        let name = PersonName::parse(&request.person).map_err(status)?;
        let at = request.log_index.map(LogIndex);
        let index = segments.read_index(at).await.map_err(status)?;
        let found = service.explain(&name, index).await.map_err(status)?;
        Ok(Response::new(ExplainResponse {
            oneid: found.oneid.get(),
            identifiers: found.identifiers.into_iter().map(identifier).collect(),
            merges: found.merges.into_iter().map(merge).collect(),
            log_index: found.index.0,
        }))
    }

    async fn merge(
        &self,
        request: Request<pb::MergeRequest>,
    ) -> Result<Response<pb::MergeResponse>, Status> {
        let service = self.service.of(&request)?;
        let here = |request| Self::merge_here(&service, request);
        self.forwarder.led(request, here).await
    }

    async fn unmerge(
        &self,
        request: Request<pb::UnmergeRequest>,
    ) -> Result<Response<pb::UnmergeResponse>, Status> {
        let service = self.service.of(&request)?;
        let here = |request| Self::unmerge_here(&service, request);
        self.forwarder.led(request, here).await
    }

    async fn lift(
        &self,
        request: Request<pb::LiftRequest>,
    ) -> Result<Response<pb::LiftResponse>, Status> {
        let service = self.service.of(&request)?;
        let here = |request| Self::lift_here(&service, request);
        self.forwarder.led(request, here).await
    }

    async fn unbind(
        &self,
        request: Request<pb::UnbindRequest>,
    ) -> Result<Response<pb::UnbindResponse>, Status> {
        let service = self.service.of(&request)?;
        let here = |request| Self::unbind_here(&service, request);
        self.forwarder.led(request, here).await
    }

    async fn release(
        &self,
        request: Request<pb::ReleaseRequest>,
    ) -> Result<Response<pb::ReleaseResponse>, Status> {
        let service = self.service.of(&request)?;
        let here = |request| Self::release_here(&service, request);
        self.forwarder.led(request, here).await
    }

    async fn repair_separations(
        &self,
        request: Request<pb::RepairSeparationsRequest>,
    ) -> Result<Response<pb::RepairSeparationsResponse>, Status> {
        let service = self.service.of(&request)?;
        let here = |request| Self::repair_here(&service, request);
        self.forwarder.led(request, here).await
    }

    async fn reresolve(
        &self,
        request: Request<pb::ReresolveRequest>,
    ) -> Result<Response<pb::ReresolveResponse>, Status> {
        let service = self.service.of(&request)?;
        let here = |request| Self::reresolve_here(&service, request);
        self.forwarder.led(request, here).await
    }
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
