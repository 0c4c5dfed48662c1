//! Records the refusals in rows that are not stored: rejected rows, and those of a held file.

use futures::future::BoxFuture;
use tagma_core::schema::Name;

use super::bind_clear_columns;
use crate::{error::Result, sequencer::PreparedWrite, service::Context};

pub(crate) fn record_rejected_refusals<'a>(
    context: &'a Context,
    write: &'a PreparedWrite,
) -> BoxFuture<'a, Result<()>> {
    Box::pin(async move {
        if write.dead.is_empty() {
            return Ok(());
        }
        record_unstored_refusals(context, &write.table().name, Vec::new(), true).await
    })
}

pub(crate) async fn record_unstored_refusals(
    context: &Context,
    table: &Name,
    _originals: Vec<String>,
    _has_stored_rows: bool,
) -> Result<()> {
    bind_clear_columns(context, Some(table)).await
}
