//! `CodedAggregateExec`: the first phase of `GROUP BY` one text column of a table, on the codes of
//! its dictionaries.
//!
//! A code indexes an array of groups, so no string is copied or hashed per row. The groups are
//! returned whenever the dictionary changes or memory is short. DataFusion's final phase combines
//! those with equal strings, and can spill.

use std::fmt;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Int32Array, RecordBatch};
use arrow::compute::take;
use arrow::datatypes::Int32Type;
use datafusion::common::Result;
use datafusion::common::cast::as_boolean_array;
use datafusion::common::tree_node::{Transformed, TreeNode, TreeNodeRecursion};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::logical_expr::{EmitTo, GroupsAccumulator};
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_expr::utils::collect_columns;
use datafusion::physical_plan::aggregates::{AggregateExec, AggregateMode};
use datafusion::physical_plan::coop::CooperativeExec;
use datafusion::physical_plan::empty::EmptyExec;
use datafusion::physical_plan::projection::ProjectionExec;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::union::UnionExec;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, PhysicalExpr, PlanProperties,
};
use futures::stream::{self, Fuse};
use futures::{StreamExt, TryStreamExt};

use crate::tables::{ShardScanExec, is_same_dictionary};

type Plan = Arc<dyn ExecutionPlan>;
type Expression = Arc<dyn PhysicalExpr>;

/// The index of a code that no row has had.
const NO_GROUP: u32 = u32::MAX;

/// Groups by codes wherever the scans of `plan` are not merged, and the order of groups is free.
pub(super) fn with_coded_groups(plan: Plan) -> Result<Plan> {
    let rewritten = plan.transform_up(|node| {
        Ok(match rewrite(&node)? {
            Some(coded) => Transformed::yes(coded),
            None => Transformed::no(node),
        })
    });
    Ok(rewritten?.data)
}

fn rewrite(plan: &Plan) -> Result<Option<Plan>> {
    let Some(aggregate) = plan.downcast_ref::<AggregateExec>() else {
        return Ok(None);
    };
    let Some(key) = plain_key(aggregate) else {
        return Ok(None);
    };
    let Some(input) = with_codes(aggregate.input(), key)? else {
        return Ok(None);
    };
    let functions = aggregate.aggr_expr();
    // A cached plan must not refer to a shard's rows.
    let partitions = input.properties().output_partitioning().partition_count();
    let no_rows = EmptyExec::new(aggregate.input().schema()).with_partitions(partitions);
    let partial = AggregateExec::try_new(
        AggregateMode::Partial,
        aggregate.group_expr().clone(),
        functions.to_vec(),
        aggregate.filter_expr().to_vec(),
        Arc::new(no_rows),
        aggregate.input_schema(),
    )?;
    let mut coded: Plan = Arc::new(CodedAggregateExec {
        input,
        partial,
        key,
    });
    if *aggregate.mode() == AggregateMode::Single {
        coded = Arc::new(AggregateExec::try_new(
            AggregateMode::Final,
            aggregate.group_expr().as_final(),
            functions.to_vec(),
            vec![None; functions.len()],
            coded,
            aggregate.input_schema(),
        )?);
    }
    Ok((coded.schema() == plan.schema()).then_some(coded))
}

/// The input column that is the only key of `aggregate`, if its functions do not read it.
fn plain_key(aggregate: &AggregateExec) -> Option<usize> {
    let groups = aggregate.group_expr();
    let ([(key, _)], false) = (groups.expr(), groups.has_grouping_set()) else {
        return None;
    };
    let key = key.downcast_ref::<Column>()?.index();
    let reads_rows = matches!(
        aggregate.mode(),
        AggregateMode::Single | AggregateMode::Partial
    );
    let are_supported = aggregate.aggr_expr().iter().all(|function| {
        function.groups_accumulator_supported()
            && !function.is_distinct()
            && function.order_bys().is_empty()
            && !function.expressions().iter().any(|own| reads(own, key))
    });
    let mut filters = aggregate.filter_expr().iter().flatten();
    (reads_rows && are_supported && !filters.any(|own| reads(own, key))).then_some(key)
}

