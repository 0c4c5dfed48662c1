//! What an import has changed, and how that is reverted.

use std::time::Duration;

use serde_json::Value;
use tagma_client::{Connection, Failure, request_id};
use tagma_core::ErrorKind;
use tagma_proto::pb::{
    catalog::v1::{DeleteTableRequest, ListTablesRequest},
    delivery::v1::{ListConsentColumnsRequest, SetConsentColumnRequest},
    ingest::v1::UndoLoadRequest,
};

use super::presets::edit_purchase;
use crate::{
    commands::document::{delete::deletion, get::Kind},
    console::Console,
};

/// A deleted connector can write for a moment longer, during which its table cannot be deleted.
const DELETION_ATTEMPTS_MAX: u32 = 20;
const DELETION_PAUSE: Duration = Duration::from_millis(500);

/// One change. A table is recorded before it is created, so it may not exist.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ImportChange {
    Table(String),
    Connector(String),
    /// A preset has added this table to the purchase.
    PurchaseSource(String),
    Load(u64),
    /// A load that an earlier command started. Undoing it would remove that command's rows too.
    ResumedLoad(u64),
    /// A connector has written to this table, which existed before. That cannot be undone.
    ConnectorRows(String),
}

/// The changes of an import, in their order.
#[derive(Debug, Default)]
pub(super) struct ImportChanges(Vec<ImportChange>);

impl ImportChanges {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn record(&mut self, change: ImportChange) {
        if !self.0.contains(&change) {
            self.0.push(change);
        }
    }

    /// Records the loads that were written to. `newest` is the last load that existed before.
    pub(super) fn record_loads(&mut self, producers: Vec<u64>, newest: u64) {
        for producer in producers {
            self.record(if producer > newest {
                ImportChange::Load(producer)
            } else {
                ImportChange::ResumedLoad(producer)
            });
        }
    }

    /// Reverts the changes, the last one first. Returns `cause`, with whatever remains.
    pub(super) async fn roll_back(
        mut self,
        cause: &Failure,
        connection: &Connection,
        console: &mut Console,
    ) -> Failure {
        console.note("rolling back the import");
        if let Ok(listed) = connection.list_tables(ListTablesRequest::default()).await {
            self.0.retain(|change| match change {
                ImportChange::Table(name) => listed.tables.iter().any(|one| one.name == *name),
                _ => true,
            });
        }
        let mut remaining = String::new();
        for change in self.0.iter().rev() {
            match change.revert(connection).await {
                Err(failure) if failure.kind() != ErrorKind::NotFound => {
                    remaining += &format!("\n  {}: {failure}", change.remedy());
                }
                _ => {}
            }
        }
        let cause_text = match cause {
            // An interrupted load says how to resume it, which no longer applies.
            Failure::Interrupted(_) => "the import was stopped".to_owned(),
            other => other.to_string(),
        };
        let message = if remaining.is_empty() {
            format!("{cause_text}\nnothing was imported")
        } else {
            format!("{cause_text}\nthe import was rolled back, except for these steps:{remaining}")
        };
        Failure::local(cause.kind(), message)
    }
}

impl ImportChange {
    /// Returns when identities are repaired. The server delays each response until then.
    async fn revert(&self, connection: &Connection) -> Result<(), Failure> {
        let index = match self {
            Self::ConnectorRows(_) => {
                return Err(Failure::invalid("the rows of a connector cannot be undone"));
            }
            Self::ResumedLoad(_) => {
                return Err(Failure::invalid("an earlier command started this load"));
            }
            Self::Connector(name) => {
                let request = deletion(Kind::Connector, name);
                connection.delete_document(request).await?;
                return Ok(());
            }
            Self::PurchaseSource(table) => {
                let is_other = |source: &Value| source["table"] != table.as_str();
                edit_purchase(connection, |sources| sources.retain(is_other)).await?
            }
            Self::Load(producer) => loop {
                let request = UndoLoadRequest {
                    producer: *producer,
                };
                let index = connection.undo_load(request).await?.settled_log_index;
                if index > 0 {
                    break index;
                }
            },
            Self::Table(name) => {
                // Without the permission, the next send names the binding and the remedy.
                let _denied = unbind_consent(name, connection).await;
                delete_when_idle(name, connection).await?
            }
        };
        Ok(connection.wait_served(index).await?)
    }

    fn remedy(&self) -> String {
        match self {
            Self::Table(name) => format!("run `tagma table delete {name} --purge`"),
            Self::Connector(name) => format!("run `tagma delete connector {name}`"),
            Self::Load(producer) | Self::ResumedLoad(producer) => {
                format!("run `tagma load undo {producer}`")
            }
            Self::PurchaseSource(table) => format!("remove `{table}` from the purchase"),
            Self::ConnectorRows(table) => format!("check `tagma table show {table}`"),
        }
    }
}

/// Ends the bindings that the server has made in a table, which would stop marketing once it is
/// gone. Their refusals stay.
async fn unbind_consent(table: &str, connection: &Connection) -> Result<(), Failure> {
    let request = ListConsentColumnsRequest {
        table: table.to_owned(),
        ..ListConsentColumnsRequest::default()
    };
    let columns = connection.list_consent_columns(request).await?.columns;
    for mut column in columns.into_iter().filter(|one| one.state == "bound") {
        "unbound".clone_into(&mut column.state);
        let request = SetConsentColumnRequest {
            column: Some(column),
        };
        connection.set_consent_column(request).await?;
    }
    Ok(())
}

async fn delete_when_idle(name: &str, connection: &Connection) -> Result<u64, Failure> {
    let is_written = |failure: &Failure| {
        let diagnostic = failure.diagnostic();
        diagnostic.is_some_and(|one| one.id == "table_has_streams")
    };
    for _ in 1..DELETION_ATTEMPTS_MAX {
        match delete_table(name, connection).await {
            Err(failure) if is_written(&failure) => tokio::time::sleep(DELETION_PAUSE).await,
            done => return done,
        }
    }
    delete_table(name, connection).await
}

async fn delete_table(name: &str, connection: &Connection) -> Result<u64, Failure> {
    let mut request = DeleteTableRequest {
        name: name.to_owned(),
        request_id: request_id(),
        // The import's people and merges must not outlast it.
        purge: true,
        ..DeleteTableRequest::default()
    };
    loop {
        let progress = connection.delete_table(request.clone()).await?;
        if progress.finished_log_index > 0 {
            return Ok(progress.finished_log_index);
        }
        request.request_id.clear();
        request.log_index = progress.log_index;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_load_that_existed_before_is_not_one_to_undo() {
        let mut changes = ImportChanges::default();
        changes.record_loads(vec![7, 8, 8], 7);
        let expected = [ImportChange::ResumedLoad(7), ImportChange::Load(8)];
        assert_eq!(changes.0, expected);
    }
}
