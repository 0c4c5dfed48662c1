//! Child tables, guests and derived tables in the catalog (ADR 135).

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{
    SAFE_DEFAULTS_LEVEL,
    command::ApplyDocuments,
    history::History,
    level::RELATED_TABLES_LEVEL,
    state::{Catalog, ProducerId},
};
use crate::{
    business_event::{BusinessEvent, EventKind},
    id::{LogIndex, Owners},
    schema::{ARRIVAL, Derivation, Guests, Name, TableSchema},
};

/// A request whose rows are copies: of child rows whose parent has moved, or of regrouped guests'
/// rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowCopies {
    /// The position of the request in the batch.
    pub request: u32,
    /// The load of the original rows, whose undo also removes the copies; `None` if there is none.
    pub of: Option<ProducerId>,
}

/// The rows of one request of a batch that were stored as guests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestGuests {
    /// The position of the request in the batch.
    pub request: u32,
    /// The number of those rows.
    pub rows: u64,
}

pub(super) fn is_before_log(index: &LogIndex) -> bool {
    *index == LogIndex::ZERO
}

/// The business event's name in a derived table's name, `_orderN_EVENT` or `_refundN_EVENT`.
pub(super) fn event_of_derived(name: &str) -> Option<&str> {
    let rest = name
        .strip_prefix("_order")
        .or(name.strip_prefix("_refund"))?;
    let (number, event) = rest.split_once('_')?;
    number.parse::<usize>().is_ok().then_some(event)
}

fn is_child_of(table: &TableSchema, parent: &Name) -> bool {
    table
        .parent
        .as_ref()
        .is_some_and(|own| own.table == *parent)
}

impl Catalog {
    /// The child tables of `table` at `index` that store their own rows, sorted by name.
    pub fn children_of(&self, table: &Name, index: LogIndex) -> Vec<&TableSchema> {
        let mut children = self.all_children_of(table, index);
        children.retain(|child| child.parent_key().is_some());
        children
    }

    /// All child tables of `table` at `index`, sorted by name. This includes array tables, whose
    /// rows are the elements of a JSON array in the parent.
    pub fn all_children_of(&self, table: &Name, index: LogIndex) -> Vec<&TableSchema> {
        let tables = self.tables.values().filter_map(|history| history.at(index));
        tables.filter(|child| is_child_of(child, table)).collect()
    }

    /// How a table keeps guests at `index`, by its own document or its parent's.
    pub fn guests_of(&self, table: &Name, index: LogIndex) -> Option<&Guests> {
        let table = self.table_at(table.as_str(), index)?;
        match &table.parent {
            Some(parent) => self.table_at(parent.table.as_str(), index)?.guests.as_ref(),
            None => table.guests.as_ref(),
        }
    }

    /// Completes documents before they are validated and proposed: child tables get what they
    /// inherit, and `guests` gets its number of shards. A changed parent's other children are
    /// updated when the entry is applied.
    pub fn inherit(&self, documents: &mut ApplyDocuments) {
        let mut tables = self.with_inheritance(&documents.tables);
        tables.truncate(documents.tables.len());
        documents.tables = tables;
    }

    /// The tables `defined`, in order, followed by their children that `defined` omits. Each has
    /// what it inherits from its parent.
    pub(super) fn with_inheritance(&self, defined: &[TableSchema]) -> Vec<TableSchema> {
        let is_defined = |name: &Name| defined.iter().any(|table| table.name == *name);
        let others = self.current_tables().filter(|table| {
            let parent = table.parent.as_ref();
            parent.is_some_and(|parent| is_defined(&parent.table)) && !is_defined(&table.name)
        });
        let mut tables = Vec::from_iter(defined.iter().chain(others).cloned());
        for table in &mut tables {
            self.complete_guests(table);
            self.complete_row_key(table);
        }
        for position in 0..tables.len() {
            let parent = tables[position].parent.as_ref();
            if let Some(parent) = parent.and_then(|one| self.next_schema(&one.table, &tables)) {
                tables[position].inherit_from(&parent);
            }
        }
        tables
    }

