//! Warns a loader that campaigns are holding the entries that its load has caused.

use std::{collections::BTreeSet, time::Duration};

use tagma_core::{Message, access::Permission, message, schema::Name};
use tagma_delivery::campaign::{CampaignSpec, Start};
use tokio::time::timeout;

use super::{LeaderEngine, input_changes::reads_table, people::parsed};
use crate::{error::Result, service::Context};

/// The maximum time that a load waits for campaigns to read its rows.
const ENTRIES_TIMEOUT: Duration = Duration::from_secs(5);

/// A warning for each campaign that has held entries, and starts on `table`, on one of its business
/// `events` or on an expression that reads it. `rows` is the number just loaded.
pub(in crate::service) async fn held_entry_warnings(
    context: &Context,
    table: &Name,
    events: &BTreeSet<Name>,
    rows: u64,
) -> Result<Vec<Message>> {
    let engine = LeaderEngine::get(context).await?;
    let lineage = context.lineage_of(&context.catalog()).await;
    let reads = |spec: &CampaignSpec| {
        if let Start::Event(start) = &spec.start {
            let mut sources = events.iter().chain([table]);
            return sources.any(|name| name.as_str() == start.table.to_lowercase());
        }
        let expr = spec.entry_expr().and_then(|text| parsed(&text).ok());
        expr.is_some_and(|expr| reads_table(&lineage.upstream(&expr), table))
    };
    let mut campaigns = engine.open_campaigns();
    campaigns.retain(reads);
    // Entries that are held after the timeout show only in the campaign.
    let _timed_out = timeout(ENTRIES_TIMEOUT, engine.await_entries(&campaigns, rows)).await;
    let mut warnings = Vec::new();
    for spec in &campaigns {
        let campaign = engine.campaign(&spec.name)?;
        let Some(held) = &campaign.held_entries else {
            continue;
        };
        let is_visible = context.caller.allows(Permission::Deliver)
            && context.delivery_access().await.sees_campaign(&campaign);
        warnings.push(if is_visible {
            message!(
                "load_entries_held",
                "campaign `{name}` holds the entries of {people} people as unusual, and sends them \
                 nothing: check them, then run `tagma campaign admit {name}` or `tagma campaign \
                 discard {name}`",
                name = spec.name,
                people = held.people
            )
        } else {
            message!(
                "load_entries_held_unseen",
                "a campaign that reads table `{table}` holds unusual entries, and sends them \
                 nothing: ask its owner to admit or discard them",
                table
            )
        });
    }
    Ok(warnings)
}
