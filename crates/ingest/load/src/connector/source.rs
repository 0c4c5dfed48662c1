//! [`Source`]: what each kind of connector implements.

use std::{any::Any, fmt::Debug};

use futures::future::{self, LocalBoxFuture};
use serde_json::Value as Json;
use tagma_client::Failure;
use tagma_core::{
    Message,
    catalog::Catalog,
    schedule::Schedule,
    schema::{Name, TableSchema},
    time::Zone,
};

use super::{
    ConnectorDocument, ConnectorEnvironment, ConnectorJob, ResetRequest, RunRequest, Totals,
    inbound::Receiver,
};

/// Work that runs on the thread of a job.
pub(super) type SourceFuture<'a, T> = LocalBoxFuture<'a, Result<T, Failure>>;

/// The parsed settings of a connector, and how to read the source that they describe.
pub(super) trait Source: Debug + Send + Sync {
    /// Validates the settings without using the network.
    fn check(&self, table: &Name, environment: &dyn ConnectorEnvironment) -> Result<(), Failure>;

    /// Rewrites `settings`, from which it was parsed, into the form that is stored.
    fn normalize(&self, _settings: &mut Json) -> Result<(), Failure> {
        Ok(())
    }

    /// Checks that the settings suit `table`, and returns whether this run can delete rows.
    fn deletions(&self, table: &TableSchema, request: &RunRequest) -> Result<Deletions, Failure>;

    /// What users see as the source, such as a topic or a URL.
    fn location(&self) -> &str;

    /// The name under which the position is stored. It must be the same in every release.
    fn position_name(&self, document: &ConnectorDocument) -> String;

    /// Identifies the rows that a position refers to, if its name does not.
    fn rows_digest(&self) -> Option<String> {
        None
    }

    /// What it has committed under the position's `name`.
    fn committed(&self, _document: &ConnectorDocument, catalog: &Catalog, name: &str) -> Totals {
        let mut totals = Totals::default();
        let producer = catalog.stream(name);
        if let Some(producer) = producer.and_then(|id| catalog.producers.get(&id)) {
            totals.add(producer);
        }
        totals
    }

    /// Whether it can compare all of its rows with the table.
    fn can_compare(&self) -> bool {
        false
    }

    /// The schedule of those comparisons.
    fn comparison_schedule(&self, _zone: Zone) -> Option<Schedule> {
        None
    }

    /// Set if its trigger is requests. Then [`Self::read`] only reports what users must correct.
    fn receiver(&self) -> Option<&dyn Receiver> {
        None
    }

    /// Runs once, and returns warnings. A stream ends only with an error.
    fn read<'a>(
        &'a self,
        job: &'a ConnectorJob,
        memory: &'a mut RunMemory,
        request: &'a RunRequest,
    ) -> SourceFuture<'a, Vec<Message>>;

    /// Commits another position, if it has one. Returns what is left for the next run to do.
    fn reposition<'a>(
        &'a self,
        _job: &'a ConnectorJob,
        _table: &'a TableSchema,
        _request: &'a ResetRequest,
    ) -> SourceFuture<'a, RunRequest> {
        Box::pin(future::ok(RunRequest::default()))
    }
}

/// What a run can remove from its table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Deletions {
    /// Nothing that a user would have to allow.
    None,
    /// Rows, so it cannot write to an events table.
    Rows,
    /// The values of a column that the source has lost.
    Values,
}

/// What a source remembers from one run of a job to the next, to save work.
#[derive(Default)]
pub(super) struct RunMemory(Option<Box<dyn Any>>);

impl RunMemory {
    pub(super) fn of<T: Default + 'static>(&mut self) -> &mut T {
        let value = self.0.get_or_insert_with(|| Box::new(T::default()));
        let value = value.downcast_mut();
        value.expect("a job has one source, which remembers one type")
    }
}
