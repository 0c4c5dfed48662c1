//! IntegrityService. The leader serves every call.

use std::time::Duration;

use tagma_proto::pb::cluster::v1::{
    self as pb,
    integrity_service_server::{IntegrityService, IntegrityServiceServer},
};
use tonic::service::Routes;

use super::rpc_table::{Handlers, rpc_table};
use crate::{
    error::Result,
    service::{
        Context, integrity,
        repair::{self, Repair},
    },
};

/// How long one call verifies objects.
const PAGE_TIME: Duration = Duration::from_secs(2);

pub(super) fn add_service(routes: Routes, context: &Context) -> Routes {
    routes.add_service(IntegrityServiceServer::new(Handlers::new(context)))
}

rpc_table! { IntegrityService for Context;
    quorum verify_objects(pb::VerifyObjectsRequest) => verify_objects;
    quorum restore_object(pb::RestoreObjectRequest) => restore_object;
    quorum repair_object(pb::RepairObjectRequest) => repair_object;
}

async fn verify_objects(
    context: &Context,
    request: pb::VerifyObjectsRequest,
) -> Result<pb::VerifyObjectsResponse> {
    let page = integrity::verify(context, &request.after, PAGE_TIME).await?;
    let catalog = context.catalog();
    let damaged = page.damaged.into_iter().map(|one| pb::DamagedObject {
        tags: one.current_tags(&catalog),
        key: one.key,
        kind: one.kind.name().to_owned(),
        problem: one.problem,
        content: one.content,
    });
    Ok(pb::VerifyObjectsResponse {
        objects: page.objects,
        intact_bytes: page.bytes,
        damaged: damaged.collect(),
        next: page.next,
    })
}

async fn restore_object(
    context: &Context,
    part: pb::RestoreObjectRequest,
) -> Result<pb::RestoreObjectResponse> {
    repair::restore(context, &part.key, part.offset, &part.content, part.last).await?;
    Ok(pb::RestoreObjectResponse {})
}

async fn repair_object(
    context: &Context,
    request: pb::RepairObjectRequest,
) -> Result<pb::RepairObjectResponse> {
    let outcome = repair::repair(context, &request.key, request.accept_loss).await?;
    Ok(pb::RepairObjectResponse {
        repaired: !matches!(outcome, Repair::Unrepaired(_)),
        lost: matches!(outcome, Repair::GivenUp(_)),
        advice: match outcome {
            Repair::Rebuilt => String::new(),
            Repair::GivenUp(advice) | Repair::Unrepaired(advice) => advice,
        },
    })
}
