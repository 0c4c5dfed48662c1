//! Records what the finished loads of one export cover, which hides the rows that they lack.

use std::sync::Arc;

use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{ProducerId, RequestId, SAFE_DEFAULTS_LEVEL},
    schema::Name,
};
use tagma_journal::{Hold, NewCoverage};

use super::{
    super::{
        loads::IngestService,
        replace::{PartialReplacement, ReplaceOutcome},
    },
    level_8_deletions::write_deletions,
    rule::{authorize_covering, cover_rule},
};
use crate::{
    error::{Error, Result},
    sequencer::PeopleChange,
};

/// How often the rows are read, while an undo or a move of child rows outdates the result.
const ATTEMPTS: usize = 5;

impl IngestService {
    /// Makes `loads`, which must ascend, replace the part of `table` that they cover. It is held
    /// if rejected rows would lose their stored versions.
    ///
    /// # Errors
    /// PermissionDenied; Invalid if the table's files replace no part of it; those of
    /// [`NewCoverage::new`], of reading the keys, and of the sequencer.
    pub(in super::super) async fn cover(
        &self,
        table: &Name,
        loads: &[ProducerId],
        partial: &PartialReplacement,
    ) -> Result<ReplaceOutcome> {
        let context = self.context();
        authorize_covering(context, table)?;
        context.leads().await;
        context.reaches(SAFE_DEFAULTS_LEVEL).await;
        let mut attempt = 1;
        let outcome = loop {
            match self.cover_once(table, loads, partial).await {
                Err(error) if error.kind() == ErrorKind::Unavailable && attempt < ATTEMPTS => {
                    attempt += 1
                }
                outcome => break outcome?,
            }
        };
        if outcome.held.is_none() {
            self.change_notes(table, loads, &|note| note.awaits_cover = false)
                .await?;
        }
        Ok(outcome)
    }

    async fn cover_once(
        &self,
        name: &Name,
        loads: &[ProducerId],
        partial: &PartialReplacement,
    ) -> Result<ReplaceOutcome> {
        let context = self.context();
        let catalog = context.catalog();
        let outcome = |index: LogIndex, deleted: u64, was_replaced: bool| ReplaceOutcome {
            index,
            deleted,
            was_replaced,
            ..ReplaceOutcome::default()
        };
        if let Some((index, done)) = loads
            .last()
            .and_then(|load| catalog.coverage_with(name, *load))
        {
            return Ok(outcome(*index, done.deleted, true));
        }
        let table = catalog.table_at(name.as_str(), catalog.applied);
        let table = table.ok_or_else(|| Error::unknown("table", name.as_str(), None))?;
        let Some(rule) = cover_rule(&catalog, table) else {
            let message = format!(
                "`CoverLoads` requires a table whose files replace dates or the lines of \
                 orders: check the `next_file` of `{name}`"
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        };
        let space = &context.sequencer.keys.space;
        let reader = NewCoverage::new(&catalog, table, rule, loads, &partial.kept, space)?;
        let shards = Vec::from_iter(catalog.shards.keys().copied());
        let covered = context
            .router
            .read_keys(&catalog, &shards, reader)
            .await?
            .finish();
        let deleted = covered.coverage.deleted;
        let states = loads.iter().filter_map(|load| catalog.producers.get(load));
        let rejected = states.map(|state| state.rejected).sum();
        let denied = (partial.only_adds && deleted > 0).then_some(Hold::DeletionsDenied);
        let is_unexpected = rejected > 0 && deleted > partial.expected_deletions;
        if let Some(hold) = denied.or(is_unexpected.then_some(Hold::RejectedRows)) {
            return Ok(ReplaceOutcome {
                held: Some(hold.name().to_owned()),
                rejected,
                ..outcome(LogIndex::ZERO, deleted, false)
            });
        }
        let index = if catalog.level < SAFE_DEFAULTS_LEVEL {
            write_deletions(self, covered).await?
        } else {
            let request = RequestId(format!("cover-{}", tagma_store::Nonce::random()));
            let change = PeopleChange::Cover(Arc::new(covered));
            context.sequencer.change(change, request).await?.index
        };
        Ok(outcome(index, deleted, false))
    }
}
