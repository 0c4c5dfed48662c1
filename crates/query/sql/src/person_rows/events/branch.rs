//! The expressions by which the rows of one table are selected, dated, split and measured.

use tagma_blocks::Expr;
use tagma_core::insight::{EventFigure, EventSpec, EventSplit};
use tagma_core::segment::{Node, NodeKind, RowQuery, RowSource};
use tagma_core::{Value, ValueType};

use super::periods::PeriodTable;
use super::series::CodeSeries;
use crate::person_rows::formula::{Condition, Formula};
use crate::person_rows::occurrences::is_row_key;
use crate::person_rows::row_exprs::RowExprs;
use crate::tables::Error;

/// What the rows of a branch are read for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// They only date each person's first occurrence.
    FirstOccurrences,
    /// They are added to the cells.
    Figures,
    /// The same, and a figure depends on their occurrences.
    Occurrences,
}

/// A value of each row.
pub(super) struct RowValue {
    pub(super) formula: Formula,
    pub(super) value_type: ValueType,
}

/// One branch of a request, over frames with the same columns.
pub(super) struct Branch<'p> {
    pub(super) spec: &'p EventSpec,
    pub(super) purpose: Purpose,
    pub(super) selection: Condition,
    /// For first occurrences, it has one range with all bounds.
    pub(super) periods: PeriodTable,
    /// By layer, what is added up or counted.
    pub(super) layers: Vec<Option<RowValue>>,
    /// `None` also for a tag.
    pub(super) split: Option<RowValue>,
    pub(super) adjustment: Option<Expr>,
    pub(super) matched: Option<Expr>,
    /// The key of an occurrence; empty if each row is one, or if no figure needs it.
    pub(super) key: Vec<Expr>,
}

/// What one reader remembers of its dictionaries.
#[derive(Clone)]
pub(super) struct BranchCodes {
    pub(super) split: CodeSeries,
    /// By layer.
    pub(super) distinct: Vec<CodeSeries>,
}

impl<'p> Branch<'p> {
    /// `tests` are those of its query that the rows of its frames have not passed yet.
    pub(super) fn new(
        spec: &'p EventSpec,
        purpose: Purpose,
        tests: &[Node],
        exprs: &mut RowExprs,
    ) -> Result<Self, Error> {
        let (source, query) = parts_of(spec)?;
        let selection = exprs.selection(tests, &query.checks)?;
        let column = |place: usize| Node {
            value_type: source.columns[place].column_type.value_type(),
            kind: NodeKind::Column(place),
        };
        let mut value = |node: &Node| -> Result<RowValue, Error> {
            Ok(RowValue {
                formula: exprs.formula(node)?,
                value_type: node.value_type,
            })
        };
        let mut layers = vec![spec.value.map(|place| value(&column(place))).transpose()?];
        for figure in &spec.figures {
            layers.push(match figure {
                EventFigure::Sum(node) if node.kind == NodeKind::Literal(Value::Null) => None,
                EventFigure::Sum(node) | EventFigure::Distinct(node) => Some(value(node)?),
                EventFigure::Occurrences | EventFigure::Repeaters(_) => None,
            });
        }
        let split = match &spec.split {
            Some(EventSplit::Column(place)) => Some(value(&column(*place))?),
            Some(EventSplit::Computed(node)) => Some(value(node)?),
            Some(EventSplit::Tag(_)) | None => None,
        };
        let periods = match purpose {
            Purpose::FirstOccurrences => PeriodTable::new(&[spec.ranges.concat()])?,
            Purpose::Figures | Purpose::Occurrences => PeriodTable::new(&spec.ranges)?,
        };
        let key = key_places(source, query, purpose).iter();
        Ok(Self {
            key: key
                .map(|place| exprs.column(*place))
                .collect::<Result<_, _>>()?,
            adjustment: spec
                .adjustment
                .map(|place| exprs.column(place))
                .transpose()?,
            matched: spec.matched.map(|place| exprs.column(place)).transpose()?,
            spec,
            purpose,
            selection,
            periods,
            layers,
            split,
        })
    }

    pub(super) fn codes(&self) -> BranchCodes {
        BranchCodes {
            split: CodeSeries::default(),
            distinct: vec![CodeSeries::default(); self.layers.len()],
        }
    }
}

/// The source and the query of a branch, whose places are all valid.
pub(super) fn parts_of(spec: &EventSpec) -> Result<(&RowSource, &RowQuery), Error> {
    let ([source], [query]) = (&*spec.rows.sources, &*spec.rows.queries) else {
        return Err(Error::Shape("a branch has one source and query"));
    };
    let split = match spec.split {
        Some(EventSplit::Column(place)) => Some(place),
        _ => None,
    };
    let key = query.occurrence.iter().flat_map(|key| key.columns.clone());
    let named = [
        Some(spec.time),
        spec.value,
        spec.matched,
        spec.adjustment,
        split,
    ];
    let mut places = named.into_iter().flatten().chain(key);
    if places.any(|place| place >= source.columns.len()) {
        return Err(Error::Shape("a column was not read"));
    }
    Ok((source, query))
}

/// The places of the key that must be read. A table's own key needs no comparison.
fn key_places<'q>(source: &RowSource, query: &'q RowQuery, purpose: Purpose) -> &'q [usize] {
    let (Some(key), Purpose::Occurrences) = (&query.occurrence, purpose) else {
        return &[];
    };
    if is_row_key(source, key) {
        &[]
    } else {
        &key.columns
    }
}
