//! `TableAt`: the rows of one table of one shard, and the index at which they are read.

use std::sync::Arc;

use arrow::array::{BooleanArray, RecordBatch};
use arrow::buffer::BooleanBuffer;
use arrow::compute::filter_record_batch;
use arrow::error::ArrowError;
use datafusion::logical_expr::Expr;
use tagma_core::id::{DETACHED, GUEST_SLOTS, Owners, RowSeq, WAITING};
use tagma_core::row_changes::{HiddenAt, HiddenRows};
use tagma_core::schema::{Derivation, TableKind, TableSchema};
use tagma_core::time::Zone;
use tagma_core::{LogIndex, OneId, ShardId};

use super::departed::Departed;
use super::erased::Erased;
use super::exposure::Exposure;
use super::predicate::column_ranges;
use super::retracted::Retracted;
use super::scan::StoredRows;
use crate::arrow_types::{ONEID, SEQ};
use crate::columns;
use crate::run::{Bounds, RunMeta, SectionMeta};

/// A table of a shard as of an index: what a worker hands over, immutable and cheap to clone.
///
/// Hot rows and runs may hold rows that are newer than the index; no row may be in two of them.
#[derive(Debug, Clone)]
pub struct TableAt {
    /// The table. It may have table-wide keys only if the catalog has the same ones at `index`.
    pub schema: Arc<TableSchema>,
    /// The zone in which a date of the time column becomes an instant.
    pub zone: Zone,
    /// Rows with a greater arrival, or visible from a greater index, do not exist.
    pub index: LogIndex,
    /// Rows in memory, in any order, with the columns of `stored_schema`.
    pub hot: Vec<RecordBatch>,
    /// Flushed runs.
    pub runs: Vec<Arc<RunMeta>>,
    /// Rows that are elsewhere from some index on.
    pub departed: Arc<Departed>,
    /// Rows that are nobody's from some index on.
    pub retracted: Arc<Retracted>,
    /// People and rows that exist at no index.
    pub erased: Arc<Erased>,
    /// Rows that are replaced or outranked, and deletion markers.
    pub hidden: HiddenRows,
    /// Whose rows are read. It does not depend on the schema, so a reader that does not know of
    /// guests and waiting rows never sees them.
    pub owners: Owners,
    /// For a derived table, the tables of [`TableSchema::stored_tables`], in that order. A derived
    /// table has no rows of its own.
    pub inputs: Vec<TableAt>,
    /// If set, a table with a rank column is read as it was before this value of that column, which
    /// is in microseconds or in days.
    pub before: Option<i64>,
    /// Set only if it has exactly the rows that its shard has. Its blocks may then be kept.
    pub history: Option<TableHistory>,
}

/// What relates the rows of a table at one index to those at another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TableHistory {
    /// The shard.
    pub shard: ShardId,
    /// The changes after this index are known.
    pub floor: LogIndex,
    /// The last deletion of a table with its name, or 0.
    pub deleted: LogIndex,
}

impl TableAt {
    /// A table without rows.
    pub fn new(schema: Arc<TableSchema>, zone: Zone, index: LogIndex) -> Self {
        Self {
            schema,
            zone,
            index,
            hot: Vec::new(),
            runs: Vec::new(),
            departed: Arc::default(),
            retracted: Arc::default(),
            erased: Arc::default(),
            hidden: HiddenRows::default(),
            owners: Owners::default(),
            inputs: Vec::new(),
            before: None,
            history: None,
        }
    }

    /// The rows that are hidden at the index. A table that is read as `events` has every version,
    /// except of regrouped guests, whose copies would count twice.
    pub(super) fn hidden_at(&self) -> HiddenAt {
        let has_copies = self.schema.has_regrouped_guests() && self.owners != Owners::People;
        match self.schema.kind {
            TableKind::Events if !has_copies => HiddenAt::default(),
            _ => self.hidden.at(self.index),
        }
    }

    /// Whether `_ids` decides which rows are in effect, because a deletion can name an account.
    pub fn needs_identifiers(&self) -> bool {
        self.schema.kind == TableKind::Attributes && !self.hidden.deletions().is_empty()
    }

    /// The schema by which all stored rows can be read: as wide as the widest run.
    pub(super) fn reading_schema(&self) -> TableSchema {
        let stored = self.runs.iter().flat_map(|run| &run.decimals);
        self.schema.widened_by(stored)
    }

    /// The same table and inputs with the rows of `owners`. Reference tables stay whole.
    #[must_use]
    pub fn with_owners(mut self, owners: Owners) -> Self {
        if self.schema.kind.is_of_people() {
            self.owners = owners;
        }
        let inputs = self.inputs.into_iter();
        self.inputs = inputs.map(|input| input.with_owners(owners)).collect();
        self
    }

    /// The table that a scan reads in the place of this one: a stored table, or one that the order
    /// scan computes. Rows are omitted from the inputs of that, and never from its result.
    pub(crate) fn resolved(mut self) -> Self {
        let Some(derivation) = self.schema.derivation.clone() else {
            return self;
        };
        if let Derivation::Unowned { table, owners } = derivation.as_ref() {
            let mut inputs = self.inputs.iter();
            // A session that only plans has no inputs.
            let at = match inputs.position(|input| input.schema.name == table.name) {
                Some(stored) => self.inputs.swap_remove(stored),
                None => Self {
                    schema: Arc::new(table.clone()),
                    ..self
                },
            };
            return at.with_owners(*owners).resolved();
        }
        if let Some(before) = self.before.take()
            && let Some(orders) = self.inputs.first().map(|first| first.schema.name.clone())
        {
            let inputs = self.inputs.iter_mut();
            for input in inputs.filter(|input| input.schema.name == orders) {
                input.before = Some(before);
            }
        }
        let owners = self.owners;
        Self {
            departed: Arc::default(),
            retracted: Arc::default(),
            erased: Arc::default(),
            hidden: HiddenRows::default(),
            ..self.with_owners(owners)
        }
    }

