//! A client that runs the tags repeatedly and records which versions were published.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rand::rngs::StdRng;
use tagma_proto::channel::GrpcChannel;
use tagma_proto::pb::tag::v1::{RunRequest, ShowRequest, tag_service_client::TagServiceClient};
use tokio::time::sleep;

use super::{Outcome, Shared, call};
use crate::chaos::history::Version;
use crate::chaos::visits::TAGS;

/// The pause between tag runs, each of which reads every row.
const PAUSE: Duration = Duration::from_secs(3);

/// Runs the tags until the chaos run ends.
pub(in crate::chaos) struct Tagger {
    shared: Arc<Shared>,
    random: StdRng,
    versions: BTreeSet<Version>,
}

impl Tagger {
    pub(in crate::chaos) fn new(shared: Arc<Shared>, random: StdRng) -> Self {
        Self {
            shared,
            random,
            versions: BTreeSet::new(),
        }
    }

    /// Runs the tags until the chaos run ends, and returns the published versions. A tag run may
    /// fail when a process dies, so its response is ignored and the versions are listed instead.
    pub(in crate::chaos) async fn run(mut self) -> BTreeSet<Version> {
        while !self.shared.is_over() {
            let channel = self.shared.lines.any(&mut self.random);
            let request = RunRequest {
                names: TAGS.map(str::to_owned).to_vec(),
                ..RunRequest::default()
            };
            let mut client = TagServiceClient::new(channel.clone());
            let _published_or_not = call(client.run(request)).await;
            // The catalog keeps more versions than are published between two polls.
            self.versions
                .extend(versions(channel).await.unwrap_or_default());
            sleep(PAUSE).await;
        }
        self.versions
    }
}

/// The tag versions that a coordinator lists; `None` if the call fails.
pub(in crate::chaos) async fn versions(channel: GrpcChannel) -> Option<Vec<Version>> {
    let name = TAGS[0].to_owned();
    let mut client = TagServiceClient::new(channel);
    let Outcome::Answer(shown) = call(client.show(ShowRequest { name })).await else {
        return None;
    };
    let versions = shown.versions.iter().map(|version| Version {
        index: version.log_index,
        source: version.source_log_index,
    });
    Some(versions.collect())
}
