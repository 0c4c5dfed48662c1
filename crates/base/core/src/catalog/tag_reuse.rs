//! Skipping unchanged tags: when their inputs last changed, and versions that share stored values.
//!
//! Changes are recorded as log indexes, so a catalog that is newer than a run can only report more
//! changes, never fewer. The leader compares definitions and upstream tags itself.

use std::collections::BTreeSet;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::{
    change_people::PeopleOperation,
    command::Command,
    level::{ANALYSIS_LEVEL, SAFE_DEFAULTS_LEVEL},
    readers::DefinitionKind,
    state::{Catalog, JobId, Published},
};
use crate::{
    id::{AsOf, LogIndex, TagVersion},
    schema::Name,
    segment::VersionChoice,
};

/// The level from which input changes are recorded and runs may skip tags.
pub const TAG_REUSE_LEVEL: u32 = 4;

/// The last log entries that changed the data which tags read.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InputChanges {
    /// The last entry that may have changed any tag, such as a merge or an undo.
    everything: LogIndex,
    /// By table, the last entry after `everything` that wrote or expired rows.
    tables: OrdMap<Name, LogIndex>,
    /// The last entry after `everything` that created people. Below [`ANALYSIS_LEVEL`], such an
    /// entry sets `everything` instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    created: Option<LogIndex>,
    /// Set if the cluster had tags when it reached [`SAFE_DEFAULTS_LEVEL`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<RefreshUpgrade>,
}

/// The upgrade from which tags without a `refresh` setting run when their data changes. Earlier
/// changes start no run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefreshUpgrade {
    /// The index of the entry that raised the feature level.
    pub index: LogIndex,
    /// Its commit time.
    pub time: AsOf,
    /// The tags that `previous()` read at the time of the upgrade.
    compared: BTreeSet<Name>,
}

/// The origin of the values of a version whose run skipped the tag.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReusedValues {
    /// The version whose values are shared.
    pub version: TagVersion,
    /// The run that computed and stored them.
    pub job: JobId,
}

impl InputChanges {
    /// Whether nothing has been recorded.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether the people, or the rows of one of `tables`, may have changed after `index`.
    pub fn any_after<'a>(
        &self,
        index: LogIndex,
        tables: impl IntoIterator<Item = &'a Name>,
    ) -> bool {
        self.last_of_rows(tables).max(self.last_of_people()) > index
    }

    /// The last entry that may have changed the rows of `tables`, or the people they belong to.
    pub fn last_of_rows<'a>(&self, tables: impl IntoIterator<Item = &'a Name>) -> LogIndex {
        let written = tables.into_iter().filter_map(|name| self.tables.get(name));
        written.copied().fold(self.everything, LogIndex::max)
    }

    /// The last entry that may have changed which people exist.
    pub fn last_of_people(&self) -> LogIndex {
        self.created.unwrap_or(self.everything)
    }
}

impl Published {
    /// The run that computed and stored the values.
    pub fn computed_by(&self) -> JobId {
        let own = JobId(self.source_index.0);
        self.reused.map_or(own, |reused| reused.job)
    }

    /// The value of `reused` for a later version that shares this version's values.
    pub(super) fn for_reuse(&self) -> ReusedValues {
        self.reused.unwrap_or(ReusedValues {
            version: self.version,
            job: self.computed_by(),
        })
    }
}

impl Catalog {
    /// The tags that `previous()` read at the upgrade and still reads. They are not refreshed by
    /// default, because a refresh would change which versions their readers compare.
    pub fn compared_since_upgrade(&self) -> BTreeSet<Name> {
        let upgrade = self.input_changes.upgrade.as_ref();
        upgrade.map_or_else(BTreeSet::new, |one| &one.compared & &self.compared_tags())
    }

    fn compared_tags(&self) -> BTreeSet<Name> {
        let is_relative = |choice: &VersionChoice| matches!(choice, VersionChoice::Back(_));
        let mut in_use = self.versions_in_use();
        in_use.retain(|_, choices| choices.iter().any(is_relative));
        in_use.into_keys().collect()
    }

    /// Records in `input_changes` what an accepted command has changed.
    pub(super) fn record_input_changes(&mut self, index: LogIndex, command: &Command) {
        // Below this level, some coordinators may not record changes.
        if self.level < TAG_REUSE_LEVEL {
            return;
        }
        let is_precise = self.level >= ANALYSIS_LEVEL;
        let changes_everything = match command {
            Command::Batch(batch) => {
                let written = batch.tables.iter().map(|rows| (rows.table.clone(), index));
                self.input_changes.tables.extend(written);
                let creates = !batch.created.is_empty();
                if creates && is_precise {
                    self.input_changes.created = Some(index);
                }
                (creates && !is_precise) || !batch.decided.is_empty() || !batch.replays.is_empty()
            }
            Command::Apply(documents) => {
                let expired = documents.cutoffs.iter().map(|(table, _)| table.clone());
                let changes = &mut self.input_changes;
                changes.tables.extend(expired.map(|table| (table, index)));
                let mut removed = documents.removed.iter();
                removed.any(|gone| !is_precise || gone.kind == DefinitionKind::Table)
                    || (documents.row_changes.is_some() && !documents.tables.is_empty())
            }
            Command::ChangePeople(change)
                if let Some(PeopleOperation::Cover { table, coverage }) = &change.operation =>
            {
                if coverage.deleted > 0 {
                    self.input_changes.tables.insert(table.clone(), index);
                }
                false
            }
            // Changes before the first recorded one are unknown.
            Command::RaiseLevel { .. } => !is_precise || self.input_changes.is_empty(),
            Command::ChangePeople(_)
            | Command::FinishUndo { .. }
            | Command::FinishReresolve { .. }
            | Command::SkipEntry(_)
            | Command::DropRuns { .. }
            | Command::SettleSkipped { .. } => true,
            _ => false,
        };
        if changes_everything {
            self.input_changes = InputChanges {
                everything: index,
                upgrade: self.input_changes.upgrade.take(),
                ..InputChanges::default()
            };
        }
        let is_upgrade =
            matches!(command, Command::RaiseLevel { level } if *level == SAFE_DEFAULTS_LEVEL);
        if is_upgrade && !self.tags.is_empty() && self.input_changes.upgrade.is_none() {
            self.input_changes.upgrade = Some(RefreshUpgrade {
                index,
                time: AsOf(self.stamp),
                compared: self.compared_tags(),
            });
        }
    }
}