fn reads(expression: &Expression, column: usize) -> bool {
    let columns = collect_columns(expression);
    columns.iter().any(|own| own.index() == column)
}

/// `plan` with its `column` as dictionaries, if that comes unchanged from unmerged scans.
fn with_codes(plan: &Plan, column: usize) -> Result<Option<Plan>> {
    if let Some(scan) = plan.downcast_ref::<ShardScanExec>() {
        return Ok(scan.with_codes(column).map(|scan| Arc::new(scan) as Plan));
    }
    if let Some(cooperative) = plan.downcast_ref::<CooperativeExec>() {
        let input = with_codes(cooperative.input(), column)?;
        return Ok(input.map(|input| Arc::new(CooperativeExec::new(input)) as Plan));
    }
    if let Some(union) = plan.downcast_ref::<UnionExec>() {
        let inputs = union.inputs().iter().map(|input| with_codes(input, column));
        let inputs: Option<Vec<Plan>> = inputs.collect::<Result<_>>()?;
        return inputs.map(UnionExec::try_new).transpose();
    }
    let Some(projection) = plan.downcast_ref::<ProjectionExec>() else {
        return Ok(None);
    };
    let columns = projection.expr();
    let Some(source) = columns[column].expr.downcast_ref::<Column>() else {
        return Ok(None);
    };
    let source = source.index();
    if columns
        .iter()
        .filter(|own| reads(&own.expr, source))
        .count()
        > 1
    {
        return Ok(None);
    }
    let Some(input) = with_codes(projection.input(), source)? else {
        return Ok(None);
    };
    let changed = ProjectionExec::try_new(columns.to_vec(), input)?;
    Ok(Some(Arc::new(changed)))
}

#[derive(Debug, Clone)]
pub(super) struct CodedAggregateExec {
    input: Plan,
    /// The operator that it replaces, for its expressions and properties. Its own input is empty.
    partial: AggregateExec,
    /// The column of `input` that has the dictionaries.
    key: usize,
}

/// The groups of the rows with one dictionary.
struct Groups {
    strings: ArrayRef,
    /// By code, and last for NULL.
    indexes: Vec<u32>,
    /// By group index.
    codes: Vec<Option<i32>>,
    accumulators: Vec<Box<dyn GroupsAccumulator>>,
}

impl Groups {
    fn new(strings: &ArrayRef, partial: &AggregateExec) -> Result<Self> {
        let functions = partial.aggr_expr().iter();
        let accumulators = functions.map(|function| function.create_groups_accumulator());
        Ok(Self {
            strings: Arc::clone(strings),
            indexes: vec![NO_GROUP; strings.len() + 1],
            codes: Vec::new(),
            accumulators: accumulators.collect::<Result<_>>()?,
        })
    }

    #[inline]
    fn index_of(&mut self, code: Option<i32>) -> usize {
        let slot = code.map_or(self.indexes.len() - 1, |code| code as usize);
        let index = &mut self.indexes[slot];
        if *index == NO_GROUP {
            *index = self.codes.len() as u32;
            self.codes.push(code);
        }
        *index as usize
    }

    fn update(
        &mut self,
        codes: &Int32Array,
        batch: &RecordBatch,
        partial: &AggregateExec,
    ) -> Result<()> {
        let indexes: Vec<usize> = if codes.null_count() == 0 {
            let codes = codes.values().iter();
            codes.map(|code| self.index_of(Some(*code))).collect()
        } else {
            codes.iter().map(|code| self.index_of(code)).collect()
        };
        let rows = batch.num_rows();
        let column = |expression: &Expression| expression.evaluate(batch)?.into_array(rows);
        let calls = partial.aggr_expr().iter().zip(partial.filter_expr());
        for ((function, filter), accumulator) in calls.zip(&mut self.accumulators) {
            let arguments: Result<Vec<_>> = function.expressions().iter().map(column).collect();
            let filter = filter.as_ref().map(column).transpose()?;
            let filter = filter.as_deref().map(as_boolean_array).transpose()?;
            accumulator.update_batch(&arguments?, &indexes, filter, self.codes.len())?;
        }
        Ok(())
    }

