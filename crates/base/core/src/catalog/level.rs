//! Feature levels: which kinds of log entries a node supports.
//!
//! A node of an older version stops at an entry that it cannot read. So the log has a level, and an
//! entry of a newer level is proposed only once every coordinator has reported support for it. From
//! [`WORKER_FORMATS_LEVEL`], the level also selects stored formats.

use super::{
    accounts::{AccountChange, STAFF_LEVEL, TokenKind},
    authorship::AUTHORSHIP_LEVEL,
    change_people::{ChangePeople, PeopleOperation},
    command::{ApplyDocuments, Command},
    records::RECORDS_LEVEL,
    scaling::ScalingChange,
    tag_reuse::TAG_REUSE_LEVEL,
};
use crate::{
    access::{Grant, Role},
    segment::Expr,
};

/// The newest level that this version knows.
pub const FEATURE_LEVEL: u32 = 9;

/// The level from which the defaults and semantics that changed after version 0.5.0 apply, and the
/// state that they need may be stored. Workers must support it too.
pub const SAFE_DEFAULTS_LEVEL: u32 = 9;

/// The level from which tables may have a parent or guests, and business events may have order
/// lines or totals. Workers must support it too.
pub const RELATED_TABLES_LEVEL: u32 = 8;

/// The level from which the history of people's consent is stored.
pub const CONSENT_LEVEL: u32 = 8;

/// The level from which a table may declare `next_file`, and problems with its files are stored.
pub const NEXT_FILE_LEVEL: u32 = 8;

/// The level from which a tag can have a `concept`, and a business event can be of kind
/// consumption, visit or booking.
pub const CONCEPTS_LEVEL: u32 = 8;

/// The level from which slots, the permission `decide` and the role `decider` may be used.
pub const SLOTS_LEVEL: u32 = 8;

/// The level from which business events and metrics may be defined. Workers must support it too,
/// because an older one would ignore parts of the plans that read them.
pub const BUSINESS_EVENTS_LEVEL: u32 = 7;

/// The level from which the Raft log is archived, the state that a restore must not roll back is
/// mirrored, and revoking a token also revokes the tokens that it created.
pub const RECOVERY_LEVEL: u32 = 7;

/// The level from which a deletion of attributes is limited to the account that it names. Workers
/// must support it too.
pub const ACCOUNT_DELETION_LEVEL: u32 = 7;

/// The level from which shards may be added.
pub const ADDED_SHARDS_LEVEL: u32 = 7;

/// The level from which a shard may continue without a run file that is lost.
pub const REPAIR_LEVEL: u32 = 7;

/// The level from which keys may be table-wide, rows may be deleted or replaced, and tables may be
/// converted. Workers must support it too.
pub const ROW_CHANGES_LEVEL: u32 = 6;

/// The level from which definitions and lists record their creator, secrets may be stored, and
/// deliveries and campaigns may store state that version 0.2.0 does not know.
pub const GUARDS_LEVEL: u32 = 6;

/// The level from which dashboards, saved event analyses, value labels and tags that refresh after
/// a load may be stored, and the time zone may be changed.
pub const ANALYSIS_LEVEL: u32 = 6;

/// The level from which people may be erased or may refuse a purpose, and data may expire. Workers
/// must support it too.
pub const PRIVACY_LEVEL: u32 = 6;

/// The level from which campaigns may branch, start on events and have versions, and messages may
/// have coupons, tracked links, a send time or an approval.
pub const JOURNEYS_LEVEL: u32 = 6;

/// The level from which any tag that is computed per person may be live. Workers must support it
/// too.
pub const LIVE_TAGS_LEVEL: u32 = 6;

/// The level from which large journal entries have packed columns. Workers must support it too.
pub const PACKED_JOURNAL_LEVEL: u32 = 6;

/// The level from which tag governance, tag history, model tags and connectors may be used.
pub const GOVERNANCE_LEVEL: u32 = 5;

