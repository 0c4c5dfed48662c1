//! Replaces a table's contents by a dump (loads with a complete export of the table), unless that
//! would delete too much.

use std::{collections::BTreeMap, sync::Arc};

use futures::{
    FutureExt,
    future::{BoxFuture, Shared},
};
use parking_lot::Mutex;
use tagma_core::{
    AsOf, ErrorKind, LogIndex, RowSeq,
    catalog::{Catalog, ProducerId, Replacement, RequestId},
    schema::{Name, TableKind, TableSchema},
    time::MICROS_PER_DAY,
};
use tagma_journal::{DumpComparison, ReplacedKeys};
use tagma_load::{USUAL_DELETION_PERCENT, holds_replacement};

use super::{load_notes::LoadNote, loads::IngestService};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    sequencer::PeopleChange,
    service::read::child_placement::{children_placed, is_related},
};

/// For this long after its arrival, a changed row is kept in place of an older dump's row. After
/// that, a dump can correct a row whose version was wrong.
const NEWER_KEPT_MICROS: i64 = 7 * MICROS_PER_DAY;

/// The outcome of a request to replace a table.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ReplaceOutcome {
    /// The number of keys or people that the loads lack.
    pub(crate) deleted: u64,
    /// The number that the table had. It is 0 for a partial replacement.
    pub(crate) total: u64,
    /// The index from which the replaced rows are gone; zero if the replacement is held back.
    pub(crate) index: LogIndex,
    /// Why the replacement is held back, if it is.
    pub(crate) held: Option<String>,
    /// The number of the loads' dead letters.
    pub(crate) rejected: u64,
    /// Whether an earlier request had already made this replacement.
    pub(crate) was_replaced: bool,
    /// The number of keys that stay unchanged because the dump is older than their rows.
    pub(crate) kept: u64,
    /// The arrival time of the last row that was written since the previous dump, and that no
    /// version protects from being replaced.
    pub(crate) last_change: Option<AsOf>,
}

/// A request to replace the rows of a table.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ReplaceRequest {
    pub(crate) table: Name,
    pub(crate) loads: Vec<ProducerId>,
    pub(crate) allow_deletions: bool,
    /// Whether changes that are newer than the dump stay.
    pub(crate) keep_newer: bool,
    /// Set if the loads replace only what they cover.
    pub(crate) partial: Option<PartialReplacement>,
}

/// The settings of a replacement of some dates, or of the lines of some orders.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PartialReplacement {
    /// The earlier loads whose rows stay.
    pub(crate) kept: Vec<ProducerId>,
    /// The number of stored rows that the files lack, if none of their rows is rejected.
    pub(crate) expected_deletions: u64,
    /// Whether it is held if it would delete any row.
    pub(crate) only_adds: bool,
}

type SharedOutcome = Shared<BoxFuture<'static, Result<ReplaceOutcome>>>;

/// The replacements that are running on this coordinator.
#[derive(Default)]
struct RunningReplacements(Mutex<BTreeMap<ReplaceRequest, SharedOutcome>>);

impl IngestService {
    /// Makes some loads the contents of their table, or of a part of it. Reading a large table can
    /// outlast a call, so the work continues without its caller, and a retry waits for the same
    /// outcome.
    ///
    /// # Errors
    /// PermissionDenied; those of [`Catalog::plan_replacement`], of reading the keys, and of the
    /// sequencer.
    pub(crate) async fn replace_table(
        &self,
        mut request: ReplaceRequest,
    ) -> Result<ReplaceOutcome> {
        let table = request.table.clone();
        self.context().authorize_row_removal(&table)?;
        request.loads.sort_unstable();
        request.loads.dedup();
        let running: Arc<RunningReplacements> = self.context().state();
        let start = |request: &ReplaceRequest| {
            let (service, running, request) = (self.clone(), running.clone(), request.clone());
            let work = async move {
                let outcome = service.replace(request.clone()).await;
                running.0.lock().remove(&request);
                outcome
            };
            let failed =
                |error: tokio::task::JoinError| Err(Error::wrap(ErrorKind::Internal, &error));
            let task = tokio::spawn(work.boxed());
            task.map(move |joined| joined.unwrap_or_else(failed))
                .boxed()
                .shared()
        };
        let outcome = {
            let mut all = running.0.lock();
            let entry = all.entry(request);
            entry.or_insert_with_key(start).clone()
        };
        let outcome = outcome.await?;
        if is_related(self.context(), table.as_str()) {
            children_placed(self.context(), outcome.index).await?;
        }
        Ok(outcome)
    }

