//! Feature levels: which kinds of log entries a node supports.
//!
//! A node of an older version stops at an entry that it cannot read. So the log has a level, and an
//! entry of a newer level is proposed only once every node has reported support for it.
//!
//! Nothing is served below [`MIN_SERVING_LEVEL`], so a coordinator needs no check of a level up to
//! it. The constants of those levels are for replaying old logs, and for clients of older servers.

use super::{
    change_people::PeopleOperation,
    command::{ApplyDocuments, Command},
    records::RecordChange,
};

/// The newest level that this version knows.
pub const FEATURE_LEVEL: u32 = 9;

/// The level from which the defaults and semantics that changed after version 0.5.0 apply, and the
/// state that they need may be stored. Workers must support it too.
pub const SAFE_DEFAULTS_LEVEL: u32 = 9;

/// The level of the last release, 0.5.0, from which a rolling upgrade starts. Requests and the
/// leader's jobs wait until the log has reached it.
pub const MIN_SERVING_LEVEL: u32 = 8;

/// The level from which tables may have a parent or guests, and business events may have order
/// lines or totals. Workers must support it too.
pub const RELATED_TABLES_LEVEL: u32 = 8;

/// The level from which business events and metrics may be defined. Workers must support it too,
/// because an older one would ignore parts of the plans that read them.
pub const BUSINESS_EVENTS_LEVEL: u32 = 7;

/// The level from which the Raft log is archived, the state that a restore must not roll back is
/// mirrored, and revoking a token also revokes the tokens that it created.
pub const RECOVERY_LEVEL: u32 = 7;

/// The level from which keys may be table-wide, rows may be deleted or replaced, and tables may be
/// converted. Workers must support it too.
pub const ROW_CHANGES_LEVEL: u32 = 6;

/// The level from which dashboards, saved event analyses, value labels and tags that refresh after
/// a load may be stored, and the time zone may be changed.
pub const ANALYSIS_LEVEL: u32 = 6;

/// The level from which people may be erased or may refuse a purpose, and data may expire. Workers
/// must support it too.
pub const PRIVACY_LEVEL: u32 = 6;

/// The level from which large journal entries have packed columns. Workers must support it too.
pub const PACKED_JOURNAL_LEVEL: u32 = 6;

/// The first level that workers must support too, because it changes objects that they read. The
/// log reaches it only when every registered worker has reported it, and then rejects older ones.
pub const WORKER_FORMATS_LEVEL: u32 = 4;

/// The level from which tag sections are written in format version 3.
pub const COMPACT_SECTIONS_LEVEL: u32 = 4;

/// Whether a log at `level` comes from an earlier release. Two lower levels are those of a new
/// cluster instead: 0, and the level below [`WORKER_FORMATS_LEVEL`], where it waits for workers.
pub fn is_level_of_earlier_release(level: u32) -> bool {
    (1..FEATURE_LEVEL).contains(&level) && level != WORKER_FORMATS_LEVEL - 1
}

impl Command {
    /// The feature level from which the command may be proposed; 0 if the last release can read it.
    /// A new kind of command gets the newest level, which is raised for the first new kind in each
    /// release.
    pub fn level(&self) -> u32 {
        match self {
            Self::Apply(documents) => documents.level(),
            Self::ChangePeople(change) => match change.operation {
                Some(PeopleOperation::Cover { .. }) => SAFE_DEFAULTS_LEVEL,
                _ => 0,
            },
            Self::ChangeRecords(changes) => records_level(changes),
            Self::OpenPastJob(_) => SAFE_DEFAULTS_LEVEL,
            // Proposed only when every coordinator supports the new level, and so this command.
            Self::RaiseLevel { .. } => 0,
            // Listed by name, so that a new kind of command does not compile without a level.
            Self::CreateCluster(_)
            | Self::AssignShards { .. }
            | Self::PlaceShards { .. }
            | Self::Batch(_)
            | Self::DeleteSegment { .. }
            | Self::DeleteTemplate { .. }
            | Self::DeleteTag { .. }
            | Self::KeepList(_)
            | Self::DeleteList { .. }
            | Self::OpenProducer { .. }
            | Self::OpenOutcomesWriter
            | Self::OpenLetterReplay
            | Self::ExpireLetters { .. }
            | Self::OpenLoad(_)
            | Self::CloseLoad { .. }
            | Self::FinishUndo { .. }
            | Self::BeginReresolve
            | Self::FinishReresolve { .. }
            | Self::CommitManifest(_)
            | Self::CommitCheckpoint { .. }
            | Self::OpenJob { .. }
            | Self::FireTags { .. }
            | Self::PublishTags(_)
            | Self::FailJob { .. }
            | Self::RollbackTag { .. }
            | Self::AdvanceFloor { .. }
            | Self::Pin { .. }
            | Self::Unpin { .. }
            | Self::Barrier
            | Self::RegisterWorker { .. }
            | Self::DrainWorker { .. }
            | Self::RemoveWorker { .. }
            | Self::SetReplication { .. }
            | Self::OpenBackup { .. }
            | Self::ExtendBackup { .. }
            | Self::CloseBackup { .. }
            | Self::AddCoordinator(_)
            | Self::SeatCoordinator { .. }
            | Self::RemoveCoordinator { .. }
            | Self::SkipEntry(_)
            | Self::SettleSkipped { .. }
            | Self::ChangeAccounts(_)
            | Self::Scale(_)
            | Self::DropRuns { .. }
            | Self::ReplaceObjects(_)
            | Self::SetTimezone { .. }
            | Self::FinishPurge { .. } => 0,
        }
    }
}

impl ApplyDocuments {
    /// The feature level from which these documents may be proposed; 0 if the last release can read
    /// them.
    pub fn level(&self) -> u32 {
        let types = self.identifiers.iter();
        let mut hashed_forms = types.filter_map(|declared| declared.hash_of.as_ref());
        if hashed_forms.any(|form| form.confirmed)
            || self.tables.iter().any(|table| !table.required.is_empty())
            || self
                .tables
                .iter()
                .any(|table| !table.nested_types.is_empty())
        {
            return SAFE_DEFAULTS_LEVEL;
        }
        records_level(&self.records)
    }
}

fn records_level(changes: &[RecordChange]) -> u32 {
    changes.iter().map(RecordChange::level).max().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::{Expected, RecordAction};

    #[test]
    fn documents_need_the_highest_level_of_their_parts() {
        let records = ["slot/home", "reply/1", "policy/a"].map(|key| RecordChange {
            key: key.to_owned(),
            expected: Expected::Any,
            action: RecordAction::Delete,
        });
        let documents = ApplyDocuments {
            records: records.into(),
            ..ApplyDocuments::default()
        };
        assert_eq!(documents.level(), SAFE_DEFAULTS_LEVEL);
    }

    #[test]
    fn the_levels_of_a_new_cluster_are_not_those_of_a_release() {
        assert_eq!([1, 5, 6, 7, 8].map(is_level_of_earlier_release), [true; 5]);
        assert_eq!(
            [0, 3, FEATURE_LEVEL].map(is_level_of_earlier_release),
            [false; 3]
        );
    }
}
