//! What is known before anything runs: the columns of a result.

use std::sync::Arc;
use std::time::Duration;

use arrow::datatypes::{Fields, Schema, SchemaRef};
use datafusion::logical_expr::LogicalPlan;

use super::error::Error;
use super::plan::planned;
use crate::runtime::on_deep_stack;
use crate::session::{BrokenOff, Question, SqlRuntime, build_session};

/// The metadata key for the OID of a column's type in PostgreSQL, if Arrow lacks that type.
const POSTGRES_TYPE: &str = "pg_type";

/// The columns of the answer to `question`; any of them may be null.
/// Stack as for [`crate::run_tag`].
///
/// # Errors
/// Those of [`super::ask`] that do not depend on rows.
#[tagma_macros::boxed]
pub async fn answer_columns(runtime: &SqlRuntime, question: &Question) -> Result<SchemaRef, Error> {
    let stop = runtime.stop_after(Duration::MAX);
    let context = build_session(runtime, &question.of_nobody(), &stop);
    let context = context.map_err(Error::planning)?;
    let question = question.clone();
    let planning = on_deep_stack(async move { planned(&context, &question).await });
    let query = stop.within(planning).await?.map_err(|_| BrokenOff)??;
    Ok(query.columns)
}

/// Whether a column can be null changes when a plan is split over shards: so all of them can, and
/// an answer has one schema from its announcement to its last row.
pub(super) fn columns_of(plan: &LogicalPlan, postgres_types: &[(String, u32)]) -> SchemaRef {
    let fields = plan.schema().fields().iter().map(|field| {
        let mut field = field.as_ref().clone().with_nullable(true);
        if let Some((_, oid)) = postgres_types.iter().find(|(name, _)| name == field.name()) {
            let metadata = field.metadata_mut();
            metadata.insert(POSTGRES_TYPE.to_owned(), oid.to_string());
        }
        field
    });
    Arc::new(Schema::new(fields.collect::<Fields>()))
}
