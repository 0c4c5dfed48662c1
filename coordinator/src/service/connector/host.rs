//! Creates the jobs of connectors, and gives them the catalog and the identity map.

use std::sync::{Arc, Weak};

use arrow::array::{RecordBatch, StringArray};
use futures::{FutureExt, future::BoxFuture};
use parking_lot::Mutex;
use tagma_channels::StoredSecrets;
use tagma_client::{Connection, Failure};
use tagma_core::{
    ErrorKind, LogIndex, ToMessage,
    catalog::Catalog,
    message,
    schema::{Name, TableSchema},
    time::{self, Zone},
};
use tagma_identity::Normalized;
use tagma_journal::SuppressionFilter;
use tagma_load::connector::{
    ConnectorDocument, ConnectorHost, ConnectorJob, ContactRun, IdentifierMatch,
};
use tokio_util::sync::CancellationToken;

use super::{ConnectorMonitors, OperatorLimits, StoredConnector, contacts, secrets};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{Context, host::NodeHost, identity::lookup::type_rule},
};

/// What a connector's job is built from. The job restarts when any of this changes.
#[derive(PartialEq)]
pub(crate) struct JobInputs {
    revision: LogIndex,
    table: Option<TableSchema>,
    generation: LogIndex,
    zone: String,
}

impl JobInputs {
    pub(crate) fn of(connector: &StoredConnector, catalog: &Catalog) -> Self {
        let table = &connector.document.table;
        Self {
            revision: connector.revision,
            table: catalog.table_at(table.as_str(), catalog.applied).cloned(),
            generation: catalog.table_generation(table, catalog.applied),
            zone: catalog.zone_at(catalog.applied).to_owned(),
        }
    }
}

/// Creates connector jobs, and holds what all such jobs of this coordinator share.
pub(crate) struct JobFactory {
    /// An unrestricted context, which needs no credentials.
    pub(crate) context: Context,
    /// Reaches this coordinator without credentials.
    pub(crate) connection: Arc<Connection>,
    pub(crate) limits: Arc<OperatorLimits>,
    pub(crate) contacts: contacts::OpenContacts,
}

/// A weak reference to the factory, which refers back to the context. The task that runs connectors
/// owns it.
#[derive(Default)]
struct InstalledFactory(Mutex<Weak<JobFactory>>);

impl JobFactory {
    /// Makes the factory available to API calls for as long as the returned `Arc` exists.
    pub(crate) fn install(self) -> Arc<Self> {
        let factory = Arc::new(self);
        *factory.context.state::<InstalledFactory>().0.lock() = Arc::downgrade(&factory);
        factory
    }

    pub(super) fn installed(context: &Context) -> Result<Arc<Self>> {
        if context.catalog().provenance().is_copy {
            let message = tagma_core::catalog::copy_held();
            return Err(Error::new(ErrorKind::Conflict, message));
        }
        let factory = context.state::<InstalledFactory>().0.lock().upgrade();
        factory.ok_or_else(|| {
            Error::new(
                ErrorKind::Unavailable,
                message!("starting", "connectors are not running yet"),
            )
        })
    }

    /// Creates a connector's job, without starting it.
    pub(crate) fn job(&self, connector: &StoredConnector, catalog: &Catalog) -> ConnectorJob {
        let (table, last_run) = (&connector.document.table, connector.last_run.as_ref());
        let cluster = catalog.cluster.as_ref();
        let zone = cluster.and_then(|cluster| time::zone(&cluster.zone).ok());
        let own_run = last_run.filter(|run| run.revision == connector.revision);
        let stored = StoredSecrets {
            values: secrets::decrypt(&self.context, catalog, &connector.document),
            ..StoredSecrets::default()
        };
        ConnectorJob {
            document: connector.document.clone(),
            table: catalog.table_at(table.as_str(), catalog.applied).cloned(),
            generation: catalog.table_generation(table, catalog.applied),
            zone: zone.unwrap_or(Zone::UTC),
            last_run: own_run.map(|run| run.started),
            synced: last_run.map(|run| run.started),
            host: Arc::new(NodeHost::new(self.context.clone())),
            connection: Arc::clone(&self.connection),
            environment: Arc::new(OperatorLimits(self.limits.0.with_stored(stored))),
            monitor: ConnectorMonitors::shared(&self.context).of(connector),
            stop: CancellationToken::new(),
        }
    }
}

impl ConnectorHost for NodeHost {
    fn check_leadership(&self) -> Result<(), Failure> {
        if self.context.raft.leadership().borrow().is_leader {
            return Ok(());
        }
        Err(failure(Error::not_leader(None)))
    }

    fn sync_contacts<'a>(
        &'a self,
        document: &'a ConnectorDocument,
        allows_deletions: bool,
    ) -> BoxFuture<'a, Result<ContactRun, Failure>> {
        let run = contacts::run(&self.context, &document.name, allows_deletions);
        run.map(|result| result.map_err(failure)).boxed()
    }

    fn wait_for_identities(&self, index: LogIndex) -> BoxFuture<'_, Result<(), Failure>> {
        let reached = self.context.directory.reached_soon(index);
        reached.map(|result| result.map_err(failure)).boxed()
    }

    fn without_suppressed(
        &self,
        table: &TableSchema,
        rows: &RecordBatch,
    ) -> Result<(RecordBatch, Vec<bool>), Failure> {
        let catalog = self.context.catalog();
        let map = self.context.directory.snapshot();
        let filter = SuppressionFilter::new(&map, now_micros());
        let filtered = filter.preview(&catalog, self.context.directory.key(), table, rows);
        filtered.map_err(failure)
    }

    fn look_up(
        &self,
        kind: &Name,
        values: &StringArray,
        index: LogIndex,
    ) -> Result<Vec<IdentifierMatch>, Failure> {
        let rule = type_rule(&self.context.catalog(), kind.as_str()).map_err(failure)?;
        let key = self.context.directory.key();
        let map = self.context.directory.snapshot();
        let mut matches = Vec::new();
        for text in values {
            let hash = match text.map(|text| rule.normalize(text)) {
                Some(Normalized::Value(value)) => Some(key.hash(rule.number(), value.as_bytes())),
                Some(Normalized::Invalid(_)) => None,
                Some(Normalized::Empty | Normalized::Blocked(_)) | None => {
                    matches.push(IdentifierMatch::Absent);
                    continue;
                }
            };
            let Some(hash) = hash.filter(|hash| !map.forest().is_quarantined(*hash)) else {
                matches.push(IdentifierMatch::Unusable);
                continue;
            };
            let origin = map.lookup_at(hash, index);
            let origin = origin.map_err(|error| Failure::local(error.kind(), error.to_string()))?;
            matches.push(origin.map_or(IdentifierMatch::Unknown, |origin| {
                IdentifierMatch::Person(map.forest().alias_at(origin.oneid, index).get())
            }));
        }
        Ok(matches)
    }
}

fn failure(error: Error) -> Failure {
    Failure::local(error.kind(), error.to_message())
}