/// The first level that workers must support too, because it changes objects that they read. The
/// log reaches it only when every registered worker has reported it, and then rejects older ones.
pub const WORKER_FORMATS_LEVEL: u32 = 4;

/// The level from which tag sections are written in format version 3.
pub const COMPACT_SECTIONS_LEVEL: u32 = 4;

/// The level from which journal objects are compressed.
pub const COMPRESSED_JOURNAL_LEVEL: u32 = 4;

/// The level from which an operator may unbind an identifier from its person. Older versions cannot
/// read that change of the identity map.
pub const UNBIND_LEVEL: u32 = 1;

/// Whether a log at `level` comes from an earlier release. Two lower levels are those of a new
/// cluster instead: 0, and the level below [`WORKER_FORMATS_LEVEL`], where it waits for workers.
pub fn is_level_of_earlier_release(level: u32) -> bool {
    (1..FEATURE_LEVEL).contains(&level) && level != WORKER_FORMATS_LEVEL - 1
}

impl Command {
    /// The feature level from which the command may be proposed. A new kind of command gets the
    /// newest level, which is raised for the first new kind in each release.
    pub fn level(&self) -> u32 {
        match self {
            Self::PublishTags(publish) if !publish.live.is_empty() => LIVE_TAGS_LEVEL,
            Self::PublishTags(publish) if !publish.skipped.is_empty() => TAG_REUSE_LEVEL,
            Self::Batch(batch) if !batch.copies.is_empty() || !batch.guests.is_empty() => {
                RELATED_TABLES_LEVEL
            }
            Self::Batch(batch) if batch.changes_rows => ROW_CHANGES_LEVEL,
            Self::Batch(batch) if !batch.suppressed.is_empty() => PRIVACY_LEVEL,
            Self::KeepList(keep) if keep.list.creator.is_some() => GUARDS_LEVEL,
            Self::KeepList(keep) if keep.list.partner().is_some() => GOVERNANCE_LEVEL,
            Self::CreateCluster(_)
            | Self::AssignShards { .. }
            | Self::Batch(_)
            | Self::DeleteSegment { .. }
            | Self::KeepList(_)
            | Self::DeleteList { .. }
            | Self::OpenLetterReplay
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
            | Self::Barrier
            | Self::Unpin { .. } => 0,
            // Proposed only when every coordinator supports the new level, and so this command.
            Self::RaiseLevel { .. } => 0,
            // Older versions treat all unnamed producers as one.
            Self::OpenProducer { name } => u32::from(name.is_empty()),
            // Older versions ignore `expired`, and compute the range themselves.
            Self::ExpireLetters { expired, .. } => u32::from(expired.is_some()),
            // Older versions ignore a worker's zone and capacity when they place shards.
            Self::RegisterWorker { zone, capacity, .. } => {
                u32::from(!zone.is_empty() || *capacity != 1)
            }
            Self::Apply(documents) => documents.level(),
            Self::ChangePeople(change) => change.level(),
            Self::DeleteTemplate { .. }
            | Self::DeleteTag { .. }
            | Self::PlaceShards { .. }
            | Self::SetReplication { .. }
            | Self::DrainWorker { .. }
            | Self::RemoveWorker { .. }
            | Self::OpenBackup { .. }
            | Self::ExtendBackup { .. }
            | Self::CloseBackup { .. }
            | Self::AddCoordinator(_)
            | Self::SeatCoordinator { .. }
            | Self::RemoveCoordinator { .. }
            | Self::SkipEntry(_)
            | Self::SettleSkipped { .. } => 1,
            Self::ChangeAccounts(change) => change.level(),
            Self::Scale(ScalingChange::DeclareShards(_) | ScalingChange::AddShards(_)) => {
                ADDED_SHARDS_LEVEL
            }
            Self::Scale(_) => 2,
            Self::DropRuns { .. } => REPAIR_LEVEL,
            Self::ChangeRecords(changes) => {
                let levels = changes.iter().map(|change| change.level());
                levels.fold(RECORDS_LEVEL, u32::max)
            }
            Self::OpenOutcomesWriter => RECORDS_LEVEL,
            Self::ReplaceObjects(_) => PRIVACY_LEVEL,
            Self::SetTimezone { .. } => ANALYSIS_LEVEL,
            Self::FinishPurge { .. } => PRIVACY_LEVEL,
        }
    }
}

