//! Evaluates a [`LinePlan`] for whole batches, on behalf of the scan of a derived table.
//!
//! Errors quote no value, because a caller's row scope is applied only to that scan's result.

use std::sync::{Arc, Mutex, PoisonError};

use arrow::array::RecordBatch;
use arrow::buffer::BooleanBuffer;
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::TaskContext;
use datafusion::logical_expr::Expr;
use futures::FutureExt;
use tagma_blocks::{self as blocks, Column, Frame};
use tagma_core::schema::TableSchema;
use tagma_core::segment::{LinePlan, Node, RowQuery, RowSource};

use super::formula::{Condition, Formula};
use super::pruning::needed;
use super::references::References;
use super::row_exprs::RowExprs;
use crate::tables::orders::{OpeningReader, PlanReader, PlanReaders, PlanRows, not_computable};
use crate::tables::{Error, TableAt};

pub(crate) const PLAN_READERS: PlanReaders = PlanReaders { open };

/// The source and the conditions of a plan, with its reference tables in memory.
struct FormulaReader {
    source: RowSource,
    query: RowQuery,
    condition: Condition,
    /// It has all columns of the source.
    exprs: Mutex<RowExprs>,
}

fn open<'a>(
    context: &'a Arc<TaskContext>,
    plan: &'a LinePlan,
    tables: &'a [TableAt],
) -> OpeningReader<'a> {
    let opening = async move {
        let ([source], [query]) = (plan.rows.sources.as_slice(), plan.rows.queries.as_slice())
        else {
            return Err(scan_error(Error::Shape("a line plan has several parts")));
        };
        let references = References::load(context, source, tables).await;
        let mut exprs = RowExprs::new(source, &references.map_err(scan_error)?);
        for place in 0..source.columns.len() {
            exprs.column(place).map_err(scan_error)?;
        }
        let condition = exprs.selection(&query.tests, &query.checks);
        Ok(Box::new(FormulaReader {
            source: source.clone(),
            query: query.clone(),
            condition: condition.map_err(scan_error)?,
            exprs: Mutex::new(exprs),
        }) as Box<dyn PlanReader>)
    };
    opening.boxed()
}

impl PlanReader for FormulaReader {
    fn table(&self) -> &TableSchema {
        &self.source.table
    }

    fn columns(&self) -> Vec<String> {
        let time = self.source.time_column().map(|column| &column.name);
        let names = self.source.stored_columns().chain(time);
        names.map(ToString::to_string).collect()
    }

    fn pruning(&self) -> Option<Expr> {
        needed(&self.source, &[&self.query])
    }

    fn read(&self, stored: &RecordBatch, candidates: BooleanBuffer) -> Result<PlanRows<'_>> {
        let exprs = self.exprs.lock().unwrap_or_else(PoisonError::into_inner);
        let people = blocks::Numbers::constant(0, stored.num_rows());
        let frame = exprs.frame(people, Some(stored)).map_err(scan_error)?;
        let mut selected = candidates;
        let tested = self.condition.tests.iter();
        for formula in tested.chain(&self.condition.checks) {
            selected = &selected & &values_of(formula, &frame, &selected)?.true_rows();
        }
        Ok(PlanRows {
            reader: self,
            frame,
            selected,
        })
    }

    fn values(&self, rows: &PlanRows<'_>, node: &Node) -> Result<Column> {
        let mut exprs = self.exprs.lock().unwrap_or_else(PoisonError::into_inner);
        let formula = exprs.formula(node).map_err(scan_error)?;
        values_of(&formula, &rows.frame, &rows.selected)
    }
}

/// The values of `formula`, which may fail only for rows that are not `selected`.
fn values_of(formula: &Formula, frame: &Frame, selected: &BooleanBuffer) -> Result<Column> {
    let mut has_failed = false;
    let values = formula.evaluate(frame, &mut |row, _| has_failed |= selected.value(row));
    if has_failed {
        return Err(not_computable());
    }
    values.map_err(scan_error)
}

fn scan_error(error: Error) -> DataFusionError {
    match error {
        Error::Read(error) => error,
        Error::Evaluate(_) | Error::Path(_) | Error::Row(_) => not_computable(),
        other => DataFusionError::External(Box::new(other)),
    }
}
