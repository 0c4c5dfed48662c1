//! `RowExprs`: turns the nodes over one source into expressions over frames of its stored columns.

use std::collections::BTreeMap;
use std::ops::Range;

use arrow::array::{Array, RecordBatch};
use arrow::datatypes::DataType;
use tagma_blocks::{Block, Column, Expr, Frame, Kernel, Numbers, Values, mask_where};
use tagma_core::ValueType;
use tagma_core::schema::{ColumnType, Name};
use tagma_core::segment::{Node, NodeKind, OccurrenceKey, RowColumn, RowQuery, RowSource};
use tagma_core::time::zone as zone_named;
use tagma_engine::chunk::ChunkSet;

use super::cells::Kept;
use super::day_bounds::day_bounds;
use super::formula::{Condition, Formula, Scalar, array_of, computed_type};
use super::pruning::needed;
use super::references::References;
use super::rewrite::{
    inputs_of, is_not_null, kernel_of, local_time, midnight, node, operands_mut, rewritten,
    with_uniform_operands,
};
use crate::arrow_types::column_data_type;
use crate::blocks::{BlockRead, LocalTime};
use crate::tables::orders::WindowScan;
use crate::tables::{Error, TableAt};

/// The expressions over a source. Equal nodes are computed once for each frame.
pub(super) struct RowExprs {
    source: RowSource,
    references: References,
    /// The stored columns that the expressions read, by their position in a frame.
    names: Vec<String>,
    known: BTreeMap<Node, Expr>,
}

impl RowExprs {
    pub(super) fn new(source: &RowSource, references: &References) -> Self {
        Self {
            source: source.clone(),
            references: references.clone(),
            names: Vec::new(),
            known: BTreeMap::new(),
        }
    }

    /// The stored columns of a frame, for the expressions that have been made so far.
    pub(super) fn names(&self) -> &[String] {
        &self.names
    }

    /// The scan of those columns, which may skip the rows that none of `queries` needs.
    pub(super) fn read(
        &self,
        at: TableAt,
        oneids: Range<i64>,
        queries: &[&RowQuery],
        needs_order: bool,
    ) -> BlockRead {
        BlockRead {
            at: at.resolved(),
            names: self.names.clone(),
            filters: Vec::from_iter(needed(&self.source, queries)),
            oneids,
            row_scope: None,
            needs_order,
        }
    }

    /// A frame with those columns of `stored`, which are NULL where it lacks them. Plain strings
    /// stay as they are: testing them costs less than finding their codes.
    pub(super) fn frame(
        &self,
        people: Numbers,
        stored: Option<&RecordBatch>,
    ) -> Result<Frame, Error> {
        let mut columns = Vec::with_capacity(self.names.len());
        for name in &self.names {
            let declared = self.source.table.column(name);
            let data_type =
                declared.map_or(DataType::Int64, |own| column_data_type(own.column_type));
            let Some(stored) = stored.filter(|own| own.column_by_name(name).is_some()) else {
                columns.push(Column::of_nulls(&data_type, people.rows())?);
                continue;
            };
            let array = WindowScan::column(stored, name, &data_type)?;
            columns.push(if *array.data_type() == DataType::Utf8 {
                let nulls = array.logical_nulls();
                Column::new(data_type, Values::Other(array), nulls)
            } else {
                Column::from_arrow(&array)?
            });
        }
        Ok(Block { people, columns }.into())
    }

    /// A column of the source's table, or `_seq`.
    pub(super) fn stored(&mut self, name: &str) -> Expr {
        let known = self.names.iter().position(|own| own == name);
        Expr::input(known.unwrap_or_else(|| {
            self.names.push(name.to_owned());
            self.names.len() - 1
        }))
    }

    /// The source's column at `place`, with its stored type.
    pub(super) fn column(&mut self, place: usize) -> Result<Expr, Error> {
        let column = self.source.columns.get(place).cloned();
        let column = column.ok_or(Error::Shape("a column is not declared"))?;
        if column.joined {
            return self.looked_up(column.lookup, &column.name);
        }
        Ok(self.stored(column.name.as_str()))
    }

    /// The columns that identify an occurrence; none without a `key`.
    pub(super) fn key(&mut self, key: Option<&OccurrenceKey>) -> Result<Vec<Expr>, Error> {
        let places = key.iter().flat_map(|key| &key.columns);
        places.map(|place| self.column(*place)).collect()
    }

    /// The column `name` of the lookup with this `number`, or of the JOIN.
    fn looked_up(&mut self, number: Option<usize>, name: &Name) -> Result<Expr, Error> {
        let reference = self.references.get(number)?;
        let mut keys = Vec::with_capacity(reference.join.on.len());
        for (own, _) in &reference.join.on {
            keys.push(match reference.join.through {
                None => self.stored(own.as_str()),
                earlier if earlier < number => self.looked_up(earlier, own)?,
                _ => return Err(Error::Shape("a lookup follows a later one")),
            });
        }
        reference.column(name, keys)
    }

    /// The column that orders the rows: dates or timestamps.
    pub(super) fn time_node(&mut self) -> Result<Node, Error> {
        let time = self.source.time_column().cloned();
        let time = time.ok_or(Error::Shape("the rows have no time column"))?;
        let place = self.source.place(RowColumn {
            joined: false,
            name: time.name,
            column_type: time.column_type,
            lookup: None,
        });
        let value_type = match time.column_type {
            ColumnType::Date => ValueType::Date,
            _ => ValueType::Timestamp,
        };
        Ok(node(value_type, NodeKind::Column(place)))
    }

