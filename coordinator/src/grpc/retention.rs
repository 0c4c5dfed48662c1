//! RetentionService. The leader serves every call.

use tagma_core::{ErrorKind, LogIndex, catalog::RetentionSettings, schema::MaxAge};
use tagma_proto::pb::privacy::v1::{
    self as pb,
    retention_service_server::{RetentionService, RetentionServiceServer},
};
use tonic::service::Routes;

use super::leader_calls::{LeaderCalls, served_by_leader};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        retention::{anonymous, settings},
    },
};

pub(super) fn add_service(routes: Routes, context: &Context) -> Routes {
    routes.add_service(RetentionServiceServer::new(LeaderCalls::new(context)))
}

served_by_leader! { RetentionService;
    get_retention(pb::GetRetentionRequest) => get_retention;
    set_retention(pb::SetRetentionRequest) => set_retention;
}

async fn get_retention(
    context: &Context,
    _request: pb::GetRetentionRequest,
) -> Result<pb::GetRetentionResponse> {
    let tables = settings::tables(context).await.into_iter();
    let tables = tables.map(|one| pb::TableRetention {
        table: one.table.to_string(),
        max_age: text(one.max_age),
        time: one.time.map(|name| name.to_string()).unwrap_or_default(),
        expired_before_us: one.expired_before_us.unwrap_or_default(),
    });
    let catalog = context.catalog();
    Ok(pb::GetRetentionResponse {
        settings: Some(to_wire(&catalog.retention())),
        revision: settings::revision(&catalog).0,
        tables: tables.collect(),
    })
}

async fn set_retention(
    context: &Context,
    request: pb::SetRetentionRequest,
) -> Result<pb::SetRetentionResponse> {
    let missing = || Error::new(ErrorKind::Invalid, "`settings` is required");
    let (given, catalog) = (request.settings.ok_or_else(missing)?, context.catalog());
    let new = RetentionSettings {
        anonymous: settings::anonymous_expiry(&catalog, &given.anonymous, &given.anonymous_types)?,
        deliveries: settings::max_age(&given.deliveries)?,
        tasks: settings::max_age(&given.tasks)?,
        outcomes: settings::max_age(&given.outcomes)?,
    };
    let (mut revision, mut expiring_people) = (settings::revision(&catalog), 0);
    if !request.dry_run {
        revision = settings::store(context, &new, LogIndex(request.revision)).await?;
    } else if let Some(expiry) = &new.anonymous {
        expiring_people = anonymous::count(context, expiry).await?;
    }
    Ok(pb::SetRetentionResponse {
        settings: Some(to_wire(&new)),
        revision: revision.0,
        expiring_people,
    })
}

fn to_wire(settings: &RetentionSettings) -> pb::RetentionSettings {
    let anonymous = settings.anonymous.as_ref();
    let types = anonymous.iter().flat_map(|one| &one.identifier_types);
    pb::RetentionSettings {
        anonymous: text(anonymous.map(|one| one.max_age)),
        anonymous_types: types.map(ToString::to_string).collect(),
        deliveries: text(settings.deliveries),
        tasks: text(settings.tasks),
        outcomes: text(settings.outcomes),
    }
}

fn text(max_age: Option<MaxAge>) -> String {
    max_age.map(|age| age.to_string()).unwrap_or_default()
}