    async fn replace(&self, request: ReplaceRequest) -> Result<ReplaceOutcome> {
        let ReplaceRequest {
            table,
            loads,
            allow_deletions,
            keep_newer,
            partial,
        } = request;
        let table = &table;
        if let Some(mut partial) = partial {
            if allow_deletions {
                partial.expected_deletions = u64::MAX;
            }
            return self.cover(table, &loads, &partial).await;
        }
        let context = self.context();
        context.leads().await;
        if let Some(done) = carried_out(&context.catalog(), table, &loads) {
            return Ok(done);
        }
        context.catalog().plan_replacement(table, &loads)?;
        // A person whose rows are still moving would count as missing.
        self.merges_applied(context.catalog().applied).await?;
        let catalog = context.catalog();
        let mut replacement = catalog.plan_replacement(table, &loads)?;
        let schema = catalog.table_at(table.as_str(), catalog.applied);
        let schema = schema.expect("the plan has found the table");
        let changed_from = if keep_newer {
            catalog.arrived_before(now_micros() - NEWER_KEPT_MICROS)
        } else {
            replacement.before
        };
        // A newer key that the dump lacks may have been deleted at the source, so keep it only if
        // it arrived after the previous dump.
        let last_dump = catalog
            .last_replacement(table)
            .map_or(0, |last| RowSeq::end_of(last.0).0);
        let added_from = changed_from.max(last_dump);
        let comparison = self
            .compare_dump(&catalog, schema, &replacement, changed_from, added_from)
            .await?;
        let last_change = comparison.last_change.filter(|seq| *seq >= last_dump);
        let effect = comparison.effect(replacement.before);
        replacement.before = effect.before;
        replacement.total = effect.total;
        replacement.deleted = effect.deleted;
        let rejected = rejected_rows(&catalog, &loads);
        let held = reason_to_hold(&replacement, schema.kind, rejected);
        let note = LoadNote {
            confirms_deletions: allow_deletions && held.is_some(),
            ..LoadNote::default()
        };
        self.note_loads(table, &loads, note).await?;
        let mut outcome = ReplaceOutcome {
            deleted: replacement.deleted,
            total: replacement.total,
            index: LogIndex::ZERO,
            held: held.filter(|_| !allow_deletions),
            rejected,
            was_replaced: false,
            kept: effect.kept,
            last_change: last_change.and_then(|seq| catalog.arrival_time(RowSeq(seq).index())),
        };
        if outcome.held.is_some() {
            return Ok(outcome);
        }
        let request = RequestId(format!("replace-{}", tagma_store::Nonce::random()));
        let change = PeopleChange::Replace(replacement);
        outcome.index = match context.sequencer.change(change, request).await {
            Ok(changed) => changed.index,
            // A concurrent request may have been first.
            Err(error) => return carried_out(&context.catalog(), table, &loads).ok_or(error),
        };
        Ok(outcome)
    }

    /// Compares the keys of the dump's rows with those of the rows that it would replace.
    async fn compare_dump(
        &self,
        catalog: &Catalog,
        table: &TableSchema,
        dump: &Replacement,
        changed_from: i64,
        added_from: i64,
    ) -> Result<DumpComparison> {
        let context = self.context();
        let mut shards = Vec::from_iter(catalog.shards.keys().copied());
        if table.kind == TableKind::Reference {
            shards.truncate(1);
        }
        // Only table-wide keys span shards. Otherwise, read one shard at a time to save memory.
        let together = if table.has_table_keys() {
            shards.len()
        } else {
            1
        };
        let from = catalog.replaced_before(&table.name, None);
        let loads = dump
            .loads
            .iter()
            .filter_map(|id| catalog.producers.get(id)?.load.as_ref());
        let mut dump_rows = Vec::new();
        for load in loads {
            dump_rows.extend(load.rows_at.iter().flatten().copied());
        }
        let mut comparison = DumpComparison::new(dump_rows, changed_from, added_from);
        for shards in shards.chunks(together.max(1)) {
            let reader = ReplacedKeys::new(table, from, dump.before, &context.sequencer.keys.space);
            let reader = context.router.read_keys(catalog, shards, reader).await?;
            let added = tokio::task::spawn_blocking(move || {
                reader.add_to(&mut comparison);
                comparison
            });
            comparison = added
                .await
                .map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
        }
        Ok(comparison)
    }
}

/// The outcome of the table's last replacement, if exactly these loads made it.
fn carried_out(catalog: &Catalog, table: &Name, loads: &[ProducerId]) -> Option<ReplaceOutcome> {
    let (index, last) = catalog.last_replacement(table)?;
    (last.loads == loads).then(|| ReplaceOutcome {
        deleted: last.deleted,
        total: last.total,
        index: *index,
        held: None,
        rejected: rejected_rows(catalog, loads),
        was_replaced: true,
        kept: 0,
        last_change: None,
    })
}

fn rejected_rows(catalog: &Catalog, loads: &[ProducerId]) -> u64 {
    let producers = loads.iter().filter_map(|id| catalog.producers.get(id));
    producers.map(|producer| producer.rejected).sum()
}

fn reason_to_hold(replacement: &Replacement, kind: TableKind, rejected: u64) -> Option<String> {
    let Replacement { deleted, total, .. } = *replacement;
    let unit = match kind {
        TableKind::Attributes => "people",
        _ => "keys",
    };
    let why = if !holds_replacement(deleted, total, rejected) {
        return None;
    } else if rejected > 0 {
        format!(
            "and some of them may be missing only because the dump has {rejected} rejected rows"
        )
    } else {
        format!("which is more than {USUAL_DELETION_PERCENT} %")
    };
    Some(format!(
        "it would delete {deleted} of {total} {unit}, {why}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_share_everything_and_rejected_rows_hold_a_replacement() {
        let held = |deleted, total, rejected| {
            let replacement = Replacement {
                table: Name::new("t").expect("a name"),
                loads: Vec::new(),
                before: 1,
                deleted,
                total,
            };
            reason_to_hold(&replacement, TableKind::Keyed, rejected)
        };
        for (deleted, total, rejected) in [(0, 0, 0), (0, 9, 3), (10, 100, 0), (5, 6, 0)] {
            assert_eq!(held(deleted, total, rejected), None);
        }
        let expected = "it would delete 11 of 100 keys, which is more than 10 %";
        assert_eq!(held(11, 100, 0).as_deref(), Some(expected));
        assert!(held(2, 2, 0).is_some());
        assert!(held(1, 100, 1).is_some_and(|why| why.contains("1 rejected rows")));
    }
}