    /// When rows were. A date is its midnight in the table's time zone.
    pub(super) fn instants(&mut self) -> Result<Formula, Error> {
        let mut time = self.time_node()?;
        if time.value_type == ValueType::Date {
            let zone = self.source.table.timezone.as_deref().unwrap_or("UTC");
            time = midnight(time, zone);
        }
        self.formula(&time)
    }

    pub(super) fn condition(
        &mut self,
        tests: &[Node],
        checks: &[Node],
    ) -> Result<Condition, Error> {
        let mut formulas = |nodes: &[Node]| -> Result<Vec<Formula>, Error> {
            nodes.iter().map(|node| self.formula(node)).collect()
        };
        Ok(Condition {
            tests: formulas(tests)?,
            checks: formulas(checks)?,
        })
    }

    /// The same condition, which also drops the rows without a partner in the JOIN.
    pub(super) fn selection(
        &mut self,
        tests: &[Node],
        checks: &[Node],
    ) -> Result<Condition, Error> {
        let tests = [tests, &day_bounds(&self.source, checks)].concat();
        let mut condition = self.condition(&tests, checks)?;
        if let Some((_, key)) = self.source.join.as_ref().and_then(|join| join.on.first()) {
            let partner = self.looked_up(None, &key.clone())?;
            let input = node(ValueType::Null, NodeKind::Column(0));
            let scalar = || Scalar {
                node: is_not_null(&input),
                inputs: vec![(0, ValueType::Null)],
            };
            let columns = vec![partner];
            let kernel = Some(Kernel::IsNotNull);
            let expr = Expr::call(
                Box::new(scalar()),
                kernel,
                columns.clone(),
                DataType::Boolean,
            );
            let scalar = scalar();
            condition.tests.push(Formula {
                expr,
                scalar,
                columns,
            });
        }
        Ok(condition)
    }

    pub(super) fn formula(&mut self, node: &Node) -> Result<Formula, Error> {
        let (scalar, columns) = self.of_columns(node)?;
        Ok(Formula {
            expr: self.expr(node)?,
            scalar,
            columns,
        })
    }

    /// `node` as a function of the source's columns, and those.
    fn of_columns(&mut self, node: &Node) -> Result<(Scalar, Vec<Expr>), Error> {
        let inputs = inputs_of(node);
        let columns = inputs.iter().map(|(place, _)| self.column(*place));
        let columns = columns.collect::<Result<_, _>>()?;
        let node = node.clone();
        Ok((Scalar { node, inputs }, columns))
    }

    fn expr(&mut self, node: &Node) -> Result<Expr, Error> {
        if let Some(known) = self.known.get(node) {
            return Ok(known.clone());
        }
        let expr = self.new_expr(node)?;
        self.known.insert(node.clone(), expr.clone());
        Ok(expr)
    }

    fn new_expr(&mut self, node: &Node) -> Result<Expr, Error> {
        let data_type = computed_type(node.value_type);
        let is_float = |place: &usize| {
            let column = self.source.columns.get(*place);
            column.is_some_and(|column| column.column_type == ColumnType::Float)
        };
        let is_function_of_column = match &node.kind {
            NodeKind::Literal(value) => {
                let array = array_of(&[Kept::of(value.clone())], node.value_type);
                return Ok(Expr::constant(&array)?);
            }
            NodeKind::Column(place) if !is_float(place) => return self.column(*place),
            NodeKind::Column(_) | NodeKind::Tag(_) | NodeKind::Rows(_) => true,
            NodeKind::IsNull { .. } => false,
            _ => matches!(inputs_of(node)[..], [(_, ValueType::Text)]),
        };
        if is_function_of_column {
            let (scalar, columns) = self.of_columns(node)?;
            return Ok(Expr::call(Box::new(scalar), None, columns, data_type));
        }
        if let Some((instant, zone, part)) = local_time(node)
            && let Ok(zone) = zone_named(zone)
        {
            return Ok(LocalTime::call(zone, self.expr(instant)?, part));
        }
        if let Some(simpler) = rewritten(node) {
            return self.expr(&simpler);
        }
        let mut call = with_uniform_operands(node);
        let kernel = kernel_of(&call);
        let mut arguments = Vec::new();
        let mut inputs = Vec::new();
        for operand in operands_mut(&mut call.kind) {
            if kernel.is_some() || !matches!(operand.kind, NodeKind::Literal(_)) {
                arguments.push(self.expr(operand)?);
                operand.kind = NodeKind::Column(inputs.len());
                inputs.push((inputs.len(), operand.value_type));
            }
        }
        let scalar = Box::new(Scalar { node: call, inputs });
        Ok(Expr::call(scalar, kernel, arguments, data_type))
    }
}

/// The rows of the people in `among`, whose chunk starts at the `oneid` `first`.
pub(super) fn rows_among(frame: &Frame, first: i64, among: &ChunkSet) -> Result<Frame, Error> {
    let places = frame.people()?.distances(first);
    Ok(frame.filtered(&mask_where(&places, |place| among.contains(place as u16))))
}
