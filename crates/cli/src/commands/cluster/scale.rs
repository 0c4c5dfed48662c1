//! `tagma cluster scale`.

use std::{fmt, time::Duration};

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_core::ErrorKind;
use tagma_proto::pb::cluster::v1::{ClusterSize, ScaleRequest, ScaleResponse};

use crate::{
    console::Console,
    output::{json_output, quantity},
};

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Add shards, or declare the number of nodes of a cluster that runs with --auto-join
///
///     tagma cluster scale --shards 12
///     tagma cluster scale --coordinators 3 --workers 5
///
/// Nodes whose pod ordinal is N or higher are surplus. The command returns when they are drained
/// and removed, so that their pods can be deleted. Pods with lower ordinals join automatically.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct ScaleArgs {
    /// Number of coordinators [default: unchanged]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..),
        required_unless_present_any = ["workers", "shards"])]
    coordinators: Option<u32>,
    /// Number of workers [default: unchanged]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    workers: Option<u32>,
    /// Number of shards. New people fill the added ones. It cannot be reduced [default: unchanged]
    #[arg(long, value_name = "N")]
    shards: Option<u32>,
    /// Also wait until all declared nodes have joined and no shard has to move
    #[arg(long)]
    wait: bool,
}

json_output! {
    /// The declared size, for output.
    #[derive(Clone, Copy)]
    pub(super) struct Size from size: ClusterSize {
        coordinators: Option<u32>,
        workers: Option<u32>,
    }
}

#[derive(Debug, Serialize)]
struct Answer {
    #[serde(flatten)]
    size: Size,
    #[serde(skip_serializing_if = "Option::is_none")]
    shards: Option<u32>,
    index: u64,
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
    let shards = args.shards;
    let mut progress = connection.scale(ScaleRequest { size, shards }).await?;
    let answer = Answer {
        size: progress.size.unwrap_or_default().into(),
        shards,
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
    console.json(&answer)?;
    if args.coordinators.or(args.workers).is_some() {
        console.note(&format!("declared size: {}", answer.size));
    }
    if let Some(shards) = shards {
        let shards = quantity(u64::from(shards), "shard", "shards");
        console.note(&format!("the cluster has {shards}"));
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
    if let Some(shards) = args.shards {
        let declared = progress.shards + progress.pending_shards;
        if declared != shards {
            let message = format!("the declared number of shards has changed to {declared}");
            return Err(Failure::local(ErrorKind::Conflict, message));
        }
        if progress.pending_shards > 0 {
            return Ok(Some(progress.pending_growth.clone()));
        }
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
            shards: None,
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
