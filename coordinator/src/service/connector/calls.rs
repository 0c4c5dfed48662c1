//! Saving and controlling connectors, and their status. Only the leader serves these.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use tagma_channels::SecretValues;
use tagma_core::{
    Diagnostic, ErrorKind, LogIndex, Message, ToMessage,
    catalog::{Command, RecordChange, copy_held},
    message,
    schema::Name,
    time::MICROS_PER_SECOND,
};
use tagma_load::connector::{
    ConnectorDocument, ConnectorMonitor, ConnectorState, ConnectorStatus, ResetRequest, RunRequest,
};

use super::{JobFactory, StoredConnector, documents::check_change, inbound::Inboxes, secrets};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    proposal::propose_accepted,
    service::Context,
};

/// The monitors of the connectors that run here. Each revision of a document gets a new one.
#[derive(Default)]
pub(crate) struct ConnectorMonitors(Mutex<BTreeMap<(Name, LogIndex), Arc<ConnectorMonitor>>>);

impl ConnectorMonitors {
    /// The instance of this coordinator.
    pub(crate) fn shared(context: &Context) -> Arc<Self> {
        context.state()
    }

    pub(crate) fn of(&self, connector: &StoredConnector) -> Arc<ConnectorMonitor> {
        let key = (connector.document.name.clone(), connector.revision);
        Arc::clone(self.0.lock().entry(key).or_default())
    }

    /// Keeps only the monitors of `connectors`, and of revisions after `index`.
    pub(crate) fn retain(&self, connectors: &[StoredConnector], index: LogIndex) {
        self.0.lock().retain(|(name, revision), _| {
            let mut current = connectors
                .iter()
                .map(|one| (&one.document.name, &one.revision));
            *revision > index || current.any(|key| key == (name, revision))
        });
    }
}

/// A connector's status: what its monitor reports, together with what its catalog records say.
pub(crate) fn status(context: &Context, connector: &StoredConnector) -> ConnectorStatus {
    let mut status = ConnectorMonitors::shared(context).of(connector).status();
    if let Some(run) = &connector.last_run {
        if status.synced.is_none() && run.revision == connector.revision {
            status.warnings = run
                .warnings
                .iter()
                .map(|one| Message::from_stored(one))
                .collect();
        }
        status.synced = status.synced.max(Some(run.started));
    }
    // A stranger's request must not hide a lasting or recent error of the connector.
    let failing = [ConnectorState::Failed, ConnectorState::Retrying];
    let is_old = |(time, _): &(i64, Message)| now_micros() - time > 3_600 * MICROS_PER_SECOND;
    if !failing.contains(&status.state) && status.last_error.as_ref().is_none_or(is_old) {
        let refusal = Inboxes::shared(context).last_refusal(&connector.document.name);
        status.last_error = refusal.max(status.last_error);
    }
    // A resolved error may quote a row of a person who has since been erased.
    let catalog = context.catalog();
    let erasure = Some(catalog.erasures.last).filter(|index| *index > LogIndex::ZERO);
    let erased_at = erasure.and_then(|index| catalog.arrival_time(index));
    let is_stale = |(time, _): &mut (i64, Message)| {
        status.synced > Some(*time) && erased_at.is_some_and(|erased| erased.0 > *time)
    };
    status.last_error.take_if(is_stale);
    if connector.is_paused || catalog.provenance().is_copy {
        (status.state, status.next_run, status.backlog) = (ConnectorState::Paused, None, None);
    }
    status
}