impl AccountChange {
    /// The feature level from which it may be proposed: older versions cannot decode newer fields,
    /// roles or permissions.
    pub fn level(&self) -> u32 {
        if matches!(self, Self::CreateUser { user, .. } if !user.wecom_user_id.is_empty())
            || matches!(self, Self::UpdateUser(update) if update.wecom_user_id.is_some())
        {
            return STAFF_LEVEL;
        }
        if matches!(self, Self::CreateToken { token, .. } if !token.ancestors.is_empty()) {
            return RECOVERY_LEVEL;
        }
        if matches!(self, Self::CreateToken { token, .. } if token.trusted) {
            return ROW_CHANGES_LEVEL;
        }
        let grant: Option<&Grant> = match self {
            Self::CreateUser { user, .. } => Some(&user.grant),
            Self::UpdateUser(update) => update.grant.as_ref().map(|change| &change.to),
            Self::CreateToken { token, .. } => match &token.kind {
                TokenKind::Standalone(grant) => Some(grant),
                TokenKind::Session(_) | TokenKind::Personal(_) => None,
            },
            Self::DeleteUser { .. } | Self::RevokeToken { .. } => None,
            Self::Oidc(_) => return GUARDS_LEVEL,
        };
        let of_role = match grant.map(|one| one.role) {
            Some(Role::Collector) => GOVERNANCE_LEVEL,
            Some(Role::Decider) => SLOTS_LEVEL,
            _ => 2,
        };
        let named = grant
            .into_iter()
            .flat_map(|one| one.permit.union(&one.deny));
        named.fold(of_role, |level, permission| level.max(permission.level()))
    }
}

impl ChangePeople {
    fn level(&self) -> u32 {
        match self.operation {
            Some(PeopleOperation::Unbind { .. }) => UNBIND_LEVEL,
            Some(PeopleOperation::Erase(_) | PeopleOperation::LiftSuppression) => PRIVACY_LEVEL,
            Some(PeopleOperation::TrashTable(_) | PeopleOperation::RestoreTable(_)) => {
                super::GRACE_PERIOD_LEVEL
            }
            Some(PeopleOperation::Replace(_)) => ROW_CHANGES_LEVEL,
            Some(PeopleOperation::Cover { .. }) => SAFE_DEFAULTS_LEVEL,
            Some(PeopleOperation::DeleteTable(ref one)) if !one.tags.is_empty() => ANALYSIS_LEVEL,
            Some(PeopleOperation::DeleteTable(_) | PeopleOperation::DropTable(_)) => 2,
            _ => 0,
        }
    }
}

impl ApplyDocuments {
    fn any_expression(&self, test: fn(&Expr) -> bool) -> bool {
        let conditions = self.tags.iter().flat_map(|tag| tag.conditions());
        let mut exprs = conditions
            .chain(self.segments.iter().map(|segment| &segment.expr))
            .chain(self.templates.iter().map(|template| &template.expr));
        let mut of_views = self.views.iter().flat_map(|view| view.expressions());
        exprs.any(test) || of_views.any(|(_, expr)| test(&expr))
    }

    fn needs_row_changes_level(&self) -> bool {
        self.tables.iter().any(|table| {
            table.key_scope.is_some() || table.decimal_mark.is_some() || table.date_order.is_some()
        }) || self.tags.iter().any(|tag| tag.needs_row_changes_level())
    }

    fn needs_analysis_level(&self) -> bool {
        self.views.iter().any(|view| view.needs_analysis_level())
            || self.tags.iter().any(|tag| tag.needs_analysis_level())
            || self.any_expression(Expr::has_funnel_across_tables)
    }

