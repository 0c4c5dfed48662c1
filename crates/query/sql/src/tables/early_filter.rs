//! `EarlyFilter`: drops the rows that fail a query's conditions before its sections are merged.
//!
//! A merge costs more for a row than most conditions do. The query applies them again, so any row
//! may stay.

use std::sync::Arc;

use arrow::array::{Array, BooleanArray, BooleanBufferBuilder, RecordBatch};
use arrow::compute::filter_record_batch;
use arrow::datatypes::SchemaRef;
use datafusion::catalog::Session;
use datafusion::common::cast::as_boolean_array;
use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::Expr;
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::utils::conjunction;
use datafusion::physical_expr::{PhysicalExpr, create_physical_expr};
use futures::{Stream, TryStreamExt};

use super::exposure::Exposure;

/// A condition on some exposed columns of a table.
#[derive(Debug)]
pub(super) struct EarlyFilter {
    condition: Arc<dyn PhysicalExpr>,
    exposure: Exposure,
    projection: Vec<usize>,
    schema: SchemaRef,
}

impl EarlyFilter {
    /// `None` without `filters`, or if they need more than a row to be evaluated.
    pub(super) fn new(state: &dyn Session, exposure: &Exposure, filters: &[Expr]) -> Option<Self> {
        let all = conjunction(filters.iter().cloned()).filter(|all| !all.is_volatile())?;
        let mut projection = Vec::new();
        for column in all.column_refs() {
            projection.push(exposure.schema.index_of(&column.name).ok()?);
        }
        let schema = Arc::new(exposure.schema.project(&projection).ok()?);
        let columns = DFSchema::try_from(Arc::clone(&schema)).ok()?;
        let context = PhysicalPlanningContext::default();
        let condition = create_physical_expr(&all, &columns, state.execution_props(), &context);
        Some(Self {
            condition: condition.ok()?,
            exposure: exposure.clone(),
            projection,
            schema,
        })
    }

    /// At least the matching ones of the stored `rows`. Filtering ends with the first batch that it
    /// does not halve, and with an error: the query reports that if the row is in effect.
    pub(super) fn apply(
        self: Arc<Self>,
        rows: impl Stream<Item = Result<RecordBatch>>,
    ) -> impl Stream<Item = Result<RecordBatch>> {
        let mut filter = Some(self);
        rows.map_ok(move |batch| {
            let matching = filter.as_ref().and_then(|own| own.matching(&batch).ok());
            let is_halved = |kept: &RecordBatch| kept.num_rows() <= 1 + batch.num_rows() / 2;
            if !matching.as_ref().is_some_and(is_halved) {
                filter = None;
            }
            matching.unwrap_or(batch)
        })
    }

    /// The last row stays too. A merge needs a row of every section to advance, so one without a
    /// match would be read to its end before a `LIMIT` has its first row.
    fn matching(&self, stored: &RecordBatch) -> Result<RecordBatch> {
        let rows = stored.num_rows();
        let exposed = self
            .exposure
            .apply(stored, &self.projection, &self.schema)?;
        let results = self.condition.evaluate(&exposed)?.into_array(rows)?;
        let results = as_boolean_array(&results)?;
        let mut kept = BooleanBufferBuilder::new(rows);
        match results.nulls() {
            Some(nulls) => kept.append_buffer(&(results.values() & nulls.inner())),
            None => kept.append_buffer(results.values()),
        }
        if let Some(last) = rows.checked_sub(1) {
            kept.set_bit(last, true);
        }
        let kept = BooleanArray::new(kept.finish(), None);
        Ok(filter_record_batch(stored, &kept)?)
    }
}
