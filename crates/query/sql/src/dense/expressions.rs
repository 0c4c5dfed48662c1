//! Physical expressions that are evaluated on some rows of a batch.

use std::collections::BTreeSet;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, RecordBatchOptions, UInt32Array};
use arrow::compute::take;
use arrow::datatypes::{Schema, SchemaRef};
use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_expr::projection::ProjectionExpr;
use datafusion::physical_expr::utils::collect_columns;
use datafusion::physical_expr::{HigherOrderFunctionExpr, PhysicalExpr};

use crate::session::with_column_casts;

pub(super) type Expression = Arc<dyn PhysicalExpr>;

/// The position of the column that `expression` is.
pub(super) fn column_index(expression: &Expression) -> Option<usize> {
    expression.downcast_ref::<Column>().map(Column::index)
}

/// Lambda variables are addressed by their position after all input columns, so an expression with
/// one cannot be moved to another schema.
pub(super) fn has_lambda(expression: &Expression) -> bool {
    let found = expression.exists(|node| Ok(node.is::<HigherOrderFunctionExpr>()));
    found.unwrap_or(true)
}

/// The nodes of `expression`, where column `i` counts as `column_sizes[i]` nodes, or as one.
pub(super) fn node_count(expression: &Expression, column_sizes: &[usize]) -> usize {
    let (mut count, mut pending) = (0, vec![expression]);
    while let Some(node) = pending.pop() {
        let size = column_index(node).and_then(|column| column_sizes.get(column));
        count += size.unwrap_or(&1);
        pending.extend(node.children());
    }
    count
}

/// `expression`, which reads the output of `projection`, over the projection's input.
pub(super) fn substituted(
    expression: &Expression,
    projection: &[ProjectionExpr],
) -> Result<Expression> {
    replace_columns(expression, |column| {
        Arc::clone(&projection[column.index()].expr)
    })
}

fn replace_columns(
    expression: &Expression,
    replacement: impl Fn(&Column) -> Expression,
) -> Result<Expression> {
    let replaced = Arc::clone(expression).transform_up(|node| {
        Ok(match node.downcast_ref::<Column>().map(&replacement) {
            Some(new) => Transformed::yes(new),
            None => Transformed::no(node),
        })
    });
    replaced.map(|replaced| replaced.data)
}

/// Expressions, rewritten over only the columns that they read.
#[derive(Debug)]
pub(super) struct Evaluator {
    /// Positions in the input.
    columns: Vec<usize>,
    schema: SchemaRef,
    expressions: Vec<Expression>,
}

impl Evaluator {
    pub(super) fn new(expressions: &[Expression], input: &Schema) -> Result<Self> {
        let columns = expressions.iter().flat_map(collect_columns);
        let columns: BTreeSet<usize> = columns.map(|column| column.index()).collect();
        let columns = Vec::from_iter(columns);
        let renumbered = |column: &Column| -> Expression {
            let position = columns.partition_point(|index| *index < column.index());
            Arc::new(Column::new(column.name(), position))
        };
        let expressions = expressions.iter();
        let expressions = expressions.map(|expression| replace_columns(expression, renumbered));
        let expressions = expressions.map(|expression| with_column_casts(expression?));
        let expressions = expressions.collect::<Result<Vec<_>>>()?;
        Ok(Self {
            schema: Arc::new(input.project(&columns)?),
            columns,
            expressions,
        })
    }

    /// The value of each expression for `rows` of `batch`; `None`: for all rows.
    pub(super) fn evaluate(
        &self,
        batch: &RecordBatch,
        rows: Option<&UInt32Array>,
    ) -> Result<Vec<ArrayRef>> {
        let mut columns = Vec::with_capacity(self.columns.len());
        for column in &self.columns {
            columns.push(match rows {
                Some(rows) => take(batch.column(*column), rows, None)?,
                None => Arc::clone(batch.column(*column)),
            });
        }
        let count = rows.map_or(batch.num_rows(), UInt32Array::len);
        let options = RecordBatchOptions::new().with_row_count(Some(count));
        let input = RecordBatch::try_new_with_options(Arc::clone(&self.schema), columns, &options)?;
        let values = self.expressions.iter();
        values
            .map(|expression| expression.evaluate(&input)?.into_array(count))
            .collect()
    }
}