    /// The feature level from which these documents may be proposed.
    pub fn level(&self) -> u32 {
        let records = self.records.iter().map(|change| change.level());
        let identifiers = self.identifiers.iter().map(|declared| declared.level());
        let others = records.chain(identifiers);
        others.fold(self.definitions_level(), u32::max)
    }

    /// The feature level that everything but records and identifier types needs. Higher levels are
    /// tested first.
    fn definitions_level(&self) -> u32 {
        if self.tables.iter().any(|table| !table.required.is_empty()) {
            return SAFE_DEFAULTS_LEVEL;
        }
        if self.needs_related_tables_level() {
            return RELATED_TABLES_LEVEL;
        }
        let mut kinds = self.business_events.iter().map(|event| event.kind);
        if self.tags.iter().any(|tag| tag.concept.is_some())
            || !kinds.all(|kind| kind.is_known_at_level_7())
        {
            return CONCEPTS_LEVEL;
        }
        if self.tables.iter().any(|table| table.next_file.is_some()) {
            return NEXT_FILE_LEVEL;
        }
        if self.tables.iter().any(|table| !table.widen.is_empty()) {
            return BUSINESS_EVENTS_LEVEL;
        }
        let reads_events = self.tags.iter().any(|tag| tag.expanded_sql.is_some());
        if self.has_events_or_metrics() || reads_events || !self.rederived_tags.is_empty() {
            return BUSINESS_EVENTS_LEVEL;
        }
        if !self.cutoffs.is_empty() || self.tables.iter().any(|table| table.max_age.is_some()) {
            return PRIVACY_LEVEL;
        }
        if self.needs_row_changes_level() {
            return ROW_CHANGES_LEVEL;
        }
        if self.needs_analysis_level() {
            return ANALYSIS_LEVEL;
        }
        if self.tags.iter().any(|tag| tag.needs_live_tags_level()) {
            return LIVE_TAGS_LEVEL;
        }
        if self.creator.is_some() {
            return GUARDS_LEVEL;
        }
        if self.any_expression(Expr::uses_history) {
            return GOVERNANCE_LEVEL;
        }
        let mut forms = self.tags.iter().filter_map(|tag| tag.form.as_ref());
        if forms.any(|form| form.level() == GOVERNANCE_LEVEL) {
            return GOVERNANCE_LEVEL;
        }
        if self.rollback.is_some() || self.tags.iter().any(|tag| !tag.status.is_published()) {
            return GOVERNANCE_LEVEL;
        }
        if self.author.is_some() || !self.revisions.is_empty() {
            return AUTHORSHIP_LEVEL;
        }
        0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::{Expected, Expired, RecordAction, RecordChange};
    use crate::id::LogIndex;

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
    fn the_levels_of_releases_can_be_held_and_those_of_a_new_cluster_cannot() {
        assert_eq!([1, 5, 6, 7, 8].map(is_level_of_earlier_release), [true; 5]);
        assert_eq!(
            [0, 3, FEATURE_LEVEL].map(is_level_of_earlier_release),
            [false; 3]
        );
    }

    #[test]
    fn letters_expire_by_a_decision_only_where_all_follow_it() {
        let decided = Expired {
            through: LogIndex(5),
            stamp: 6,
        };
        for (expired, level) in [(None, 0), (Some(decided), 1)] {
            let expire = Command::ExpireLetters {
                kept_us: 9,
                expired,
            };
            assert_eq!(expire.level(), level);
        }
    }

    #[test]
    fn a_worker_that_tells_nothing_new_is_taken_at_every_level() {
        for (zone, capacity, level) in [("", 1, 0), ("a", 1, 1), ("", 2, 1)] {
            let register = Command::RegisterWorker {
                name: "w".to_owned(),
                address: "http://w".to_owned(),
                zone: zone.to_owned(),
                capacity,
            };
            assert_eq!(register.level(), level);
        }
    }
}
