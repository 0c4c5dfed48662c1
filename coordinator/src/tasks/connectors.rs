//! Keeps one job running for each connector while this coordinator leads, and reports on them.
//!
//! Correctness does not depend on stopping a job in time: its successor fences its writes.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use tagma_channels::Environment;
use tagma_client::Connection;
use tagma_core::{
    LogIndex,
    catalog::{Catalog, Command, RecordChange},
    schema::{Name, TableSchema},
};
use tagma_load::connector::{ConnectorState, ConnectorStatus};
use tokio::{task::JoinHandle, time::sleep};
use tokio_util::sync::{CancellationToken, DropGuard};
use tracing::warn;

use crate::{
    clock::now_micros,
    error::Result,
    metrics::{self, SampledGauges},
    proposal::propose_accepted,
    service::{
        Context,
        connector::{self, ConnectorMonitors, JobFactory, OperatorLimits, StoredConnector},
    },
};

const TICK: Duration = Duration::from_millis(250);

/// A job restarts when any of this changes.
#[derive(PartialEq)]
struct JobInputs {
    revision: LogIndex,
    table: Option<TableSchema>,
    generation: LogIndex,
    zone: String,
}

impl JobInputs {
    fn of(connector: &StoredConnector, catalog: &Catalog) -> Self {
        let table = &connector.document.table;
        Self {
            revision: connector.revision,
            table: catalog.table_at(table.as_str(), catalog.applied).cloned(),
            generation: catalog.table_generation(table, catalog.applied),
            zone: catalog.zone_at(catalog.applied).to_owned(),
        }
    }
}

struct RunningJob {
    inputs: JobInputs,
    /// `None` once it has been told to stop.
    stop: Option<DropGuard>,
    thread: JoinHandle<()>,
    started: i64,
    reported_errors: u64,
}

struct Supervisor {
    context: Context,
    factory: Arc<JobFactory>,
    jobs: BTreeMap<Name, RunningJob>,
    gauges: SampledGauges,
}

/// Runs until `stop`. `connection` reaches this coordinator without credentials.
pub(crate) async fn run_connectors(
    context: Context,
    connection: Connection,
    environment: Environment,
    stop: CancellationToken,
) {
    let factory = JobFactory {
        context: context.clone(),
        connection: Arc::new(connection),
        limits: Arc::new(OperatorLimits(environment)),
    };
    let mut supervisor = Supervisor {
        context,
        factory: factory.install(),
        jobs: BTreeMap::new(),
        gauges: SampledGauges::default(),
    };
    while let Some(result) = stop.run_until_cancelled(supervisor.tick()).await {
        if let Err(error) = result {
            warn!(%error, "failed to update the connectors");
        }
    }
}

impl Supervisor {
    async fn tick(&mut self) -> Result<()> {
        sleep(TICK).await;
        let now = self.context.raft.leadership().borrow().clone();
        let catalog = self.context.catalog();
        let mut connectors = Vec::new();
        if now.is_leader && now.first_index_of_term.is_some() {
            connectors = StoredConnector::all(&catalog)?;
        }
        ConnectorMonitors::shared(&self.context).retain(&connectors, catalog.applied);
        self.stop_outdated(&connectors, &catalog);
        let mut runs = Vec::new();
        for connector in &connectors {
            let name = &connector.document.name;
            if !connector.is_paused && !self.jobs.contains_key(name) {
                let job = self.start(connector, &catalog);
                self.jobs.insert(name.clone(), job);
            }
            let status = connector::status(&self.context, connector);
            self.report(name, &status);
            runs.extend(new_run(connector, &status, catalog.level));
        }
        self.gauges.finish_sample();
        if !runs.is_empty() {
            propose_accepted(&self.context.raft, Command::ChangeRecords(runs), None).await?;
        }
        Ok(())
    }

    fn stop_outdated(&mut self, connectors: &[StoredConnector], catalog: &Catalog) {
        for (name, job) in &mut self.jobs {
            let connector = connectors.iter().find(|one| one.document.name == *name);
            let active = connector.filter(|one| !one.is_paused);
            if active.is_some_and(|one| JobInputs::of(one, catalog) == job.inputs) {
                continue;
            }
            // The change may correct an error, or interrupt a run that adds columns.
            if job.stop.take().is_some()
                && let Some(connector) = active
            {
                ConnectorMonitors::shared(&self.context)
                    .of(connector)
                    .request_run();
            }
        }
        self.jobs.retain(|_, job| !job.thread.is_finished());
    }

    fn start(&self, connector: &StoredConnector, catalog: &Catalog) -> RunningJob {
        let job = self.factory.job(connector, catalog);
        RunningJob {
            inputs: JobInputs::of(connector, catalog),
            stop: Some(job.stop.clone().drop_guard()),
            started: now_micros(),
            reported_errors: job.monitor.status().errors,
            thread: job.spawn(),
        }
    }

    fn report(&mut self, name: &Name, status: &ConnectorStatus) {
        let mut synced = status.synced;
        if let Some(job) = self.jobs.get_mut(name) {
            let errors = status.errors.saturating_sub(job.reported_errors);
            job.reported_errors = status.errors;
            metrics::connector_errors(name.as_str(), errors);
            if let Some((_, error)) = status.last_error.as_ref().filter(|_| errors > 0) {
                warn!(connector = %name, state = status.state.name(), %error, "connector error");
            }
            // The lag of a connector that has never caught up must be able to raise an alert.
            synced = synced.or(Some(job.started));
        }
        let flag = |is: bool| Some(f64::from(u8::from(is)));
        let is_failing = matches!(
            status.state,
            ConnectorState::Retrying | ConnectorState::Failed
        );
        let lag = synced.map(|synced| (now_micros() - synced).max(0) as f64 / 1e6);
        for (metric, value) in [
            (metrics::CONNECTOR_FAILING, flag(is_failing)),
            (
                metrics::CONNECTOR_PAUSED,
                flag(status.state == ConnectorState::Paused),
            ),
            (metrics::CONNECTOR_LAG, lag),
            (
                metrics::CONNECTOR_BACKLOG,
                status.backlog.map(|count| count as f64),
            ),
        ] {
            if let Some(value) = value {
                self.gauges.set_labeled(metric, "connector", name, value);
            }
        }
    }
}

/// Records a run that has just completed, so that the next leader keeps to the schedule.
fn new_run(
    connector: &StoredConnector,
    status: &ConnectorStatus,
    level: u32,
) -> Option<RecordChange> {
    let started = status
        .synced
        .filter(|_| !connector.document.is_continuous())?;
    let last_run = connector.last_run.as_ref();
    let is_new = last_run.is_none_or(|run| run.started < started);
    if !is_new {
        return None;
    }
    let mut stored = Vec::new();
    for warning in &status.warnings {
        let one = warning.to_stored(level);
        if last_run.is_none_or(|run| !run.warnings.contains(&one)) {
            warn!(connector = %connector.document.name, %warning, "connector warning");
        }
        stored.push(one);
    }
    Some(connector.record_run(started, stored))
}