    /// Keeps new columns out of a computed key, so that a row which is exported again with them has
    /// the key of its stored version. Equal lines of two stores must keep different keys.
    fn complete_row_key(&self, table: &mut TableSchema) {
        let current = self.tables.get(&table.name).and_then(History::current);
        let Some(current) = current.filter(|current| current.has_computed_key()) else {
            return;
        };
        let omits_new = self.level >= SAFE_DEFAULTS_LEVEL && self.rows_of(&table.name).rows > 0;
        let is_omitted = |name: &&Name| {
            (current.row_key_omits.contains(name) || (omits_new && !current.accepts(name)))
                && !table.range_scope().contains(name)
        };
        let names = table.source_columns().map(|column| &column.name);
        table.row_key_omits = names.filter(is_omitted).cloned().collect();
    }

    /// Gives a table with guests what its document cannot state.
    fn complete_guests(&self, table: &mut TableSchema) {
        let Some(guests) = &mut table.guests else {
            return;
        };
        guests.shards = self.guest_shards();
        let current = self.tables.get(&table.name).and_then(History::current);
        if let Some(known) = current.and_then(|current| current.guests.as_ref())
            && guests.regrouped_by.is_empty()
        {
            guests.regrouped_by.clone_from(&known.regrouped_by);
        }
        if table.has_regrouped_guests() {
            table.add_arrival_column();
        }
    }

    /// The first table for which [`Self::regrouped`] has a new definition, and that definition.
    pub fn table_to_regroup(&self) -> Option<TableSchema> {
        self.current_tables()
            .find_map(|table| self.regrouped(table))
    }

    /// If the `guests.by` of `table` splits the orders of a purchase across slots, the table with
    /// `regrouped_by` set to the key of those orders.
    pub fn regrouped(&self, table: &TableSchema) -> Option<TableSchema> {
        // In a table that has lost its keys, an undo would bring back the copied rows.
        let can_move = self.level >= SAFE_DEFAULTS_LEVEL
            && table.time.is_some()
            && (table.has_table_keys() || self.table_keys_end(&table.name).is_none());
        let guests = table.guests.as_ref().filter(|_| can_move)?;
        let key = self.order_key(table)?;
        let is_divided = guests.columns().iter().any(|name| !key.contains(name));
        let has_name_clash = table
            .source_columns()
            .any(|one| one.name.as_str() == ARRIVAL);
        (is_divided && !has_name_clash).then(|| TableSchema {
            guests: Some(Guests {
                regrouped_by: key,
                ..guests.clone()
            }),
            ..table.clone()
        })
    }

    /// The columns that identify an order wherever a purchase reads `table`, as its orders or as
    /// their refunds. `None` if there are none, or if each row is an order.
    fn order_key(&self, table: &TableSchema) -> Option<Vec<Name>> {
        let events = self.business_events.values().filter_map(History::current);
        let purchases = events.filter(|event| event.kind == EventKind::Purchase);
        let own = purchases
            .flat_map(|event| &event.sources)
            .filter_map(|source| {
                let mut parts = [Some(source), source.refund_table()].into_iter().flatten();
                parts.find(|part| part.table == table.name)
            });
        let mut keys = own
            .map(|part| &part.occurrence)
            .filter(|key| !key.is_empty());
        let mut shared = keys.next()?.clone();
        keys.for_each(|key| shared.retain(|name| key.contains(name)));
        shared.retain(|name| {
            table
                .column(name.as_str())
                .is_some_and(|one| one.column_type.fits_key())
        });
        let has_lines = table.key.is_empty() || table.key.iter().any(|name| !shared.contains(name));
        (has_lines && !shared.is_empty()).then_some(shared)
    }

    /// A table as it will be once `defined` are applied.
    fn next_schema(&self, name: &Name, defined: &[TableSchema]) -> Option<TableSchema> {
        let current = self.tables.get(name).and_then(History::current);
        let Some(mut table) = defined.iter().find(|table| table.name == *name).cloned() else {
            return current.cloned();
        };
        if let Some(current) = current {
            table.keep_columns_of(current);
        }
        Some(table)
    }

    fn current_tables(&self) -> impl Iterator<Item = &TableSchema> {
        self.tables.values().filter_map(History::current)
    }

