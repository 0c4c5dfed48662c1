//! `RecentOutlines`: the outlines of the last few runs.
//!
//! The coordinator and then each worker outline a run's tags, and a tag that is being edited is run
//! again and again. Planning takes as long as computing a small tag.

use std::collections::VecDeque;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tagma_core::schema::{Name, TableSchema, TagKind};

use super::job::TagSpec;
use super::outline::{PeopleColumns, TagOutline};
use crate::runtime::Extension;

const RUNS_MAX: usize = 4;
/// The literals of a tag may be personal data, so they do not stay for long.
const LIFETIME: Duration = Duration::from_secs(60);

/// Newest first.
#[derive(Default)]
pub(crate) struct RecentOutlines(Mutex<VecDeque<Arc<OutlinedRun>>>);

/// The outlines of some tags, with all that they depend on.
pub(super) struct OutlinedRun {
    pub(super) specs: Vec<TagSpec>,
    pub(super) tables: Vec<TableSchema>,
    /// The columns of `people`, for each tag that was planned with them.
    pub(super) people: Vec<(Name, Vec<(Name, TagKind)>)>,
    pub(super) outlines: Vec<TagOutline>,
    pub(super) made: Instant,
}

impl RecentOutlines {
    /// The outlines of `specs`, if they were made for the same tables and tags.
    pub(super) fn find(
        &self,
        specs: &[TagSpec],
        tables: &[TableSchema],
        people_columns: PeopleColumns<'_>,
    ) -> Option<Vec<TagOutline>> {
        let runs = self.runs().clone();
        let found = runs.iter().find(|run| {
            let mut people = run.people.iter();
            run.specs == specs
                && run.tables == tables
                && people.all(|(tag, columns)| people_columns(tag) == *columns)
        });
        found.map(|run| run.outlines.clone())
    }

    pub(super) fn add(&self, run: OutlinedRun) {
        let mut runs = self.runs();
        runs.push_front(Arc::new(run));
        runs.truncate(RUNS_MAX);
    }

    fn runs(&self) -> MutexGuard<'_, VecDeque<Arc<OutlinedRun>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Extension for RecentOutlines {
    fn trim(&self, now: Instant) {
        self.runs()
            .retain(|run| now.saturating_duration_since(run.made) < LIFETIME);
    }

    fn clear(&self) {
        self.runs().clear();
    }
}

impl fmt::Debug for RecentOutlines {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RecentOutlines")
    }
}
