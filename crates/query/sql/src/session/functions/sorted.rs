//! Aggregates that sort their input, so that the result does not depend on the order of rows.
//!
//! Rows reach an aggregate in an order that depends on the number of shards. These aggregates hold
//! the rows of a group and sort them: by their ORDER BY if order matters to them, and then by their
//! arguments. Floating-point statistics are therefore identical to the last bit on any cluster.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BinaryArray, UInt64Array};
use arrow::compute::{SortOptions, take_arrays};
use arrow::datatypes::{DataType, Field, FieldRef};
use arrow::row::{RowConverter, SortField};
use datafusion::common::utils::SingleRowListArrayBuilder;
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::utils::{AggregateOrderSensitivity, format_state_name};
use datafusion::logical_expr::{
    Accumulator, AggregateUDF, AggregateUDFImpl, Expr, Signature, SortExpr, Volatility,
    WindowFunctionDefinition,
};

use super::summary::Summary;
use crate::limits::Stop;

const ASCENDING: SortOptions = SortOptions {
    descending: false,
    nulls_first: false,
};

/// Rows that a group collects before those that cannot affect the result are first dropped.
const COMPACTION_ROWS: usize = 16;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct SortedAggregate {
    name: String,
    summary: Summary,
    /// In a window, the directions of its ORDER BY, whose keys follow the arguments.
    window_order: Vec<SortOptions>,
    signature: Signature,
    stop: Stop,
}

/// Passes the ORDER BY of a window to its aggregate, if that depends on the order of rows.
pub(in crate::session) fn order_window_input(
    definition: &mut WindowFunctionDefinition,
    args: &mut Vec<Expr>,
    keys: &[SortExpr],
) {
    let WindowFunctionDefinition::AggregateUDF(function) = &*definition else {
        return;
    };
    let sorted = function.inner().downcast_ref::<SortedAggregate>();
    let Some(mut sorted) = sorted.filter(|sorted| sorted.summary.is_ordered()).cloned() else {
        return;
    };
    for key in keys {
        args.push(key.expr.clone());
        sorted
            .window_order
            .push(SortOptions::new(!key.asc, key.nulls_first));
    }
    let function = Arc::new(AggregateUDF::new_from_impl(sorted));
    *definition = WindowFunctionDefinition::AggregateUDF(function);
}

impl SortedAggregate {
    pub(super) fn new(name: &str, summary: Summary, stop: Stop) -> Self {
        Self {
            name: name.to_owned(),
            summary,
            window_order: Vec::new(),
            signature: Signature::user_defined(Volatility::Immutable),
            stop,
        }
    }

    fn group(&self, args: &AccumulatorArgs, slides: bool) -> Result<Box<dyn Accumulator>> {
        // The input is the arguments, then the keys of the window or of ORDER BY.
        let fields = args.expr_fields.iter();
        let mut types: Vec<DataType> = fields.map(|field| field.data_type().clone()).collect();
        let arguments = types.len() - self.window_order.len();
        let mut directions = self.window_order.clone();
        for key in args.order_bys {
            types.push(key.expr.data_type(args.schema)?);
            directions.push(key.options);
        }
        let mut order: Vec<(usize, SortOptions)> = match self.summary {
            Summary::MaxBy => vec![(1, ASCENDING.desc())],
            Summary::MinBy => vec![(1, ASCENDING)],
            _ if self.summary.is_ordered() => (arguments..).zip(directions).collect(),
            _ => Vec::new(),
        };
        let keys = order.len();
        order.extend((0..arguments).map(|position| (position, ASCENDING)));
        let field = |(position, options): &(usize, SortOptions)| {
            SortField::new_with_options(types[*position].clone(), *options)
        };
        let ignores_nulls = args.ignore_nulls.then_some(0);
        Ok(Box::new(Group {
            converter: RowConverter::new(order.iter().map(field).collect())?,
            positions: order.iter().map(|(position, _)| *position).collect(),
            keys,
            required: self.summary.required_argument().or(ignores_nulls),
            summary: self.summary.clone(),
            result: Arc::clone(&args.return_field),
            is_distinct: args.is_distinct,
            compact_at: if slides { usize::MAX } else { COMPACTION_ROWS },
            rows: VecDeque::new(),
            bytes: 0,
            stop: self.stop.clone(),
        }))
    }
}

impl AggregateUDFImpl for SortedAggregate {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn coerce_types(&self, arg_types: &[DataType]) -> Result<Vec<DataType>> {
        let arguments = arg_types.len().saturating_sub(self.window_order.len());
        let (arguments, keys) = arg_types.split_at(arguments);
        let mut types = self.summary.argument_types(&self.name, arguments)?;
        types.extend_from_slice(keys);
        Ok(types)
    }

    fn return_type(&self, arg_types: &[DataType]) -> Result<DataType> {
        self.summary.result_type(arg_types)
    }

