//! Implements [`AudienceSql`] with global SQL.

use std::time::Duration;

use arrow::{
    array::{AsArray, RecordBatch},
    datatypes::Int64Type,
};
use futures::{TryStreamExt, stream::BoxStream};
use tagma_core::{ErrorKind, segment::Bound};
use tagma_insight::{AudienceSql, ColumnVisitor, Error, Result};

use crate::service::{
    Context,
    read::{
        global_sql::{SqlSnapshot, failed},
        point::ReadPoint,
        selections::sql_audience,
    },
};

/// SQL over the people of one audience who are in the caller's row scope.
pub(super) struct RestrictedSql {
    context: Context,
    snapshot: SqlSnapshot,
    zone: String,
}

impl RestrictedSql {
    pub(super) async fn new(context: &Context, point: &ReadPoint, set: &Bound) -> Result<Self> {
        let at = (point.index, point.as_of);
        let mut snapshot = SqlSnapshot::at(&point.catalog, at, &point.cluster_zone);
        snapshot.within = Some(sql_audience(context, point, set).await?);
        Ok(Self {
            context: context.clone(),
            snapshot,
            zone: point.zone.clone(),
        })
    }

    async fn batches(&self, sql: &str) -> Result<BoxStream<'static, Result<RecordBatch>>> {
        let query = (sql, self.zone.as_str(), None);
        let answer = self.snapshot.ask(&self.context, query, Duration::MAX);
        let rows = answer.await?.rows;
        Ok(Box::pin(rows.map_err(failed)))
    }
}

#[tagma_macros::async_impl]
impl AudienceSql for RestrictedSql {
    async fn strings(&self, sql: &str) -> Result<Vec<String>> {
        let (mut batches, mut values) = (self.batches(sql).await?, Vec::new());
        while let Some(batch) = batches.try_next().await? {
            let column = batch.column(0).as_string_opt::<i32>();
            let column = column.ok_or_else(unexpected)?;
            values.extend(column.iter().flatten().map(str::to_owned));
        }
        Ok(values)
    }

    async fn integers(&self, sql: &str, visit: &mut ColumnVisitor<'_>) -> Result<()> {
        let mut batches = self.batches(sql).await?;
        while let Some(batch) = batches.try_next().await? {
            visit(&integer_columns(&batch).ok_or_else(unexpected)?);
            tokio::task::yield_now().await;
        }
        Ok(())
    }
}

fn integer_columns(batch: &RecordBatch) -> Option<Vec<&[i64]>> {
    let columns = batch.columns().iter();
    columns
        .map(|column| Some(&column.as_primitive_opt::<Int64Type>()?.values()[..]))
        .collect()
}

fn unexpected() -> Error {
    let message = "an affinity query returned an unexpected type";
    Error::new(ErrorKind::Internal, message)
}
