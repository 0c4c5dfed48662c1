//! `tagma tag history`.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::tag::v1::ShowRequest;

use super::versions;
use crate::{
    console::Console,
    output::{FailureAnswer, VersionAnswer},
};

/// Show a tag's retained versions, newest first, and recent runs that failed to publish it
#[derive(Debug, clap::Args)]
pub(crate) struct HistoryArgs {
    /// Tag name
    name: String,
}

#[derive(Debug, Serialize)]
struct Answer {
    tag: String,
    versions: Vec<VersionAnswer>,
    failures: Vec<FailureAnswer>,
}

pub(crate) async fn run(
    args: &HistoryArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = ShowRequest {
        name: args.name.clone(),
    };
    let shown = connection.show_tag(request).await?;
    let answer = Answer {
        tag: shown.tag.map_or_else(|| args.name.clone(), |tag| tag.name),
        versions: shown.versions.iter().map(VersionAnswer::from).collect(),
        failures: shown.failures.iter().map(FailureAnswer::from).collect(),
    };
    if console.json(&answer)? {
        return Ok(());
    }
    console.grid(&versions::grid(&shown.versions))?;
    versions::tell_failures(console, &shown.failures);
    Ok(())
}