    fn accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        self.group(&args, false)
    }

    fn create_sliding_accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        self.group(&args, true)
    }

    fn state_fields(&self, args: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        let rows = DataType::new_list(DataType::Binary, true);
        let name = format_state_name(args.name, "rows");
        Ok(vec![Arc::new(Field::new(name, rows, true))])
    }

    /// DataFusion passes the keys of ORDER BY only to aggregates that are not `Insensitive`.
    fn order_sensitivity(&self) -> AggregateOrderSensitivity {
        AggregateOrderSensitivity::Beneficial
    }

    fn with_beneficial_ordering(
        self: Arc<Self>,
        _is_ordered: bool,
    ) -> Result<Option<Arc<dyn AggregateUDFImpl>>> {
        Ok(Some(self))
    }

    fn supports_null_handling_clause(&self) -> bool {
        true
    }
}

/// The rows of one group, in Arrow's row format, whose bytes sort like the values.
#[derive(Debug)]
struct Group {
    converter: RowConverter,
    /// The input column of each column of a row: the sort keys, then the arguments.
    positions: Vec<usize>,
    keys: usize,
    /// Rows in which this input column is null are ignored.
    required: Option<usize>,
    summary: Summary,
    result: FieldRef,
    is_distinct: bool,
    /// A sliding window removes rows in order of arrival, so it never compacts.
    compact_at: usize,
    rows: VecDeque<Box<[u8]>>,
    bytes: usize,
    stop: Stop,
}

impl Group {
    /// The numbers of the rows that are not ignored.
    fn counted(&self, values: &[ArrayRef]) -> Vec<usize> {
        let nulls = self
            .required
            .and_then(|position| values[position].logical_nulls());
        let counts = |row: &usize| nulls.as_ref().is_none_or(|nulls| nulls.is_valid(*row));
        (0..values.first().map_or(0, |column| column.len()))
            .filter(counts)
            .collect()
    }

    fn push(&mut self, row: &[u8]) {
        self.bytes += row.len();
        self.rows.push_back(row.into());
        let keeps_one = matches!(self.summary, Summary::MaxBy | Summary::MinBy);
        if self.rows.len() < self.compact_at || !(keeps_one || self.is_distinct) {
            return;
        }
        let mut rows = Vec::from(std::mem::take(&mut self.rows));
        rows.sort_unstable();
        rows.dedup();
        if keeps_one {
            rows.truncate(1);
        }
        self.bytes = rows.iter().map(|row| row.len()).sum();
        self.compact_at = COMPACTION_ROWS + 2 * rows.len();
        self.rows = rows.into();
    }
}

/// The first row with each combination of values.
fn distinct(columns: &[ArrayRef]) -> Result<Vec<ArrayRef>> {
    let fields = columns
        .iter()
        .map(|column| SortField::new(column.data_type().clone()));
    let rows = RowConverter::new(fields.collect())?.convert_columns(columns)?;
    let mut seen = HashSet::new();
    let firsts = (0..).zip(&rows).filter(|(_, row)| seen.insert(*row));
    let firsts = UInt64Array::from_iter_values(firsts.map(|(number, _)| number));
    Ok(take_arrays(columns, &firsts, None)?)
}

impl Accumulator for Group {
    fn update_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        let columns = self
            .positions
            .iter()
            .map(|position| Arc::clone(&values[*position]));
        let rows = self
            .converter
            .convert_columns(&columns.collect::<Vec<_>>())?;
        for number in self.counted(values) {
            self.push(rows.row(number).data());
        }
        Ok(())
    }

    fn retract_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        for _ in self.counted(values) {
            self.bytes -= self.rows.pop_front().map_or(0, |row| row.len());
        }
        Ok(())
    }

    fn supports_retract_batch(&self) -> bool {
        true
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        // A window evaluates once for each row.
        self.stop.check()?;
        let mut rows: Vec<&[u8]> = self.rows.iter().map(|row| &row[..]).collect();
        rows.sort_unstable();
        let parser = self.converter.parser();
        let rows = rows.into_iter().map(|row| parser.parse(row));
        let mut arguments = self.converter.convert_rows(rows)?.split_off(self.keys);
        if self.is_distinct {
            arguments = distinct(&arguments)?;
        }
        self.summary.of(&arguments, &self.result)
    }

    fn size(&self) -> usize {
        let pointers = self.rows.capacity() * size_of::<Box<[u8]>>();
        size_of_val(self) + self.converter.size() + pointers + self.bytes
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        let rows = Arc::new(BinaryArray::from_iter_values(&self.rows));
        Ok(vec![
            SingleRowListArrayBuilder::new(rows).build_list_scalar(),
        ])
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        for rows in states[0].as_list::<i32>().iter().flatten() {
            for row in rows.as_binary::<i32>().iter().flatten() {
                self.push(row);
            }
        }
        Ok(())
    }
}