    fn bytes(&self) -> usize {
        let states: usize = self.accumulators.iter().map(|own| own.size()).sum();
        states + size_of_val(self.indexes.as_slice()) + size_of_val(self.codes.as_slice())
    }

    fn finish(self, partial: &AggregateExec) -> Result<RecordBatch> {
        let codes = Int32Array::from(self.codes);
        let mut columns = vec![take(self.strings.as_ref(), &codes, None)?];
        for mut accumulator in self.accumulators {
            columns.extend(accumulator.state(EmitTo::All)?);
        }
        Ok(RecordBatch::try_new(partial.schema(), columns)?)
    }
}

/// One execution of a partition.
struct CodedGrouping {
    operator: CodedAggregateExec,
    input: Fuse<SendableRecordBatchStream>,
    groups: Option<Groups>,
    memory: MemoryReservation,
}

impl CodedGrouping {
    async fn next_groups(&mut self) -> Result<Option<RecordBatch>> {
        while let Some(batch) = self.input.try_next().await? {
            if let Some(finished) = self.add(&batch)? {
                return Ok(Some(finished));
            }
        }
        let last = self.groups.take();
        last.map(|own| own.finish(&self.operator.partial))
            .transpose()
    }

    /// Returns the earlier groups if the rows of `batch` cannot be added to them.
    fn add(&mut self, batch: &RecordBatch) -> Result<Option<RecordBatch>> {
        let partial = &self.operator.partial;
        let keys = batch.column(self.operator.key).as_dictionary::<Int32Type>();
        let memory = &self.memory;
        let finished = self.groups.take_if(|groups| {
            !is_same_dictionary(&groups.strings, keys.values())
                || memory.try_resize(groups.bytes()).is_err()
        });
        let mut groups = match self.groups.take() {
            Some(groups) => groups,
            None => Groups::new(keys.values(), partial)?,
        };
        groups.update(keys.keys(), batch, partial)?;
        self.groups = Some(groups);
        if finished.is_some() {
            memory.free();
        }
        finished.map(|own| own.finish(partial)).transpose()
    }
}

impl DisplayAs for CodedAggregateExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl ExecutionPlan for CodedAggregateExec {
    fn name(&self) -> &str {
        "CodedAggregateExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.partial.properties()
    }

    fn children(&self) -> Vec<&Plan> {
        vec![&self.input]
    }

    fn apply_expressions(
        &self,
        f: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        self.partial.apply_expressions(f)
    }

    fn with_new_children(self: Arc<Self>, mut children: Vec<Plan>) -> Result<Plan> {
        let mut changed = Arc::unwrap_or_clone(self);
        changed.input = children.pop().unwrap_or(changed.input);
        Ok(Arc::new(changed))
    }

    fn execute(
        &self,
        partition: usize,
        context: Arc<TaskContext>,
    ) -> Result<SendableRecordBatchStream> {
        let grouping = CodedGrouping {
            operator: self.clone(),
            memory: MemoryConsumer::new("GROUP BY").register(context.memory_pool()),
            input: self.input.execute(partition, context)?.fuse(),
            groups: None,
        };
        let batches = stream::try_unfold(grouping, |mut grouping| async move {
            let batch = grouping.next_groups().await;
            batch.map(|batch| batch.map(|batch| (batch, grouping)))
        });
        Ok(Box::pin(RecordBatchStreamAdapter::new(
            self.schema(),
            batches,
        )))
    }
}
