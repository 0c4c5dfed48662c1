//! Where a history is carried out, one process or a cluster, with what is known of it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use tagma_core::LogIndex;
use tagma_proto::pb::segment::v1::ReadAt;
use tagma_tests::generate::history::History;
use tagma_tests::harness::{Client, count_of};

use super::line::Line;
use super::moments::Moments;
use super::people::People;

/// A producer of the API as the server knows it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Producer {
    /// Its number.
    pub(super) number: u64,
    /// Its epoch.
    pub(super) epoch: u64,
    /// Last sequence sent.
    pub(super) sequence: u64,
}

/// A coordinator, and whatever stands behind it.
pub(super) struct Site<'h> {
    /// What is done.
    pub(super) history: &'h History,
    /// How many shards it starts with.
    pub(super) shards: u16,
    /// How many more are added while it runs.
    pub(super) added_shards: u16,
    /// Gives it commands.
    pub(super) client: Client,
    /// For files that are loaded.
    pub(super) folder: PathBuf,
    /// The line to it; a new one after each start.
    pub(super) line: Line,
    /// What its indexes show.
    pub(super) moments: Moments,
    /// Who has which OneID.
    pub(super) people: People,
    /// Who sends rows, by table.
    pub(super) producers: BTreeMap<usize, Producer>,
}

impl<'h> Site<'h> {
    /// An empty one that `client` reaches.
    pub(super) fn new(
        history: &'h History,
        shards: u16,
        client: &Client,
        folder: &Path,
    ) -> Result<Self> {
        Ok(Self {
            history,
            shards,
            added_shards: 0,
            client: client.clone(),
            folder: folder.to_owned(),
            line: Line::open(client.endpoint())?,
            moments: Moments::default(),
            people: People::default(),
            producers: BTreeMap::new(),
        })
    }

    /// It was started again: a new line to it, which has to show all that was there.
    pub(super) fn reconnect(&mut self) -> Result<()> {
        self.line = Line::open(self.client.endpoint())?;
        let served = self.served()?;
        let last = self.moments.last();
        ensure!(
            served >= last,
            "index {served} is served, {last} was before"
        );
        Ok(())
    }

    /// Index at which the first run was published that saw rows: those of live tags began before.
    pub(super) fn first_run(&self) -> u64 {
        let tags = self.history.world.tags.values();
        let tags = tags.filter(|tag| tag.live.is_empty());
        let runs = tags.flat_map(|tag| tag.versions.keys());
        let first = runs.min().copied().unwrap_or(LogIndex::ZERO);
        self.moments.end_of(first).unwrap_or(0)
    }

    /// Index at which plain reads run, at the last change or later.
    pub(super) fn served(&self) -> Result<u64> {
        let at = ReadAt {
            at_least: Some(self.moments.last()),
            ..ReadAt::default()
        };
        let request = count_of("TRUE", Some(at));
        Ok(self.line.count(request)?.log_index)
    }
}