    /// The number of shards that store guests. All tables share it, so one order's rows are
    /// together.
    fn guest_shards(&self) -> u16 {
        let existing = self.current_tables().find_map(|one| one.guests.as_ref());
        let count = self.cluster.as_ref().map_or(1, |one| one.shard_count);
        existing.map_or(count, |guests| guests.shards)
    }

    /// The derived table of that name at `index`. Array tables are excluded: they are in `tables`.
    pub fn derived_table_at(&self, name: &str, index: LogIndex) -> Option<TableSchema> {
        if self.table_at(name, index).is_some() {
            return None;
        }
        let guests = name.strip_prefix(Derivation::GUESTS_PREFIX);
        let base = guests.or(name.strip_prefix(Derivation::WAITING_PREFIX));
        let candidates = match base.and_then(|base| self.table_at(base, index)) {
            Some(table) => self.unowned_tables(table, index),
            None => {
                let event = event_of_derived(guests.unwrap_or(name))?;
                self.event_tables(self.business_event_at(event, index)?, index)
            }
        };
        let mut candidates = candidates.into_iter();
        candidates.find(|table| table.name.as_str() == name)
    }

    /// All tables that [`Self::derived_table_at`] finds, sorted by name.
    pub fn derived_tables_at(&self, index: LogIndex) -> Vec<TableSchema> {
        let mut derived = Vec::new();
        for table in self.tables.values().filter_map(|history| history.at(index)) {
            derived.extend(self.unowned_tables(table, index));
        }
        for event in self.business_events_at(index) {
            derived.extend(self.event_tables(event, index));
        }
        derived.retain(|table| self.table_at(table.name.as_str(), index).is_none());
        derived.sort_by(|one, other| one.name.cmp(&other.name));
        derived.dedup_by(|one, other| one.name == other.name);
        derived
    }

    /// The stored tables that a query of the table `name` reads at `index`. For an unknown table,
    /// the result is `name` itself.
    pub fn stored_table_names(&self, name: &Name, index: LogIndex) -> BTreeSet<Name> {
        let derived = self.derived_table_at(name.as_str(), index);
        let Some(table) = derived.as_ref().or(self.table_at(name.as_str(), index)) else {
            return BTreeSet::from([name.clone()]);
        };
        let stored = table.stored_tables().into_iter();
        stored.map(|table| table.name.clone()).collect()
    }

    /// The derived tables that hold a table's guest rows, and its rows that wait for a parent.
    fn unowned_tables(&self, table: &TableSchema, index: LogIndex) -> Vec<TableSchema> {
        let stored = table.stored_tables();
        let guests = (stored.first()).and_then(|first| self.guests_of(&first.name, index));
        let guests = guests.and_then(|_| table.unowned(Owners::Guests));
        let waiting = (table.parent_key()).and_then(|_| table.unowned(Owners::Waiting));
        guests.into_iter().chain(waiting).collect()
    }

    fn event_tables(&self, event: &BusinessEvent, index: LogIndex) -> Vec<TableSchema> {
        let scope = self.event_scope(index);
        let mut tables = event.derived_tables(&scope).unwrap_or_default();
        let orders = (tables.iter()).filter(|one| event_of_derived(one.name.as_str()).is_some());
        let guests = Vec::from_iter(orders.flat_map(|table| self.unowned_tables(table, index)));
        tables.extend(guests);
        tables
    }

    /// The tables that SQL with these words reads through derived tables and array tables. Unlike
    /// [`Self::stored_table_names`], it only compares words, so every release has the same result.
    pub(super) fn tables_behind(&self, words: &BTreeSet<&str>) -> BTreeSet<&Name> {
        let mut tables = BTreeSet::new();
        if self.level < RELATED_TABLES_LEVEL {
            return tables;
        }
        let events = words.iter().filter_map(|word| event_of_derived(word));
        for event in events.filter_map(|name| self.business_events.get(name)?.current()) {
            tables.extend(event.tables());
        }
        for table in self.current_tables().filter(|t| t.parent_array().is_some()) {
            if words.contains(table.name.as_str()) || tables.contains(&table.name) {
                tables.insert(&table.name);
                tables.extend(table.parent.as_ref().map(|parent| &parent.table));
            }
        }
        tables
    }
}
