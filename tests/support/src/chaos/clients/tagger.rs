//! Runs the tags again and again, and learns which versions were published.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rand::rngs::StdRng;
use tagma_proto::channel::GrpcChannel;
use tagma_proto::pb::tag::v1::{RunRequest, ShowRequest, tag_service_client::TagServiceClient};
use tokio::time::sleep;

use super::{Shared, Told, call};
use crate::chaos::history::Version;
use crate::chaos::visits::TAGS;

/// Time between two runs, which read every row.
const PAUSE: Duration = Duration::from_secs(3);

/// Runs tags until it is over.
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

    /// Runs them until it is over. A run may fail, since a process may die in it; whether it was
    /// published, the versions tell that are returned.
    pub(in crate::chaos) async fn run(mut self) -> BTreeSet<Version> {
        while !self.shared.is_over() {
            let channel = self.shared.lines.any(&mut self.random);
            let request = RunRequest {
                names: TAGS.map(str::to_owned).to_vec(),
                ..RunRequest::default()
            };
            let mut client = TagServiceClient::new(channel.clone());
            let _published_or_not = call(client.run(request)).await;
            // More versions are kept than come between two looks.
            self.versions
                .extend(versions(channel).await.unwrap_or_default());
            sleep(PAUSE).await;
        }
        self.versions
    }
}

/// The versions that a coordinator knows; `None` where it does not answer.
pub(in crate::chaos) async fn versions(channel: GrpcChannel) -> Option<Vec<Version>> {
    let name = TAGS[0].to_owned();
    let mut client = TagServiceClient::new(channel);
    let Told::Answer(shown) = call(client.show(ShowRequest { name })).await else {
        return None;
    };
    let versions = shown.versions.iter().map(|version| Version {
        index: version.log_index,
        source: version.source_log_index,
    });
    Some(versions.collect())
}
