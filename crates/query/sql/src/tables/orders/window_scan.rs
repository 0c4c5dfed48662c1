//! `WindowScan`: all rows of a table, stored or derived, for one window of people at a time.

use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch};
use arrow::datatypes::DataType;
use datafusion::common::Result;
use datafusion::execution::TaskContext;
use datafusion::logical_expr::Expr;

use super::columns::{batch_bytes, converted, named};
use super::operator::{Operator, OperatorBuilder, TableRequest};
use super::window::Windows;
use crate::run::Bounds;
use crate::tables::TableAt;

/// What a [`WindowScan`] returns.
pub(crate) struct WindowRead {
    /// Stored columns besides `oneid`.
    pub(crate) names: Vec<String>,
    /// Rows for which one of these is not true may be skipped.
    pub(crate) filters: Vec<Expr>,
    pub(crate) oneids: Bounds,
    /// If set, only the rows of these ascending people.
    pub(crate) among: Option<Arc<[i64]>>,
}

pub(crate) struct WindowScan {
    windows: Windows,
    operator: Operator,
}

impl WindowScan {
    pub(crate) async fn open(
        context: &TaskContext,
        at: &TableAt,
        read: WindowRead,
    ) -> Result<Self> {
        let mut windows = Windows::new(context, read.oneids);
        windows.among = read.among;
        let mut builder = OperatorBuilder::new(context, at, windows);
        let request = TableRequest {
            names: read.names,
            times: at
                .schema
                .derivation
                .as_ref()
                .and(at.times_passing(&read.filters)),
            filters: read.filters,
        };
        let operator = builder.open(&at.schema, request).await?;
        let windows = builder.windows;
        Ok(Self { windows, operator })
    }

    /// The `oneid` that ends the next window, and its rows. Each batch ascends by `oneid`.
    pub(crate) async fn next(&mut self) -> Result<Option<(i64, Vec<RecordBatch>)>> {
        let Some(window) = self.windows.next_window().await? else {
            return Ok(None);
        };
        let rows = self.operator.rows(&window)?;
        self.windows
            .reserve_result(rows.iter().map(batch_bytes).sum())?;
        Ok(Some((window.start + window.width as i64, rows)))
    }

    /// The column `name` of one of its batches, with `data_type` or the compact form of that.
    pub(crate) fn column(
        batch: &RecordBatch,
        name: &str,
        data_type: &DataType,
    ) -> Result<ArrayRef> {
        converted(named(batch, name)?, data_type)
    }
}
