//! RetentionService. The leader serves every call.

use tagma_core::{
    ErrorKind, LogIndex,
    catalog::RetentionSettings,
    schema::{MaxAge, Name},
};
use tagma_proto::pb::privacy::v1::{
    self as pb,
    retention_service_server::{RetentionService, RetentionServiceServer},
};
use tonic::service::Routes;

use super::rpc_table::{Handlers, rpc_table};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{
        Context,
        retention::{
            anonymous, settings,
            trash::{self, TrashContents},
        },
    },
};

pub(super) fn add_service(routes: Routes, context: &Context) -> Routes {
    routes.add_service(RetentionServiceServer::new(Handlers::new(context)))
}

rpc_table! { RetentionService for Context;
    quorum get_retention(pb::GetRetentionRequest) => get_retention;
    quorum set_retention(pb::SetRetentionRequest) => set_retention;
    quorum list_trash(pb::ListTrashRequest) => list_trash;
    quorum restore_table(pb::RestoreTableRequest) => restore_table;
    quorum purge_trash(pb::PurgeTrashRequest) => purge_trash;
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
        grace_us: settings::grace_us(&catalog, &given.grace)?,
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

async fn list_trash(
    context: &Context,
    _request: pb::ListTrashRequest,
) -> Result<pb::ListTrashResponse> {
    let items = trash::list(context).await.into_iter().map(|item| {
        let mut wire = pb::TrashItem {
            table: item.table.to_string(),
            kept_until_us: now_micros() + item.left_us,
            ..pb::TrashItem::default()
        };
        match item.contents {
            TrashContents::Table {
                index,
                deleted_us,
                rows,
            } => {
                wire.deleted_log_index = index.0;
                wire.deleted_us = deleted_us;
                wire.rows = rows.unwrap_or(0);
                wire.rows_hidden = rows.is_none();
            }
            TrashContents::ExpiredRows(max_age) => wire.max_age = text(max_age),
        }
        wire
    });
    Ok(pb::ListTrashResponse {
        items: items.collect(),
    })
}

async fn restore_table(
    context: &Context,
    request: pb::RestoreTableRequest,
) -> Result<pb::RestoreTableResponse> {
    let (table, index) = trash_item(context, &request.table, request.deleted_log_index)?;
    let log_index = trash::restore(context, &table, index).await?.0;
    Ok(pb::RestoreTableResponse { log_index })
}

async fn purge_trash(
    context: &Context,
    request: pb::PurgeTrashRequest,
) -> Result<pb::PurgeTrashResponse> {
    let (table, index) = trash_item(context, &request.table, request.deleted_log_index)?;
    let log_index = trash::purge(context, &table, index, request.expired_rows)
        .await?
        .0;
    Ok(pb::PurgeTrashResponse { log_index })
}

/// Parses the table and log index by which a request names an item in the trash, and notes the
/// table for the audit log.
fn trash_item(context: &Context, table: &str, index: u64) -> Result<(Name, Option<LogIndex>)> {
    let table = Name::new(table).map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
    context.caller.note("table", &table);
    Ok((table, (index != 0).then_some(LogIndex(index))))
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
        grace: settings::grace_text(settings),
    }
}

fn text(max_age: Option<MaxAge>) -> String {
    max_age.map(|age| age.to_string()).unwrap_or_default()
}
