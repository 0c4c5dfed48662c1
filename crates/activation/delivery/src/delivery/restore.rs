//! Keeps a restored cluster from repeating the messages that left after its backup.
//!
//! | Key | Meaning |
//! | --- | --- |
//! | `sent-after-backup/delivery/ID` | The send cannot be resumed |
//! | `sent-after-backup/campaign/NAME` | The campaign cannot be started or resumed |
//! | `sent-after-backup/restore` | The time of the latest restore |

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tagma_channels::Mode;
use tagma_core::{
    Message,
    catalog::{Catalog, Expected, Record, RecordChange, apply_record_changes},
    error::ServiceResult,
    message,
    time::{MICROS_PER_DAY, MICROS_PER_SECOND},
};

use super::record::all;
use crate::{
    DeliveryPolicy, DeliveryView, Engine, Error, Result,
    campaign::{CampaignInfo, CampaignState, Step},
    codec::{from_record, to_json},
    spec::ChannelDocument,
};

const PREFIX: &str = "sent-after-backup/";
const RESTORE_KEY: &str = "sent-after-backup/restore";
const MICROS_PER_HOUR: u64 = 3_600 * MICROS_PER_SECOND.unsigned_abs();

/// The record at [`RESTORE_KEY`]. Accepting the risks of a restore does not remove it.
/// Its times are UTC microseconds.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct LatestRestore {
    restored_at: i64,
    #[serde(default)]
    pub(crate) backed_up_at: i64,
}

impl LatestRestore {
    pub(crate) fn of(catalog: &Catalog) -> Result<Option<Self>> {
        catalog
            .records
            .get(RESTORE_KEY)
            .map(from_record)
            .transpose()
    }

    /// Whether rows that arrive at a time can be those that it removed. A monthly export can take
    /// five weeks to bring them back.
    pub(crate) fn may_repeat_lost_rows(self, arrival: i64) -> bool {
        (0..35 * MICROS_PER_DAY).contains(&(arrival - self.restored_at))
    }
}

/// Records that `backup` is restored at this time, in UTC microseconds.
///
/// # Errors
/// Those of [`apply_record_changes`].
pub fn mark_restore_time(backup: &mut Catalog, restored_at: i64) -> ServiceResult<()> {
    let body = to_json(&LatestRestore {
        restored_at,
        backed_up_at: backup.stamp,
    });
    let change = RecordChange::put(RESTORE_KEY, Expected::Any, body);
    apply_record_changes(&mut backup.records, backup.applied, &[change])?;
    Ok(())
}

fn incomplete_caps_warning(
    restore: Option<&Record>,
    channel: &ChannelDocument,
    policy: &DeliveryPolicy,
    now: i64,
) -> Result<Option<Message>> {
    let Some(restore) = restore else {
        return Ok(None);
    };
    let LatestRestore { restored_at, .. } = from_record(restore)?;
    let kind = channel.kind_info()?;
    let is_to_customers = kind.mode != Mode::Sync && !kind.addresses_staff();
    let mut caps = channel.caps.clone();
    if is_to_customers && policy.caps_apply_to(channel.name.as_str()) {
        caps.extend_from_slice(&policy.caps);
    }
    let period = caps.iter().map(|cap| cap.per.micros()).max();
    let remaining = period.map_or(0, |period| restored_at.saturating_add(period) - now);
    let warning = message!(
        "launch_caps_after_restore",
        "the cluster was restored, and the frequency caps of channel `{channel}` do not count the \
         messages sent after the backup: omit their recipients, or wait {hours} h",
        channel = channel.name,
        hours = remaining.unsigned_abs().div_ceil(MICROS_PER_HOUR)
    );
    Ok((remaining > 0).then_some(warning))
}

/// Marks the sends and campaigns that have newer messages in one of the `other` states than in
/// `backup`. Returns them as `delivery/ID` and `campaign/NAME`.
///
/// # Errors
/// Corrupt if a record cannot be decoded.
pub fn mark_later_sends(backup: &mut Catalog, other: &[&Catalog]) -> ServiceResult<Vec<String>> {
    let known = all(backup.records.iter())?.into_iter();
    let known = BTreeMap::from_iter(known.map(|one| (one.id, one.progress.last_sent_at)));
    let mut senders = BTreeSet::new();
    for catalog in other {
        for delivery in all(catalog.records.iter())? {
            // An older delivery that the backup lacks has expired.
            let recorded = known.get(&delivery.id).copied().unwrap_or(backup.stamp);
            if delivery.progress.last_sent_at > recorded {
                senders.insert(match delivery.header.step {
                    Some(step) => format!("campaign/{}", step.campaign),
                    None => format!("delivery/{}", delivery.id),
                });
            }
        }
    }
    let marks = senders.iter().map(|sender| {
        RecordChange::put(format!("{PREFIX}{sender}"), Expected::Any, "{}".to_owned())
    });
    apply_record_changes(&mut backup.records, backup.applied, &Vec::from_iter(marks))?;
    Ok(Vec::from_iter(senders))
}

