//! Keeps one job running for each connector while this coordinator leads, and reports on them.
//!
//! Correctness does not depend on stopping a job in time: its successor fences its writes.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use tagma_channels::Environment;
use tagma_client::Connection;
use tagma_core::{
    ErrorKind,
    catalog::{Catalog, Command, RecordChange},
    schema::Name,
};
use tagma_load::connector::{ConnectorState, ConnectorStatus};
use tokio::task::JoinHandle;
use tokio_util::sync::DropGuard;
use tracing::warn;

use super::runner::LeaderJob;
use crate::{
    clock::now_micros,
    error::{Error, Result},
    metrics::{self, SampledGauges},
    proposal::propose_accepted,
    service::{
        Context,
        connector::{
            self, ConnectorMonitors, JobFactory, JobInputs, OperatorLimits, StoredConnector,
            inbound::Inboxes,
        },
    },
};

const TICK: Duration = Duration::from_millis(250);

struct RunningJob {
    inputs: JobInputs,
    /// Stops the job when it is dropped; `None` once the job has been told to stop.
    stop: Option<DropGuard>,
    thread: JoinHandle<()>,
    started: i64,
    reported_errors: u64,
}

struct Supervisor {
    context: Context,
    limits: Arc<OperatorLimits>,
    connect: fn(&Context) -> Connection,
    /// Creates jobs that are bound to the leader's term. `None` until the first connector starts,
    /// because the factory's connection is expensive to build.
    factory: Option<JobFactory>,
    jobs: BTreeMap<Name, RunningJob>,
    gauges: SampledGauges,
}

/// The leader's job that supervises the connectors. This also installs the [`JobFactory`] that
/// requests use, which lives as long as the returned job.
pub(super) fn job(
    context: &Context,
    environment: Environment,
    connect: fn(&Context) -> Connection,
) -> LeaderJob {
    let factory = JobFactory {
        context: context.clone(),
        connection: Arc::new(connect(context)),
        limits: Arc::new(OperatorLimits(environment)),
        contacts: Default::default(),
    };
    let installed = factory.install();
    LeaderJob::new("connectors", move |job| {
        let mut supervisor = Supervisor {
            context: job.context.clone(),
            limits: installed.limits.clone(),
            connect,
            factory: None,
            jobs: BTreeMap::new(),
            gauges: SampledGauges::default(),
        };
        Box::pin(async move {
            loop {
                job.pass(TICK, supervisor.tick()).await;
            }
        })
    })
    // Each connector has its own backoff, and must not delay the others.
    .with_backoff(TICK, TICK)
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        ConnectorMonitors::shared(&self.context).retain(&[], self.context.catalog().applied);
        Inboxes::shared(&self.context).retain(&[], self.context.catalog().erasures.last);
    }
}

impl Supervisor {
    #[tagma_macros::boxed]
    async fn tick(&mut self) -> Result<()> {
        let catalog = self.context.catalog();
        let connectors = StoredConnector::all(&catalog)?;
        ConnectorMonitors::shared(&self.context).retain(&connectors, catalog.applied);
        Inboxes::shared(&self.context).retain(&connectors, catalog.erasures.last);
        self.stop_outdated(&connectors, &catalog);
        let is_copy = catalog.provenance().is_copy;
        let mut runs = Vec::new();
        let mut result = Ok(());
        for connector in &connectors {
            let name = &connector.document.name;
            if !is_copy && !connector.is_paused && !self.jobs.contains_key(name) {
                let job = self.start(connector, &catalog);
                self.jobs.insert(name.clone(), job);
            }
            let status = connector::status(&self.context, connector);
            self.report(name, &status);
            runs.extend(new_run(connector, &status, catalog.level));
            let refusals = Inboxes::shared(&self.context).refusals(connector);
            runs.extend(connector.record_refusals(refusals, now_micros()));
            if is_failing(&status) {
                // Omits the error itself, which only users with access to the connector's source
                // may see.
                let message = format!("a connector is failing: see `tagma connector show {name}`");
                result = Err(Error::new(ErrorKind::Unavailable, message));
            }
        }
        self.gauges.finish_sample();
        if !runs.is_empty() {
            propose_accepted(&self.context.raft, Command::ChangeRecords(runs), None).await?;
        }
        result
    }

    fn stop_outdated(&mut self, connectors: &[StoredConnector], catalog: &Catalog) {
        for (name, job) in &mut self.jobs {
            let connector = connectors.iter().find(|one| one.document.name == *name);
            let active = connector.filter(|one| !one.is_paused);
            if active.is_some_and(|one| JobInputs::of(one, catalog) == job.inputs) {
                continue;
            }
            // Run again after a change of the definition, which may correct an error, or may have
            // interrupted a run that adds columns.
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

    fn start(&mut self, connector: &StoredConnector, catalog: &Catalog) -> RunningJob {
        let factory = self.factory.get_or_insert_with(|| JobFactory {
            context: self.context.clone(),
            connection: Arc::new((self.connect)(&self.context)),
            limits: self.limits.clone(),
            contacts: Default::default(),
        });
        let job = factory.job(connector, catalog);
        RunningJob {
            inputs: JobInputs::of(connector, catalog),
            stop: Some(job.stop.clone().drop_guard()),
            started: now_micros(),
            reported_errors: job.monitor.status().errors,
            thread: job.spawn(),
        }
    }

    fn report(&mut self, name: &Name, status: &ConnectorStatus) {
        // An alert sees the first increase only of a series that already exists.
        metrics::count_for_connector(metrics::CONNECTOR_REFUSED, name.as_str(), 0);
        let mut synced = status.synced;
        if let Some(job) = self.jobs.get_mut(name) {
            let errors = status.errors.saturating_sub(job.reported_errors);
            job.reported_errors = status.errors;
            metrics::count_for_connector(metrics::CONNECTOR_ERRORS, name.as_str(), errors);
            if let Some((_, error)) = status.last_error.as_ref().filter(|_| errors > 0) {
                warn!(connector = %name, state = status.state.name(), %error, "connector error");
            }
            // The lag of a connector that has never caught up must be able to raise an alert.
            synced = synced.or(Some(job.started));
        }
        let flag = |is: bool| Some(f64::from(u8::from(is)));
        let lag = synced.map(|synced| (now_micros() - synced).max(0) as f64 / 1e6);
        for (metric, value) in [
            (metrics::CONNECTOR_FAILING, flag(is_failing(status))),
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

fn is_failing(status: &ConnectorStatus) -> bool {
    matches!(
        status.state,
        ConnectorState::Retrying | ConnectorState::Failed
    )
}

/// The record change for a scheduled run that has just completed, if any, so that the next leader
/// keeps to the schedule.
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
