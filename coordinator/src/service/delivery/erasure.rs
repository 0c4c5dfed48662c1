//! The part of deliveries in an erasure, a purge and the export of a person. Leader only.

use std::collections::HashMap;

use tagma_core::{LogIndex, OneId, catalog::PurgeProgress};
use tagma_delivery::UnreachableSet;
use tagma_privacy::SetSearch;

use super::LeaderEngine;
use crate::{error::Result, service::Context};

/// Removes what deliveries, campaigns and tasks store about the people erased up to `through`.
///
/// # Errors
/// Unavailable while a synced set still holds one of them, unless the purge `is_overdue`.
pub(in crate::service) async fn purge(
    context: &Context,
    through: LogIndex,
    is_overdue: bool,
) -> Result<PurgeProgress> {
    let engine = LeaderEngine::get(context).await?;
    Ok(engine.purge(through, is_overdue).await?)
}

/// The synced sets that can still hold people of the erasure at `index`, after its purge.
pub(in crate::service) async fn unreachable(
    context: &Context,
    index: LogIndex,
) -> Result<Vec<UnreachableSet>> {
    Ok(LeaderEngine::get(context).await?.unreachable_sets(index)?)
}

/// The channels that were given messages to `people`, each with the number of those people. An
/// erasure hides this, so call it before the erasure.
pub(in crate::service) async fn recipients(
    context: &Context,
    people: &[OneId],
) -> Result<Vec<(String, u64)>> {
    if context.catalog().outcomes_table.is_none() {
        return Ok(Vec::new());
    }
    Ok(LeaderEngine::get(context).await?.recipients(people).await?)
}

/// Captures the current state of the synced sets, so that they can still be searched for `people`
/// after their erasure. `people` maps each of their OneIDs to its person.
pub(in crate::service) async fn set_search(
    context: &Context,
    people: HashMap<OneId, OneId>,
) -> Result<SetSearch> {
    if context.catalog().outcomes_table.is_none() {
        return Ok(SetSearch {
            channels: Vec::new(),
            recipients: Box::pin(async { Ok(Vec::new()) }),
        });
    }
    let engine = LeaderEngine::get(context).await?;
    let sets = engine.stored_sets();
    Ok(SetSearch {
        channels: sets.channels(),
        recipients: Box::pin(async move { Ok(engine.set_recipients(&sets, &people).await?) }),
    })
}

/// The export of a person's `consent`, `messages`, `tasks` and `channels`, regardless of the
/// caller's clearance.
pub(in crate::service) async fn person_data(
    context: &Context,
    person: OneId,
) -> Result<serde_json::Value> {
    Ok(LeaderEngine::get(context)
        .await?
        .person_data(person)
        .await?)
}