    /// The stored tables that it is or reads.
    pub(crate) fn stored_tables(&self) -> &[Self] {
        if self.schema.derivation.is_some() {
            return &self.inputs;
        }
        std::slice::from_ref(self)
    }

    /// The bounds of its owners' `oneid`s, if they exclude all people.
    pub(super) fn owner_bounds(&self) -> Option<Bounds> {
        match self.owners {
            Owners::Guests => Some(Bounds {
                min: GUEST_SLOTS.start,
                max: GUEST_SLOTS.end - 1,
            }),
            Owners::Waiting => Some(Bounds {
                min: WAITING,
                max: DETACHED,
            }),
            Owners::People | Owners::All => None,
        }
    }

    /// The same table with those hot rows alone that are a person's: sorting them is what a
    /// question about one person would cost.
    ///
    /// # Errors
    /// `SchemaError` where hot rows have no OneIDs.
    pub(crate) fn of_person(&self, person: OneId) -> Result<Self, ArrowError> {
        let mut inputs = Vec::with_capacity(self.inputs.len());
        for input in &self.inputs {
            inputs.push(if input.schema.kind.is_of_people() {
                input.of_person(person)?
            } else {
                input.clone()
            });
        }
        let mut hot = Vec::new();
        for batch in &self.hot {
            let oneids = columns::numbers(batch, ONEID)?;
            let own = BooleanArray::from_unary(oneids, |oneid| oneid == person.get());
            if own.true_count() > 0 {
                hot.push(filter_record_batch(batch, &own)?);
            }
        }
        Ok(Self {
            hot,
            inputs,
            history: None,
            ..self.clone()
        })
    }

    /// Which of `oneids`, which are all within `bounds`, belong to its owners; `None`: all.
    pub(super) fn owned(&self, oneids: &[i64], bounds: Bounds) -> Option<BooleanBuffer> {
        let is_owned = |row: usize| self.owners.includes(oneids[row]);
        let is_mixed = !self.owners.includes_all(bounds.min, bounds.max);
        is_mixed.then(|| BooleanBuffer::collect_bool(oneids.len(), is_owned))
    }

    /// The first `_seq` that is not visible.
    pub(super) fn end(&self) -> RowSeq {
        RowSeq::end_of(self.index)
    }

    /// The greatest `_from` that is visible.
    pub(super) fn last_from(&self) -> i64 {
        self.index.0.cast_signed()
    }

    /// Whether there may be a row to read.
    pub fn may_have_rows(&self) -> bool {
        let sections = self.runs.iter().flat_map(|run| &run.sections);
        !self.hot.is_empty()
            || sections.into_iter().any(|section| self.may_show(section))
            || self.inputs.iter().any(Self::has_stored_rows)
    }

    /// Whether there are rows of any owner, in effect or not.
    fn has_stored_rows(&self) -> bool {
        !self.hot.is_empty() || !self.runs.is_empty()
    }

    /// The number of stored rows that a scan may have to read.
    pub(crate) fn row_count(&self) -> u64 {
        let hot: usize = self.hot.iter().map(RecordBatch::num_rows).sum();
        let runs: u64 = self.runs_to_read().map(|run| run.rows).sum();
        let inputs: u64 = self.inputs.iter().map(Self::row_count).sum();
        hot as u64 + runs + inputs
    }

    /// The same for a scan that may skip the rows for which one of `filters` is not true.
    pub(crate) fn rows_passing(&self, filters: &[Expr]) -> u64 {
        let exposure = Exposure::new(&self.schema, self.zone, self.zone);
        StoredRows::new(self, &exposure, filters).row_count()
    }

    /// Bounds of the declared time of the rows for which all `filters` are true.
    pub(crate) fn times_passing(&self, filters: &[Expr]) -> Option<Bounds> {
        let exposure = Exposure::new(&self.schema, self.zone, self.zone);
        column_ranges(filters, &exposure).remove(self.schema.time.as_ref()?.as_str())
    }

    /// Whether `filters` are true only for rows from some `_seq` on.
    pub(crate) fn skips_earlier_arrivals(&self, filters: &[Expr]) -> bool {
        self.schema.column(SEQ).is_some() && {
            let exposure = Exposure::new(&self.schema, self.zone, self.zone);
            let ranges = column_ranges(filters, &exposure);
            ranges.get(SEQ).is_some_and(|arrivals| arrivals.min > 0)
        }
    }

    /// Whether a section may hold a visible row.
    pub(super) fn may_show(&self, section: &SectionMeta) -> bool {
        let is_replaced = self.schema.kind != TableKind::Events
            && section.seq.max < self.hidden.replaced_before(self.index);
        let has_owner = match self.owner_bounds() {
            Some(owners) => owners.overlaps(section.oneid),
            None => section.oneid.min == 0 || self.owners.includes(section.oneid.max),
        };
        section.seq.min < self.end().0 && !is_replaced && has_owner
    }

    /// Whether every row of a section is visible.
    pub(crate) fn shows_all(&self, section: &SectionMeta) -> bool {
        let Bounds { min, max } = section.oneid;
        self.is_all_present(section) && self.owners.includes_all(min, max)
    }

    /// Whether every row of a section has arrived and has not expired, whoever owns it.
    pub(super) fn is_all_present(&self, section: &SectionMeta) -> bool {
        section.seq.max < self.end().0
            && !self.omits_expired(section)
            && section.from.is_none_or(|from| from.max <= self.last_from())
    }
}
