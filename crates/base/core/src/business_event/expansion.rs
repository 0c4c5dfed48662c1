//! An event as filters and expressions over its tables: what statuses and refunds mean.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    columns,
    definition::{BusinessEvent, NO_TIME, StatusClass, UNCLASSIFIED},
    expression::{
        NULL, ZERO, boolean, case, column, fixed_name, is_not_null, is_not_true, is_null,
        magnitude, minus, or_zero, text,
    },
    typed_source::{TypedSource, unknown_column},
    view::{TypedEvent, fixed_column},
};
use crate::{
    schema::{Column, ColumnType, Name, TableSchema},
    segment::{BindError, ColumnRef, CompareOp, Join, Literal, Rows, Scalar, Scope},
};

/// Which lines of an event are read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lines {
    /// The lines of occurrences.
    Counted,
    /// Those and refund lines: the rows of the event's view.
    WithRefunds,
    /// Also the lines that their status or a missing time excludes.
    All,
}

/// What a query needs of an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EventRead {
    /// Columns of the view.
    pub columns: BTreeSet<Name>,
    /// The lines.
    pub lines: Lines,
}

impl EventRead {
    /// A read of these columns.
    ///
    /// # Panics
    /// If one of them is not a valid name.
    pub fn new(columns: &[&str], lines: Lines) -> Self {
        let columns = columns.iter().map(|name| fixed_name(name)).collect();
        Self { columns, lines }
    }
}

/// An event as a union of reads of tables.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Expansion {
    /// The columns that are read, in the view's order and with its types.
    pub columns: Vec<Column>,
    /// One per source, followed by another if its refund lines are read.
    pub branches: Vec<Branch>,
}

/// Lines from one table. In its expressions, exactly the columns of lookups are qualified.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Branch {
    /// The name of the source, also for its refund table.
    pub source: Name,
    /// The position of that source in the event.
    pub source_number: usize,
    /// Whether all of its lines are refund lines. Otherwise none is.
    pub is_refund: bool,
    /// The table and the condition that selects the lines.
    pub rows: Rows,
    /// The left joins that the filter and the columns need.
    pub lookups: Vec<Join>,
    /// The stored date or timestamp column.
    pub time: Name,
    /// The stored columns of the occurrence's key.
    pub occurrence: Vec<Name>,
    /// The value of each column that is read, not yet converted to the view's type. `occurrence`
    /// is absent if its key must be converted to text.
    pub columns: BTreeMap<Name, Scalar>,
    /// The schema of the table.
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
    let typed = TypedEvent::new(event, scope).map_err(|error| error.in_event(&event.name))?;
    let mut columns = typed.columns(event);
    if read.lines == Lines::All {
        columns.extend([
            fixed_column(columns::CLASS, ColumnType::Text),
            fixed_column(columns::IS_COUNTED, ColumnType::Bool),
            fixed_column(columns::IS_UNMATCHED, ColumnType::Bool),
        ]);
    }
    let is_unknown = |name: &&Name| columns.iter().all(|known| known.name != **name);
    if let Some(name) = read.columns.iter().find(is_unknown) {
        return Err(unknown_column(name, &event.name, &columns));
    }
    columns.retain(|column| read.columns.contains(&column.name));
    let mut branches = Vec::new();
    for (source_number, (part, refund_table)) in typed.sources.iter().enumerate() {
        let mut builder = BranchBuilder {
            event,
            source_number,
            part,
            is_refund: false,
            lines: read.lines,
        };
        branches.push(builder.build(&columns));
        if read.lines != Lines::Counted && event.sources[source_number].has_refund_lines() {
            builder.part = refund_table.as_ref().unwrap_or(part);
            builder.is_refund = true;
            branches.push(builder.build(&columns));
        }
    }
    Ok(Expansion { columns, branches })
}

struct BranchBuilder<'a> {
    event: &'a BusinessEvent,
    source_number: usize,
    part: &'a TypedSource,
    is_refund: bool,
    lines: Lines,
}