impl Engine {
    /// The launch warning for a channel whose frequency caps, its own or the policy's, cover a
    /// time before the latest restore.
    ///
    /// # Errors
    /// Corrupt if a record cannot be decoded.
    pub fn check_restored_caps(&self, channel: &ChannelDocument) -> Result<Option<Message>> {
        let restore = self.host.record(RESTORE_KEY);
        let policy = self.delivery_policy()?;
        incomplete_caps_warning(restore.as_ref(), channel, &policy, self.host.now())
    }

    /// [`Self::check_restored_caps`] for a campaign that has started. A restore pauses it, and it
    /// resumes without a launch check.
    pub fn campaign_caps_warnings(&self, campaign: &CampaignInfo) -> Vec<Message> {
        if matches!(campaign.state, CampaignState::Draft | CampaignState::Ended) {
            return Vec::new();
        }
        let messages = campaign.live_spec.steps.iter().flat_map(Step::messages);
        let channels = BTreeSet::from_iter(messages.map(|one| one.channel.as_str()));
        let channels = channels.into_iter();
        Vec::from_iter(channels.filter_map(|name| self.channel_caps_warning(name)))
    }

    /// As [`Self::campaign_caps_warnings`], for a delivery.
    pub fn delivery_caps_warning(&self, delivery: &DeliveryView) -> Option<Message> {
        let warning = self.channel_caps_warning(&delivery.spec.channel);
        warning.filter(|_| delivery.state.is_active())
    }

    /// A channel or a policy that cannot be read is reported when a message needs it.
    fn channel_caps_warning(&self, name: &str) -> Option<Message> {
        self.host.record(RESTORE_KEY)?;
        let channel = self.channel_view(name).ok()?.document;
        self.check_restored_caps(&channel).ok()?
    }

    /// Rejects a `delivery` or a `campaign` that [`mark_later_sends`] has marked.
    pub(crate) fn check_later_sends(&self, kind: &str, name: &str) -> Result<()> {
        if self
            .host
            .record(&format!("{PREFIX}{kind}/{name}"))
            .is_none()
        {
            return Ok(());
        }
        Err(Error::conflict(message!(
            "sent_after_backup",
            "`{name}` sent messages after the restored backup, and would repeat them: cancel or \
             end it, and use a new name for the people who still need a message",
            name
        )))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};
    use tagma_core::time::MICROS_PER_DAY;

    use super::*;

    #[test]
    fn caps_warn_until_their_longest_period_has_passed_since_the_restore() {
        let warning = |catalog: &Catalog, caps: &Value, policy: &Value, day: i64| {
            let channel = json!({"channel": "sms", "kind": "sandbox", "caps": caps});
            let channel: ChannelDocument = from_value(channel).expect("a channel");
            let policy: DeliveryPolicy = from_value(policy.clone()).expect("a policy");
            let restore = catalog.records.get(RESTORE_KEY);
            let found = incomplete_caps_warning(restore, &channel, &policy, day * MICROS_PER_DAY);
            found.expect("a valid record").map(|warning| warning.text)
        };
        let caps = json!([{"messages": 1, "per": "1d"}, {"messages": 3, "per": "7d"}]);
        let no_caps = json!([]);
        let no_policy = json!({});
        let mut catalog = Catalog::default();
        assert_eq!(warning(&catalog, &caps, &no_policy, 100), None);

        mark_restore_time(&mut catalog, 100 * MICROS_PER_DAY).expect("marked");
        let own = warning(&catalog, &caps, &no_policy, 105).expect("a warning");
        assert!(own.contains("`sms`") && own.ends_with("wait 48 h"), "{own}");
        assert_eq!(warning(&catalog, &caps, &no_policy, 107), None);
        assert_eq!(warning(&catalog, &no_caps, &no_policy, 99), None);

        let shared = json!({"caps": caps});
        assert_eq!(warning(&catalog, &no_caps, &shared, 105), Some(own));
        let exempt = json!({"caps": caps, "exempt_channels": ["sms"]});
        assert_eq!(warning(&catalog, &no_caps, &exempt, 105), None);
    }
}
