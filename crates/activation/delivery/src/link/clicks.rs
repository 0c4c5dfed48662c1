//! Which clicks count, and what deliveries know about them.

use std::collections::BTreeSet;

use tagma_core::{
    ErrorKind,
    catalog::{Expected, RecordChange},
    time::MICROS_PER_SECOND,
};

use super::{
    click_log::{self, ClickGuard},
    targets::{self, Target},
    token::TokenKeys,
};
use crate::{Engine, OutcomeRow, Result, codec::delete_record, erasure::is_placeholder};

/// The `event` of a click's row in the outcomes table.
pub const CLICKED: &str = "clicked";

/// Security gateways open links as a message arrives, and often pose as browsers.
const SCANNER_PERIOD: i64 = 5 * MICROS_PER_SECOND;
/// A person does not open this many links in one visit, nor both of a message's two.
const SCANNER_LINKS: usize = 3;

impl Engine {
    /// Records a click on the link with this token. Returns whether it counted: only the first
    /// click of a message does, and not within 5 s of its sending, unless that was simulated.
    /// Nor does a gateway that opens several links, so a message that can have several delays the
    /// call by some seconds.
    ///
    /// # Errors
    /// `NotFound` if the token is invalid, or its delivery has expired.
    #[tagma_macros::boxed]
    pub async fn record_click(&self, text: &str) -> Result<bool> {
        let now = self.host.now();
        let (target, token) = targets::verify(&*self.host, text)?;
        let header = match self.load_delivery(&target.delivery) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(false),
            other => other?.header,
        };
        let mut sent_before = self.superseded_at(&target).unwrap_or(i64::MAX);
        if !header.simulated {
            sent_before = sent_before.min(now - SCANNER_PERIOD + 1);
        }
        let urls = header.spec.inputs().links.len();
        // With parameters, one URL can give a message many links.
        if urls > 1 || token.digest.is_some() || !token.parameters.is_empty() {
            let handle = self.handle(&target.delivery);
            let visits = &handle.clicks.visits;
            let links = urls / header.spec.variants.len().max(1);
            if visits.links_opened(token.position, text).await >= links.clamp(2, SCANNER_LINKS) {
                return Ok(false);
            }
        }
        self.count_click(&target.delivery, token.position, sent_before)
            .await
    }

    /// Records a click on the message at a position of a ledger, whenever it was sent. Returns
    /// whether it counted.
    #[tagma_macros::boxed]
    pub async fn simulate_click(&self, id: &str, position: u32) -> Result<bool> {
        self.count_click(id, position, i64::MAX).await
    }

    /// When a restored cluster began to send the target's delivery. From then on, a position can
    /// be another person's than the one who has the target's link.
    fn superseded_at(&self, target: &Target) -> Option<i64> {
        if target.cluster == self.host.cluster_id() {
            return None;
        }
        let others = targets::of_delivery(&*self.host, &target.delivery).into_iter();
        let others = others.filter(|(_, _, other)| other.cluster != target.cluster);
        let times = others.map(|(_, _, other)| other.created_at);
        times.filter(|&time| time > target.created_at).min()
    }

    async fn count_click(&self, id: &str, position: u32, sent_before: i64) -> Result<bool> {
        let (header, now) = (self.load_delivery(id)?.header, self.tick());
        let handle = self.handle(id);
        let clicks = &handle.clicks;
        if clicks.lock(&*self.host, id).await?.contains(position) {
            return Ok(false);
        }
        let row = {
            let ledger = self.lock_ledger(id).await?;
            let entry = ledger.entries().get(position as usize);
            let Some(entry) = entry.filter(|entry| {
                entry.may_arrive() && entry.time < sent_before && !is_placeholder(entry.oneid)
            }) else {
                return Ok(false);
            };
            let step = header.step.as_ref();
            OutcomeRow {
                delivery: id.to_owned(),
                campaign: step.map(|step| step.campaign.clone()).unwrap_or_default(),
                step: step.map(|step| step.step),
                channel: header.spec.channel.clone(),
                variant: ledger.variant_name(entry.variant).to_owned(),
                layer: ledger.text(entry.layer).to_owned(),
                simulated: header.simulated,
                ..OutcomeRow::new(entry.oneid, now.max(entry.time + 1), CLICKED)
            }
        };
        if self.host.erased().await?.contains(row.oneid) {
            return Ok(false);
        }
        clicks.queue.lock().entry(position).or_insert(row);
        clicks.save(self, id).await.map(|()| true)
    }

    /// The positions in a delivery's ledger whose message was clicked. They are durable.
    #[tagma_macros::boxed]
    pub async fn clicked_positions(&self, id: &str) -> Result<BTreeSet<u32>> {
        self.load_delivery(id)?;
        let handle = self.handle(id);
        let clicks = handle.clicks.lock(&*self.host, id).await?;
        Ok(clicks.positions().collect())
    }

    /// Whether the messages of a delivery have had a tracked link.
    pub fn has_links(&self, id: &str) -> bool {
        !targets::of_delivery(&*self.host, id).is_empty()
    }

    /// The segment expression for the people who clicked a message of a delivery.
    pub fn click_expr(&self, id: &str) -> String {
        let (table, id) = (self.host.outcomes_table(), id.replace('\'', "''"));
        format!("EXISTS (SELECT 1 FROM {table} WHERE delivery = '{id}' AND event = '{CLICKED}')")
    }

    /// For each position, a token with which [`Self::record_click`] counts its message, and whether
    /// it has been clicked. The token is empty if the delivery has no links.
    pub(crate) async fn click_states(
        &self,
        id: &str,
        positions: &[u32],
    ) -> Result<Vec<(String, bool)>> {
        let all = targets::of_delivery(&*self.host, id).into_iter();
        let Some((_, target, _)) = all.max_by_key(|(_, _, target)| target.created_at) else {
            return Ok(vec![(String::new(), false); positions.len()]);
        };
        let (keys, handle) = (TokenKeys::new(&*self.host), self.handle(id));
        let clicks = handle.clicks.lock(&*self.host, id).await?;
        let state = |&at: &u32| (keys.seal(&target, at, &[]), clicks.contains(at));
        Ok(positions.iter().map(state).collect())
    }

    /// Completes the commits of clicks whose callers have failed or given up.
    pub(crate) async fn save_clicks(&self) -> Result<()> {
        let handles = self.handles.lock().clone();
        for (id, handle) in handles {
            handle.clicks.save(self, &id).await?;
        }
        Ok(())
    }

    /// Adds the changes that delete the links and clicks of an expired delivery. No click is
    /// saved until the result is dropped.
    pub(crate) async fn stage_link_deletion(
        &self,
        id: &str,
        changes: &mut Vec<RecordChange>,
    ) -> Result<ClickGuard> {
        let handle = self.handle(id);
        let guard = handle.clicks.lock(&*self.host, id).await?;
        let links = targets::of_delivery(&*self.host, id).into_iter();
        let keys = links.map(|(key, _, _)| key).chain([click_log::key(id)]);
        let stored = keys.filter(|key| self.host.record(key).is_some());
        changes.extend(stored.map(|key| delete_record(key, Expected::Any)));
        Ok(guard)
    }
}
