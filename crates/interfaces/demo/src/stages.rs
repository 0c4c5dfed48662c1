//! The installation in stages, for a server that opens as soon as today's data and tags are there.
//!
//! [`install_present`] comes first. The later stages run while the cluster is in use: they load no
//! source rows, compute none of its tags, and keep what users have changed. Repeating a stage
//! completes it. `report` gets a line for each step.

use tagma_client::{Connection, Failure};

use crate::{
    Dataset, Settings, campaigns,
    install::{apply, define, generate_files, has_table, save_examples, temporary_directory},
    served::{documents, history, predictions},
};

/// The past weeks for which [`install_present`] computes the lifecycle. Each takes a load of every
/// source. Four reach back to when the neglected tag `trial_voucher` had values.
const LIFECYCLE_WEEKS_MAX: u32 = 4;

/// Installs the definitions, all rows, today's tags, and the lifecycle's versions of the last
/// weeks, which cannot be added after today's.
///
/// # Errors
/// Those of the cluster, and of the temporary directory for the generated files.
#[tagma_macros::boxed(?Send)]
pub async fn install_present(
    connection: &Connection,
    mut settings: Settings,
    report: &mut dyn FnMut(&str),
) -> Result<(), Failure> {
    if let Dataset::Served { weeks } = &mut settings.dataset {
        *weeks = (*weeks).min(LIFECYCLE_WEEKS_MAX);
    }
    let directory = generate_files(settings, report).await?;
    let root = directory.path();
    // Defining a live lifecycle again would run it twice today, and so change `previous()`.
    if !history::is_lifecycle_live(connection).await? {
        Box::pin(define(connection, settings.today, root)).await?;
        Box::pin(history::replay_lifecycle(
            connection, settings, root, report,
        ))
        .await?;
    }
    Box::pin(history::load_present(connection, settings, root, report)).await?;
    documents::start_refreshing(connection).await
}

/// Runs the campaigns, journeys and sends, with simulated responses.
///
/// # Errors
/// Those of the cluster; `Conflict` if a user has paused one of them.
#[tagma_macros::boxed(?Send)]
pub async fn install_campaigns(
    connection: &Connection,
    seed: u64,
    report: &mut dyn FnMut(&str),
) -> Result<(), Failure> {
    let directory = temporary_directory()?;
    Box::pin(campaigns::run(connection, seed, directory.path(), report)).await?;
    Ok(())
}

/// Saves the partner audience, the analyses and the dashboards, which show the campaigns if those
/// are defined.
///
/// # Errors
/// Those of the cluster.
#[tagma_macros::boxed(?Send)]
pub async fn install_dashboards(
    connection: &Connection,
    report: &mut dyn FnMut(&str),
) -> Result<(), Failure> {
    let has_campaigns = has_table(connection, campaigns::TABLE).await?;
    Box::pin(save_examples(connection, has_campaigns, report)).await
}

/// Records the trends of every past week in `scratch`, a cluster that has no users: its rows and
/// tags pass through the past. The caller copies the trends from there.
///
/// # Errors
/// Those of the cluster, and of the temporary directory for the generated files.
#[tagma_macros::boxed(?Send)]
pub async fn install_history(
    scratch: &Connection,
    settings: Settings,
    report: &mut dyn FnMut(&str),
) -> Result<(), Failure> {
    let directory = generate_files(settings, report).await?;
    let root = directory.path();
    Box::pin(define(scratch, settings.today, root)).await?;
    Box::pin(history::replay(scratch, settings, root, report)).await
}

/// Trains the predicted tags, and then shows them in the profile templates unless a user has
/// changed those.
///
/// # Errors
/// Those of the cluster.
#[tagma_macros::boxed(?Send)]
pub async fn install_models(
    connection: &Connection,
    today: i32,
    report: &mut dyn FnMut(&str),
) -> Result<(), Failure> {
    let directory = temporary_directory()?;
    let [templates, tags] = predictions::files(today);
    if !has_table(connection, predictions::TABLE).await? {
        apply(connection, vec![tags]).await?;
    }
    Box::pin(predictions::train(
        connection,
        today,
        directory.path(),
        report,
    ))
    .await?;
    if documents::are_templates_unchanged(connection).await? {
        apply(connection, vec![templates]).await?;
    }
    Ok(())
}
