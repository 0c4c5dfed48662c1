//! The tokens of slot decisions, the impressions and clicks that return them, and their report.

use std::sync::Arc;

use tagma_slots::{Recorder, SlotEvent, SlotReport, TokenKey};

use super::documents::find;
use crate::{
    error::Result,
    service::{Context, delivery::SlotHost},
};

/// Separates the key of slot tokens from other keys.
const KEY_CONTEXT: &str = "tagma slot token v1";

/// The key of slot tokens, which all coordinators of the cluster share.
pub(crate) fn token_key(context: &Context) -> TokenKey {
    let secret = context.directory.key().derive(KEY_CONTEXT);
    TokenKey::new(&secret, &context.catalog().sender_id())
}

/// On the leader, records impressions and clicks.
///
/// # Errors
/// As [`Recorder::record`].
#[tagma_macros::boxed]
pub(crate) async fn record(context: &Context, events: &[SlotEvent]) -> Result<Vec<&'static str>> {
    context.leads().await;
    // A token is its own authorization, and one batch has the events of many callers.
    let host = Arc::new(SlotHost(context.unrestricted()));
    let key = token_key(context);
    context.state::<Recorder>().record(host, &key, events).await
}

/// The report of a slot, for the people in the caller's row scope.
///
/// # Errors
/// NotFound; Invalid if the goal cannot be read; those of reading from the workers.
#[tagma_macros::boxed]
pub(crate) async fn report(
    context: &Context,
    name: &str,
    since: Option<i64>,
) -> Result<SlotReport> {
    let saved = find(context, name).await?;
    let _permit = context.gates.exports.enter().await?;
    let host = SlotHost(context.clone());
    tagma_slots::report(&host, &saved.document, since).await
}