/// Creates or changes a connector, and stores the secrets `entered`. If it is maintained in a
/// repository, only its secrets can change.
///
/// # Errors
/// Invalid; NotFound for its table; Conflict if `revision` is not the current one.
pub(crate) async fn save(
    context: &Context,
    json: &str,
    revision: LogIndex,
    entered: &SecretValues,
) -> Result<LogIndex> {
    let new = ConnectorDocument::from_json(&secrets::with_stored_settings(json, entered));
    let new = new.map_err(|error| Error::new(error.kind(), error.to_message()))?;
    let (catalog, name) = (context.catalog(), &new.name);
    let known = StoredConnector::all(&catalog)?;
    let old = known.iter().find(|one| one.document.name == *name);
    let from_repository = old.is_some_and(|old| old.from_repository);
    let before = old.map(|old| &old.document);
    if from_repository && (entered.is_empty() || before.is_some_and(|old| old.keys != new.keys)) {
        let message = format!("connector `{name}` is maintained in a repository: change its file");
        let diagnostic = Diagnostic::about("maintained_in_repository", "connector", name);
        return Err(Error::new(ErrorKind::Conflict, message).with_diagnostic(diagnostic));
    }
    let others = known.iter().map(|one| one.document.clone());
    let others: Vec<_> = others.filter(|other| other.name != *name).collect();
    check_change(&catalog, &[], &new, old, &others)?;
    let secrets = secrets::stage(context, &catalog, before, &new, entered)?;
    // The secrets of a connector from a repository are entered one by one.
    let may_lack = from_repository && !secrets.is_redirected;
    if let Some(missing) = secrets.missing.filter(|_| !may_lack) {
        return Err(Error::new(ErrorKind::Invalid, missing));
    }
    let mut changes = vec![StoredConnector::put(&new, from_repository, revision)];
    changes.extend(secrets.change);
    commit(context, changes).await
}

/// Pauses, resumes or runs a connector. The action `compare` is a run that also compares the source
/// with the table.
///
/// # Errors
/// NotFound; Invalid for another action or an unsuitable run; Conflict for a run while paused or in
/// a copy of a cluster; PermissionDenied if the run could remove rows above the clearance.
pub(crate) async fn control(
    context: &Context,
    name: &str,
    action: &str,
    allows_deletions: bool,
) -> Result<()> {
    let catalog = context.catalog();
    let connector = StoredConnector::named(&catalog, name)?;
    match action {
        "pause" | "resume" => {
            commit(context, vec![connector.set_paused(action == "pause")]).await?;
        }
        "run" | "compare" if catalog.provenance().is_copy => {
            return Err(Error::new(ErrorKind::Conflict, copy_held()));
        }
        "run" | "compare" if connector.is_paused => {
            let message = message!(
                "connector_paused",
                "connector `{name}` is paused: resume it first",
                name
            );
            return Err(Error::new(ErrorKind::Conflict, message));
        }
        "run" | "compare" => {
            let request = RunRequest {
                compares: action == "compare",
                allows_deletions,
                reloads_after: None,
            };
            let document = &connector.document;
            if request.compares || allows_deletions {
                context.authorize_row_removal(&document.table)?;
            }
            if let Some(table) = catalog.table_at(document.table.as_str(), catalog.applied) {
                let checked = document.check_run(table, &request);
                checked.map_err(|error| Error::new(error.kind(), error.to_message()))?;
            }
            let monitor = ConnectorMonitors::shared(context).of(&connector);
            monitor.request(request);
        }
        _ => {
            let message = "`action` must be pause, resume, run, compare or reset";
            return Err(Error::new(ErrorKind::Invalid, message));
        }
    }
    Ok(())
}

/// Sets a connector's position.
///
/// # Errors
/// NotFound; Invalid for a position that its source does not have; Conflict if an events table
/// could get rows twice.
pub(crate) async fn reset(context: &Context, name: &str, request: ResetRequest) -> Result<()> {
    let catalog = context.catalog();
    let connector = StoredConnector::named(&catalog, name)?;
    let job = JobFactory::installed(context)?.job(&connector, &catalog);
    let result = job.spawn_reset(request).await;
    let result = result.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
    result.map_err(|error| Error::new(error.kind(), format!("connector `{name}`: {error}")))
}

async fn commit(context: &Context, changes: Vec<RecordChange>) -> Result<LogIndex> {
    let command = Command::ChangeRecords(changes);
    Ok(propose_accepted(&context.raft, command, None).await?.index)
}
