//! `SubgroupScan`: one pass over a plan's rows that aggregates them by person, and also by person
//! and each of several keys. No SQL query has such a result; shared scans of tags use it.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;
use datafusion::common::{Result, internal_err};
use datafusion::execution::TaskContext;
use datafusion::execution::memory_pool::MemoryPool;
use datafusion::physical_plan::ExecutionPlan;
use futures::stream::BoxStream;

use super::exec::DenseAggregateExec;
use super::numbering::{KeyColumn, distinct_keys, result_schema};
use super::person_order::{Plan, is_oneid, sorted_by_person, unordered};
use super::program::Call;
use super::rule::{DenseAggregation, PersonAggregates, is_distinct_count, is_supported};
use crate::arrow_types::ONEID;
use crate::session::{Stop, bounded};

/// The planned pass.
pub(crate) struct SubgroupScan(DenseAggregateExec);

impl SubgroupScan {
    /// Computes `calls` for each person of `input`, and the subgroups of `keys`.
    pub(crate) fn new(
        mut input: Plan,
        calls: Vec<Call>,
        mut keys: Vec<KeyColumn>,
        pool: &dyn MemoryPool,
    ) -> Result<Self> {
        let schema = input.schema();
        let is_dense = |call: &Call| {
            is_supported(&call.function) || is_distinct_count(&call.function, &schema)
        };
        if !calls.iter().all(is_dense) {
            return internal_err!("an aggregate cannot be computed in windows");
        }
        let oneid = schema.index_of(ONEID)?;
        let is_in_order = is_oneid(&input, oneid);
        if !is_in_order {
            input = sorted_by_person(input, oneid);
        }
        let distinct = distinct_keys(&calls, &keys, &schema);
        let is_merged = !is_in_order || distinct.is_none() || calls.iter().any(Call::needs_order);
        keys.extend(distinct.unwrap_or_default());
        let properties = unordered(result_schema(None, &calls));
        let aggregates = PersonAggregates {
            input: &input,
            oneid,
            properties: &properties,
        };
        let rule = DenseAggregation::new(pool);
        rule.operator(&aggregates, calls, keys, is_merged).map(Self)
    }

    /// The columns of the people, and then those of the subgroups of each key.
    pub(crate) fn schemas(&self) -> Vec<SchemaRef> {
        let subgroups = self.0.numbering.iter().flat_map(|own| &own.subgroups);
        let mut schemas = vec![self.0.schema()];
        schemas.extend(subgroups.cloned());
        schemas
    }

    /// For each window of people, a batch of each of [`Self::schemas`], ordered by OneID.
    pub(crate) fn execute(
        mut self,
        context: &Arc<TaskContext>,
        stop: &Stop,
    ) -> Result<BoxStream<'static, Result<Vec<RecordBatch>>>> {
        self.0.input = bounded(Arc::clone(&self.0.input), stop)?;
        self.0.windows(context)
    }
}
