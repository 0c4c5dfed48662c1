//! The aggregates of one operator, grouped by their filter.

use std::sync::Arc;

use arrow::array::{Array, RecordBatch};
use arrow::compute::prep_null_mask_filter;
use arrow::datatypes::{DataType, Schema};
use datafusion::common::cast::as_boolean_array;
use datafusion::common::{HashMap, Result, ScalarValue};
use datafusion::logical_expr::GroupsAccumulator;
use datafusion::physical_expr::aggregate::AggregateFunctionExpr;
use datafusion::physical_expr::expressions::{CaseExpr, Column, Literal};
use datafusion::physical_expr::projection::ProjectionExpr;
use datafusion::physical_expr::{conjunction_opt, split_conjunction};

use super::direct::DirectCall;
use super::distinct::{DistinctCounts, NumberedCounts};
use super::expressions::{Evaluator, Expression, has_lambda, substituted};
use super::presence::Presence;
use super::router::Router;

/// Fewer filters are evaluated one by one, which is faster than a lookup.
const ROUTED_FILTERS_MIN: usize = 4;

/// An unfiltered program buffers this much input for each ordinal of a window, to aggregate the
/// window as a whole. A window with more input is aggregated as it arrives.
pub(super) const WHOLE_BYTES_PER_PERSON: usize = 64;

/// An aggregate's result for a person who has rows, but none that pass its filter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Unmatched {
    Null,
    /// Of `count`.
    Zero,
    /// Of `sum(CASE WHEN filter THEN x ELSE 0 END)`: any row that fails the filter adds a zero.
    ElseZero,
}

/// A call of an aggregate function with one argument.
#[derive(Debug, Clone)]
pub(crate) struct Call {
    pub(super) function: Arc<AggregateFunctionExpr>,
    pub(super) argument: Expression,
    filter: Option<Expression>,
    /// Whether the argument has been replaced by its numbers.
    is_numbered: bool,
}

impl Call {
    /// `None` if the call cannot be computed here.
    pub(crate) fn new(
        function: &Arc<AggregateFunctionExpr>,
        filter: Option<Expression>,
    ) -> Option<Self> {
        let [argument] = <[Expression; 1]>::try_from(function.expressions()).ok()?;
        let is_movable = !has_lambda(&argument) && !filter.as_ref().is_some_and(has_lambda);
        is_movable.then(|| Self {
            function: Arc::clone(function),
            argument,
            filter,
            is_numbered: false,
        })
    }

    pub(crate) fn result_type(&self) -> DataType {
        self.function.field().data_type().clone()
    }

    /// The minimum and maximum of floats depend on the order in which NaN, 0.0 and -0.0 arrive.
    pub(super) fn needs_order(&self) -> bool {
        self.result_type().is_floating()
    }

    pub(super) fn has_argument(&self, expression: &Expression) -> bool {
        &self.argument == expression
    }

    /// Whether it is `bool_or(TRUE)`.
    fn is_presence(&self) -> bool {
        let value = self.argument.downcast_ref::<Literal>().map(Literal::value);
        self.function.fun().name() == "bool_or"
            && matches!(value, Some(ScalarValue::Boolean(Some(true))))
    }

    /// If the call counts `key`, makes it read the column `name`, at `position`, of its numbers.
    pub(super) fn count_numbers(&mut self, key: &Expression, name: &str, position: usize) {
        if self.function.fun().name() == "count" && self.has_argument(key) {
            self.argument = Arc::new(Column::new(name, position));
            self.is_numbered = true;
        }
    }

    /// An accumulator for [`Self::update`], whose rows may come in any order.
    pub(crate) fn accumulator(&self) -> Result<Box<dyn GroupsAccumulator>> {
        if self.function.is_distinct() {
            return Ok(Box::new(NumberedCounts::of_values()));
        }
        if self.is_presence() {
            return Ok(Box::<Presence>::default());
        }
        self.function.create_groups_accumulator()
    }

