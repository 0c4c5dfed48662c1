//! `tagma cluster scale`.

use std::{fmt, time::Duration};

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_core::ErrorKind;
use tagma_proto::pb::cluster::v1::{ClusterSize, ScaleRequest, ScaleResponse};

use crate::console::Console;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Declare the number of coordinators and workers of a cluster that runs with --auto-join
///
///     tagma cluster scale --coordinators 3 --workers 5
///
/// Nodes whose pod ordinal is N or higher are surplus. The command returns when they are drained
/// and removed, so that their pods can be deleted. Pods with lower ordinals join automatically.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct ScaleArgs {
    /// Number of coordinators [default: unchanged]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..),
        required_unless_present = "workers")]
    coordinators: Option<u32>,
    /// Number of workers [default: unchanged]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    workers: Option<u32>,
    /// Also wait until all declared nodes have joined and no shard has to move
    #[arg(long)]
    wait: bool,
}

/// The declared size, for output.
#[derive(Debug, Clone, Copy, Serialize)]
pub(super) struct Size {
    coordinators: Option<u32>,
    workers: Option<u32>,
}

#[derive(Debug, Serialize)]
struct Answer {
    #[serde(flatten)]
    size: Size,
    index: u64,
}

impl From<ClusterSize> for Size {
    fn from(size: ClusterSize) -> Self {
        Self {
            coordinators: size.coordinators,
            workers: size.workers,
        }
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let roles = [("coordinator", self.coordinators), ("worker", self.workers)];
        let parts = roles.into_iter().filter_map(|(role, count)| {
            let plural = if count? == 1 { "" } else { "s" };
            Some(format!("{} {role}{plural}", count?))
        });
        f.write_str(&parts.collect::<Vec<_>>().join(" and "))
    }
}

pub(crate) async fn run(
    args: &ScaleArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let size = Some(ClusterSize {
        coordinators: args.coordinators,
        workers: args.workers,
    });
    let mut progress = connection.scale(ScaleRequest { size }).await?;
    let answer = Answer {
        size: progress.size.unwrap_or_default().into(),
        index: progress.log_index,
    };
    let mut reported = String::new();
    while let Some(pending) = pending(args, &progress)? {
        if pending != reported {
            console.note(&pending);
            reported = pending;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        // An empty request, so that two concurrent commands do not keep overriding each other.
        progress = connection.scale(ScaleRequest::default()).await?;
    }
    if !console.json(&answer)? {
        console.note(&format!("declared size: {}", answer.size));
    }
    Ok(())
}

/// What the command still has to wait for.
fn pending(args: &ScaleArgs, progress: &ScaleResponse) -> Result<Option<String>, Failure> {
    let size = Size::from(progress.size.unwrap_or_default());
    let differs = |wanted: Option<u32>, declared| wanted.is_some() && wanted != declared;
    if differs(args.coordinators, size.coordinators) || differs(args.workers, size.workers) {
        let message = format!("another command has changed the declared size to {size}");
        return Err(Failure::local(ErrorKind::Conflict, message));
    }
    let growth = args.wait.then_some(&progress.pending_growth);
    let mut awaited = [&progress.pending_removal].into_iter().chain(growth);
    Ok(awaited.find(|text| !text.is_empty()).cloned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_pods_are_awaited_only_on_request_and_another_size_is_an_error() {
        let args = |workers, wait| ScaleArgs {
            coordinators: None,
            workers: Some(workers),
            wait,
        };
        let progress = |removal: &str| ScaleResponse {
            size: Some(ClusterSize {
                coordinators: Some(1),
                workers: Some(2),
            }),
            pending_removal: removal.to_owned(),
            pending_growth: "growing".to_owned(),
            ..ScaleResponse::default()
        };
        let awaited = |wait, removal| pending(&args(2, wait), &progress(removal)).expect("same");
        assert_eq!(awaited(false, "draining").as_deref(), Some("draining"));
        assert_eq!(awaited(false, ""), None);
        assert_eq!(awaited(true, "").as_deref(), Some("growing"));
        let error = pending(&args(3, false), &progress("")).expect_err("changed");
        let error = error.to_string();
        assert!(error.contains("1 coordinator and 2 workers"), "{error}");
    }
}
