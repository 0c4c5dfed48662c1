//! A business event as filters and expressions over its stored or derived tables.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    branch_builder::BranchBuilder,
    columns,
    definition::BusinessEvent,
    derived_tables::{DEFAULT_ZONE, EventPart},
    expression::fixed_name,
    typed_source::unknown_column,
    view::{TypedEvent, fixed_column},
};
use crate::{
    schema::{Column, ColumnType, Name, TableSchema},
    segment::{BindError, Join, Rows, Scalar, Scope},
};

/// Which lines of a business event are read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lines {
    /// The counted lines, without refund lines.
    Counted,
    /// The counted lines and the refund lines: the rows of the event's view.
    WithRefunds,
    /// Also the lines that their status, a missing time or their order excludes.
    All,
}

/// What the rows of an expansion must stand for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Grain {
    /// Each row is a line.
    Lines,
    /// A row can stand for all lines of an order. The reader uses rows only for existence, for
    /// occurrences and for plain sums of amounts, and no condition tests a line's amount.
    Orders,
}

/// What a query needs of a business event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EventRead {
    /// Columns of the view.
    pub columns: BTreeSet<Name>,
    /// Which lines are read.
    pub lines: Lines,
    /// Whether the query needs each line as a row.
    pub grain: Grain,
}

impl EventRead {
    /// A read of these columns, with [`Grain::Lines`].
    ///
    /// # Panics
    /// If one of them is not a valid name.
    pub fn new(columns: &[&str], lines: Lines) -> Self {
        let columns = columns.iter().map(|name| fixed_name(name)).collect();
        Self {
            columns,
            lines,
            grain: Grain::Lines,
        }
    }
}

/// A business event as a union of reads of tables.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Expansion {
    /// The columns that are read, in the view's order and with its types.
    pub columns: Vec<Column>,
    /// One branch per source, followed by another if that source's refund lines are read.
    pub branches: Vec<Branch>,
}

/// The lines of a business event that come from one table. In its expressions, the columns of
/// lookups are qualified, and no others.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Branch {
    /// The name of the source, also for its refund table.
    pub source: Name,
    /// The position of that source in the event.
    pub source_number: usize,
    /// Whether all of its lines are refund lines. Otherwise none is.
    pub is_refund: bool,
    /// Whether its stored table, or that table's parent, keeps guests.
    pub has_guests: bool,
    /// Whether an occurrence of its source can have several lines.
    pub has_several_lines: bool,
    /// The table and the condition that selects the lines.
    pub rows: Rows,
    /// The left joins that the filter and the columns need.
    pub lookups: Vec<Join>,
    /// The stored date or timestamp column.
    pub time: Name,
    /// Whether `time` is a date, and `table` has the query's zone in place of its own.
    pub has_local_dates: bool,
    /// The stored columns of the occurrence's key.
    pub occurrence: Vec<Name>,
    /// The value of each column that is read, not yet converted to the view's type. `occurrence`
    /// is absent if its key must be converted to text.
    pub columns: BTreeMap<Name, Scalar>,
    /// The schema of the table that is read. It can be a derived table that the [`Scope`] lacks.
    pub table: TableSchema,
    /// The schemas of `lookups`, in the same order.
    pub references: Vec<TableSchema>,
}

impl Branch {
    /// Rewrites an expression over the view's columns, which must have been read, for this branch.
    pub fn substitute(&self, value: &Scalar) -> Scalar {
        value.map_columns(&|read| match self.columns.get(&read.name) {
            Some(value) => value.clone(),
            None => Scalar::Column(read.clone()),
        })
    }
}

/// Expands an event into the branches, lookups and columns that `read` needs.
///
/// # Errors
/// [`BindError::UnknownColumn`], or [`BindError::Definition`] if the event does not fit its tables.
pub fn expand(
    event: &BusinessEvent,
    scope: &dyn Scope,
    read: &EventRead,
) -> Result<Expansion, BindError> {
    expand_in_zone(event, scope, read, DEFAULT_ZONE, scope.query_zone())
}

/// As [`expand`], for a query in `query_zone`. The inputs of derived tables get `zone` if they have
/// none.
pub(crate) fn expand_in_zone(
    event: &BusinessEvent,
    scope: &dyn Scope,
    read: &EventRead,
    zone: &str,
    query_zone: Option<&str>,
) -> Result<Expansion, BindError> {
    let typed = TypedEvent::new(event, scope).map_err(|error| error.in_event(&event.name))?;
    let mut columns = typed.columns(event);
    columns.extend(typed.order_amount(event));
    if read.lines == Lines::All {
        columns.extend([
            fixed_column(columns::CLASS, ColumnType::Text),
            fixed_column(columns::IS_COUNTED, ColumnType::Bool),
            fixed_column(columns::IS_UNMATCHED, ColumnType::Bool),
            fixed_column(columns::HAS_ORDER, ColumnType::Bool),
            fixed_column(columns::HAS_COUNTED_ORDER, ColumnType::Bool),
        ]);
    }
    let is_unknown = |name: &&Name| columns.iter().all(|known| known.name != **name);
    if let Some(name) = read.columns.iter().find(is_unknown) {
        return Err(unknown_column(name, &event.name, &columns));
    }
    columns.retain(|column| read.columns.contains(&column.name));
    let mut branches = Vec::new();
    for number in 0..event.sources.len() {
        let source = EventPart {
            event,
            typed: &typed,
            number,
            zone,
            query_zone,
        };
        branches.push(BranchBuilder::of_orders(source, read).build(&columns)?);
        if let Some(refunds) = BranchBuilder::of_refunds(source, read) {
            branches.push(refunds.build(&columns)?);
        }
    }
    Ok(Expansion { columns, branches })
}