    /// Adds each row of `batch` to its group. The argument is evaluated on all rows, and each new
    /// group below `group_count` must have one.
    pub(crate) fn update(
        &self,
        accumulator: &mut dyn GroupsAccumulator,
        batch: &RecordBatch,
        groups: &[usize],
        group_count: usize,
    ) -> Result<()> {
        let values = |own: &Expression| own.evaluate(batch)?.into_array(batch.num_rows());
        let mut passes = None;
        if let Some(filter) = &self.filter {
            let mut mask = as_boolean_array(&values(filter)?)?.clone();
            if mask.null_count() > 0 {
                mask = prep_null_mask_filter(&mask);
            }
            passes = Some(mask);
        }
        let arguments = [values(&self.argument)?];
        accumulator.update_batch(&arguments, groups, passes.as_ref(), group_count)
    }

    /// The argument and the filter.
    pub(super) fn expressions(&self) -> impl Iterator<Item = &Expression> {
        std::iter::once(&self.argument).chain(&self.filter)
    }

    /// Moves the call from the output of `projection` to its input.
    pub(super) fn substitute(&mut self, projection: &[ProjectionExpr]) -> Result<()> {
        self.argument = substituted(&self.argument, projection)?;
        if let Some(filter) = &mut self.filter {
            *filter = substituted(filter, projection)?;
        }
        Ok(())
    }

    /// Moves the condition of `CASE WHEN condition THEN x [ELSE 0] END` into the filter, where that
    /// gives the same result.
    fn extract_case(&mut self, input: &Schema) -> Result<Unmatched> {
        let name = self.function.fun().name();
        let plain = match name {
            "count" => Unmatched::Zero,
            _ => Unmatched::Null,
        };
        let argument = Arc::clone(&self.argument);
        let Some(case) = argument.downcast_ref::<CaseExpr>() else {
            return Ok(plain);
        };
        let (None, [(condition, value)]) = (case.expr(), case.when_then_expr()) else {
            return Ok(plain);
        };
        let data_type = argument.data_type(input)?;
        let otherwise = case.else_expr().map(|otherwise| {
            let literal = otherwise.downcast_ref::<Literal>();
            literal.map(Literal::value)
        });
        let zero = ScalarValue::new_zero(&data_type).ok();
        let is_plain_sum = name == "sum" && self.filter.is_none();
        let unmatched = match otherwise {
            None => plain,
            Some(Some(value)) if value.is_null() => plain,
            Some(Some(value)) if is_plain_sum && zero.as_ref() == Some(value) => {
                Unmatched::ElseZero
            }
            Some(_) => return Ok(plain),
        };
        if value.data_type(input)? != data_type || condition.data_type(input)? != DataType::Boolean
        {
            return Ok(plain);
        }
        let conditions = self.filter.take().into_iter();
        self.filter = conjunction_opt(conditions.chain([Arc::clone(condition)]));
        self.argument = Arc::clone(value);
        Ok(unmatched)
    }
}

/// One output column.
#[derive(Debug)]
pub(super) struct Aggregate {
    pub(super) function: Arc<AggregateFunctionExpr>,
    /// Its position among the aggregates of the operator.
    pub(super) position: usize,
    /// The position of its argument among those of the selection.
    pub(super) argument: usize,
    pub(super) unmatched: Unmatched,
    /// As in [`Call`].
    is_numbered: bool,
    /// As [`Call::is_presence`].
    is_presence: bool,
}

impl Aggregate {
    pub(super) fn accumulator(&self) -> Result<Box<dyn GroupsAccumulator>> {
        match (self.function.is_distinct(), self.is_numbered) {
            (true, true) => Ok(Box::<NumberedCounts>::default()),
            (true, false) => Ok(Box::<DistinctCounts>::default()),
            (false, _) if self.is_presence => Ok(Box::<Presence>::default()),
            (false, _) => self.function.create_groups_accumulator(),
        }
    }
}

/// The aggregates that have the same filter.
#[derive(Debug)]
pub(super) struct Selection {
    /// Whether the router finds the candidate rows; otherwise all rows are candidates.
    pub(super) is_routed: bool,
    /// What the router leaves of the filter.
    pub(super) residual: Option<Evaluator>,
    /// The distinct arguments.
    pub(super) arguments: Evaluator,
    pub(super) aggregates: Vec<Aggregate>,
    /// Whether an aggregate needs each person's number of selected rows.
    pub(super) counts_rows: bool,
}