impl BranchBuilder<'_> {
    fn build(&self, read: &[Column]) -> Branch {
        let tables = &self.part.tables;
        let filter = self.filter();
        let value = |column: &Column| Some((column.name.clone(), self.value(column)?));
        let columns = BTreeMap::from_iter(read.iter().filter_map(value));
        let inputs = columns.values().chain(&filter).flat_map(Scalar::columns);
        let joined = BTreeSet::from_iter(inputs.filter_map(|input| input.table.clone()));
        let lookups = tables.lookups.iter();
        let needed = lookups.filter(|(join, _)| joined.contains(&join.table));
        let (lookups, references) = needed.cloned().unzip();
        Branch {
            source: self.event.sources[self.source_number].name.clone(),
            source_number: self.source_number,
            is_refund: self.is_refund,
            rows: Rows {
                table: tables.own.name.clone(),
                join: None,
                filter,
            },
            lookups,
            time: self.part.time.clone(),
            occurrence: self.part.key.iter().map(|one| one.name.clone()).collect(),
            columns,
            table: tables.own.clone(),
            references,
        }
    }

    fn filter(&self) -> Option<Scalar> {
        let mut conditions = Vec::from_iter(self.part.filter.clone());
        match &self.part.refund_condition {
            Some(condition) if self.is_refund => conditions.push(condition.clone()),
            Some(condition) => conditions.push(is_not_true(condition)),
            None => {}
        }
        if self.lines != Lines::All {
            conditions.push(self.counts());
        }
        (!conditions.is_empty()).then(|| Scalar::And(conditions).normalize())
    }

    fn counts(&self) -> Scalar {
        self.with_counted_status(is_not_null(column(&self.part.time)))
    }

    fn with_counted_status(&self, condition: Scalar) -> Scalar {
        let classes = self.event.sources[self.source_number].counted_classes();
        match &self.part.status {
            Some(status) => Scalar::And(vec![status.is_in(classes), condition]),
            None => condition,
        }
    }

    fn value(&self, read: &Column) -> Option<Scalar> {
        let part = self.part;
        Some(match read.name.as_str() {
            columns::TS => column(&part.time),
            columns::EVENT => text(self.event.name.as_str()),
            columns::SOURCE => text(self.event.sources[self.source_number].name.as_str()),
            columns::OCCURRENCE => match part.key.as_slice() {
                [] => NULL,
                [only] if only.column_type == read.column_type => column(&only.name),
                _ => return None,
            },
            columns::STATUS => self.status(),
            columns::IS_REFUND => boolean(self.is_refund),
            columns::AMOUNT => self.paid().unwrap_or(NULL),
            columns::REFUND => self.refund().unwrap_or(ZERO),
            columns::NET_AMOUNT => {
                let paid = self.paid().map_or(ZERO, or_zero);
                match self.refund() {
                    Some(refund) => minus(paid, refund),
                    None => paid,
                }
            }
            columns::CLASS => self.class(),
            columns::IS_COUNTED => Scalar::Coalesce(vec![self.counts(), boolean(false)]),
            columns::IS_UNMATCHED => self.is_unmatched(),
            name => part
                .properties
                .get(name)
                .map_or(NULL, |one| one.scalar.clone()),
        })
    }

    fn paid(&self) -> Option<Scalar> {
        let amount = self.part.amount.as_ref().filter(|_| !self.is_refund);
        amount.map(|amount| amount.scalar.clone())
    }

    fn refund(&self) -> Option<Scalar> {
        let refund = if self.is_refund {
            &self.part.amount
        } else {
            &self.part.refund_column
        };
        refund.as_ref().map(|refund| magnitude(&refund.scalar))
    }

    fn status(&self) -> Scalar {
        let Some(status) = &self.part.status else {
            return NULL;
        };
        let value = &status.value.scalar;
        if status.value.column_type == ColumnType::Text || self.lines == Lines::All {
            return value.clone();
        }
        // The segment language has no cast, but a line that counts has a listed status.
        let texts = status.listed.iter().filter_map(|(listed, _)| {
            let spelled = match listed {
                Literal::Int(number) => number.to_string(),
                Literal::Bool(flag) => flag.to_string(),
                _ => return None,
            };
            let is_equal = Scalar::Compare {
                op: CompareOp::Eq,
                left: Box::new(value.clone()),
                right: Box::new(Scalar::Literal(listed.clone())),
            };
            Some((is_equal, text(&spelled)))
        });
        case(texts.collect(), NULL)
    }

    fn class(&self) -> Scalar {
        let lacks_time = self.with_counted_status(is_null(column(&self.part.time)));
        let mut branches = vec![(lacks_time, text(NO_TIME))];
        let Some(status) = &self.part.status else {
            return case(branches, text(StatusClass::Counted.name()));
        };
        branches.extend(StatusClass::ALL.map(|class| (status.is_in(&[class]), text(class.name()))));
        branches.retain(|(condition, _)| *condition != boolean(false));
        case(branches, text(UNCLASSIFIED))
    }

    fn is_unmatched(&self) -> Scalar {
        let missing = self.part.tables.lookups.iter().filter_map(|(join, _)| {
            let (_, key) = join.on.first()?;
            Some(is_null(Scalar::Column(ColumnRef {
                table: Some(join.table.clone()),
                name: key.clone(),
            })))
        });
        Scalar::Or(missing.collect()).normalize()
    }
}