/// What the operator computes.
#[derive(Debug)]
pub(super) struct Program {
    /// The position of `oneid` in the input.
    pub(super) key: usize,
    pub(super) router: Router,
    pub(super) selections: Vec<Selection>,
    /// The same aggregates, if all of them can be computed without groups.
    pub(super) direct: Option<Vec<DirectCall>>,
}

/// A selection while its aggregates are collected.
struct Draft {
    filter: Option<Expression>,
    arguments: Vec<Expression>,
    aggregates: Vec<Aggregate>,
}

impl Program {
    pub(super) fn new(key: usize, calls: Vec<Call>, input: &Schema) -> Result<Self> {
        let drafts = by_filter(calls, input)?;
        let direct = match drafts.as_slice() {
            [only] if only.filter.is_none() => {
                let direct = |own: &Aggregate| {
                    let argument = &only.arguments[own.argument];
                    DirectCall::new(&own.function, argument, own.is_numbered, input)
                };
                only.aggregates.iter().map(direct).collect()
            }
            _ => None,
        };
        let routes = drafts.len() >= ROUTED_FILTERS_MIN;
        let mut router = Router::default();
        let mut selections = Vec::with_capacity(drafts.len());
        for (number, draft) in drafts.into_iter().enumerate() {
            let conjuncts = draft.filter.as_ref().map(split_conjunction);
            let mut conjuncts = conjuncts.unwrap_or_default();
            let is_routed = routes && router.add(number, &mut conjuncts, input);
            let residual = conjunction_opt(conjuncts.into_iter().cloned());
            let residual = residual.map(|residual| Evaluator::new(&[residual], input));
            let adds_zeros = |aggregate: &Aggregate| aggregate.unmatched == Unmatched::ElseZero;
            selections.push(Selection {
                is_routed,
                residual: residual.transpose()?,
                arguments: Evaluator::new(&draft.arguments, input)?,
                counts_rows: draft.aggregates.iter().any(adds_zeros),
                aggregates: draft.aggregates,
            });
        }
        Ok(Self {
            key,
            router,
            selections,
            direct,
        })
    }

    /// Whether every aggregate reads every row.
    pub(super) fn is_unfiltered(&self) -> bool {
        matches!(&*self.selections, [only] if !only.is_routed && only.residual.is_none())
    }

    /// An estimate of the memory that a window uses for each of its ordinals.
    pub(super) fn bytes_per_person(&self) -> usize {
        let selections = self.selections.iter();
        let aggregates = selections.flat_map(|selection| &selection.aggregates);
        let results = aggregates.map(|aggregate| match aggregate.function.field().data_type() {
            DataType::Boolean => 1,
            other => other.primitive_width().unwrap_or(0) + 8,
        });
        if self.direct.is_some() {
            return 2 * results.sum::<usize>() + 32;
        }
        let input = usize::from(self.is_unfiltered()) * WHOLE_BYTES_PER_PERSON;
        input + results.sum::<usize>() + self.selections.len() * size_of::<u32>() + 24
    }
}

fn by_filter(calls: Vec<Call>, input: &Schema) -> Result<Vec<Draft>> {
    let mut drafts: Vec<Draft> = Vec::new();
    let mut numbers: HashMap<Option<Expression>, usize> = HashMap::default();
    for (position, mut call) in calls.into_iter().enumerate() {
        let unmatched = call.extract_case(input)?;
        let is_presence = call.is_presence();
        let number = *numbers.entry(call.filter.clone()).or_insert(drafts.len());
        if number == drafts.len() {
            drafts.push(Draft {
                filter: call.filter,
                arguments: Vec::new(),
                aggregates: Vec::new(),
            });
        }
        let draft = &mut drafts[number];
        let known = draft.arguments.iter().position(|own| own == &call.argument);
        let argument = known.unwrap_or(draft.arguments.len());
        draft
            .arguments
            .extend(known.is_none().then_some(call.argument));
        draft.aggregates.push(Aggregate {
            function: call.function,
            position,
            argument,
            unmatched,
            is_numbered: call.is_numbered,
            is_presence,
        });
    }
    Ok(drafts)
}
