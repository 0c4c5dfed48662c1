//! Channel documents: a service, where its addresses come from, and the rules for using it.

use std::collections::{BTreeMap, HashSet};

use serde::{Deserialize, Serialize};
use tagma_channels::{Content, FieldType, KindInfo, Mode, Sms};
use tagma_core::{
    Message, OneId, ToMessage,
    catalog::Purpose,
    document::flag_value,
    message,
    outbound::Medium,
    schema::Name,
    time::{MICROS_PER_DAY, MICROS_PER_SECOND, Zone, local_to_utc, utc_to_local},
};

use super::{Cost, Price, Span};
use crate::{Error, Host, READ_PEOPLE_MAX, Result};

/// A channel. Its settings hold references to secrets, never secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChannelDocument {
    /// Its name.
    #[serde(rename = "channel")]
    pub name: Name,
    /// Name to show to users.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// Name of its kind.
    pub kind: String,
    /// The kind's settings.
    #[serde(default, skip_serializing_if = "serde_json::Map::is_empty")]
    pub settings: serde_json::Map<String, serde_json::Value>,
    /// `table.column` or a tag's name. `None`: the OneID is the address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// WeCom: `table.column` or a tag that holds the staff member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub staff: Option<String>,
    /// How a generic kind, such as a webhook, reaches people. See [`Self::medium`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub medium: Option<Medium>,
    /// Whether only opted-in addresses are contacted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(deserialize_with = "tagma_core::document::flag")]
    pub require_opt_in: bool,
    /// Whether it passes people to a partner. See [`Self::is_third_party`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(deserialize_with = "tagma_core::document::flag")]
    pub third_party: bool,
    /// When messages wait.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quiet_hours: Option<QuietHours>,
    /// Frequency caps per person, across all deliveries on this channel.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub caps: Vec<Cap>,
    /// Rate limits, in addition to the service's own.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rate: Vec<Rate>,
    /// The price of a message; for an SMS, of each part.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cost: Option<Price>,
    /// Maximum people per call, if lower than the service's limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch_size: Option<usize>,
    /// Where the owners of failing and stale tags are alerted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tag_alerts: Option<TagAlertRoutes>,
}

/// The addresses of tag owners on one channel.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TagAlertRoutes {
    /// Addresses by the `owner` of a tag.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub owners: BTreeMap<String, String>,
    /// The address for all other tags.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub default: Option<String>,
    /// The language of the messages.
    #[serde(default)]
    pub language: AlertLanguage,
}

/// The language of alerts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AlertLanguage {
    /// English.
    #[default]
    En,
    /// Chinese.
    Zh,
}

impl TagAlertRoutes {
    pub(crate) fn address(&self, owner: Option<&str>) -> Option<&str> {
        let own = owner.and_then(|owner| self.owners.get(owner));
        own.or(self.default.as_ref()).map(String::as_str)
    }

    fn problem(&self, kind: &str) -> Option<Message> {
        let addresses = Vec::from_iter(self.owners.values().chain(&self.default));
        if !["webhook", "email", "wecom_staff"].contains(&kind) {
            Some(message!(
                "alerts_channel_kind",
                "`tag_alerts` needs a channel of kind `webhook`, `email` or `wecom_staff`"
            ))
        } else if addresses.is_empty() || addresses.iter().any(|one| one.trim().is_empty()) {
            Some(message!(
                "alerts_recipients",
                "`tag_alerts` needs `owners` or a `default`, and no address may be empty"
            ))
        } else {
            None
        }
    }
}

/// A daily period. It may span midnight.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct QuietHours {
    /// Start, as `HH:MM`.
    pub from: String,
    /// End, as `HH:MM`.
    pub to: String,
    /// IANA name of their time zone. `None`: the cluster's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timezone: Option<String>,
}

/// The maximum number of messages to one person in any period.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cap {
    /// Number of messages.
    pub messages: u32,
    /// The period.
    pub per: Span,
}

/// The maximum number of people who are contacted in any period.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rate {
    /// Number of people.
    pub people: u64,
    /// The period.
    pub per: Span,
}

impl ChannelDocument {
    /// Parses and validates a document. Reads no secret and needs no cluster.
    pub fn from_json(json: &str) -> Result<Self> {
        let mut document: Self = serde_json::from_str(json)
            .map_err(|error| Error::invalid_document("channel", json, &error))?;
        document.normalize_flags();
        let name = &document.name;
        let named = |error: Error| Error::invalid(error.to_message().about("channel", name));
        document.validate().map_err(named)?;
        Ok(document)
    }

    /// The document as a JSON object.
    pub fn to_json(&self) -> String {
        crate::codec::to_json(self)
    }

    /// Rejects keys that nodes at this feature level cannot read.
    pub fn check_level(&self, level: u32) -> Result<()> {
        for field in self.kind_info()?.settings_in(&self.settings) {
            Error::require_level(field.name, field.level, level)?;
        }
        Ok(())
    }

    /// The description of its kind.
    pub fn kind_info(&self) -> Result<&'static KindInfo> {
        Ok(tagma_channels::kind(&self.kind)?)
    }

    /// The medium whose refusals apply: the stated one, or else that of its kind and settings.
    pub fn medium(&self) -> Medium {
        let implied = self
            .kind_info()
            .map(|kind| kind.medium_with(&self.settings));
        self.medium.or(implied.ok()).unwrap_or(Medium::All)
    }

    /// What a message with this content costs now. `kind` is the channel's.
    pub(crate) fn cost_of(&self, kind: &KindInfo, content: &Content) -> Cost {
        let parts = || Sms::of(kind, &self.settings, content).map_or(1, |sms| sms.parts);
        let cost = self.cost.map(|price| price.times(parts()));
        cost.unwrap_or_default()
    }

    /// Whether it passes people to a partner or an ad platform, and so omits those who refuse that.
    pub fn is_third_party(&self) -> bool {
        self.third_party || self.kind_info().is_ok_and(KindInfo::is_ad_platform)
    }

    /// Those of `people` who must not be passed to this channel, because they refuse sharing.
    pub(crate) async fn unshared(
        &self,
        host: &dyn Host,
        people: &[OneId],
    ) -> Result<HashSet<OneId>> {
        let mut refusing = HashSet::new();
        if self.is_third_party() {
            for chunk in people.chunks(READ_PEOPLE_MAX) {
                refusing.extend(host.refusing(Purpose::Sharing, chunk).await?);
            }
        }
        Ok(refusing)
    }

    /// Alerts skip the hold-out and deduplication, so they must not reach customers.
    pub(crate) fn check_alerts(&self) -> Result<()> {
        if self.address.is_none() || self.kind_info()?.addresses_staff() {
            return Ok(());
        }
        Err(Error::invalid(message!(
            "alert_to_customers",
            "channel `{name}` addresses customers: an alert needs a channel of kind `wecom_staff`, \
             or one without an `address`",
            name = self.name
        )))
    }

    /// Stores settings such as `tls: yes` in a form that every version reads.
    fn normalize_flags(&mut self) {
        let fields = self
            .kind_info()
            .map(|kind| kind.settings)
            .unwrap_or_default();
        for field in fields
            .iter()
            .filter(|field| matches!(field.field_type, FieldType::Bool))
        {
            if let Some(value) = self.settings.get_mut(field.name)
                && !matches!(value.as_str(), Some("true" | "false"))
                && let Some(flag) = flag_value(value)
            {
                *value = flag.into();
            }
        }
    }

    fn validate(&self) -> Result<()> {
        let kind = self.kind_info()?;
        tagma_channels::validate_settings(&self.kind, &self.settings)?;
        let is_source = |text: &String| text.splitn(2, '.').all(|part| Name::new(part).is_ok());
        let hours = self.quiet_hours.as_ref();
        if let Some(name) = hours.and_then(|hours| hours.timezone.as_ref()) {
            tagma_core::time::zone(name).map_err(|error| Error::invalid(error.to_string()))?;
        }
        let implied = kind.medium_with(&self.settings);
        let problem = if kind.needs_address() && self.address.is_none() {
            message!(
                "address_required",
                "this kind needs an `address`: a tag, or table.column"
            )
        } else if !self.address.iter().chain(&self.staff).all(is_source) {
            message!(
                "invalid_address_source",
                "`address` and `staff` must be a tag's name, or table.column"
            )
        } else if implied != Medium::All && self.medium() != implied {
            message!(
                "medium_not_applicable",
                "this channel's medium is `{medium}`, which `medium` cannot change",
                medium = implied.name()
            )
        } else if self.staff.is_some() && !kind.uses_staff() {
            message!(
                "staff_not_applicable",
                "only channels to WeCom contacts have `staff`"
            )
        } else if self.staff.is_none() && kind.uses_staff() && kind.mode == Mode::Sync {
            message!(
                "staff_required",
                "WeCom tags belong to pairs of a customer and a staff member, so `staff` is needed"
            )
        } else if hours.is_some_and(|hours| hours.bounds().is_none()) {
            message!(
                "invalid_quiet_hours",
                "`quiet_hours` needs two different times, such as from: \"20:00\" and to: \
                 \"08:00\""
            )
        } else if kind.mode == Mode::Sync && (hours.is_some() || !self.caps.is_empty()) {
            message!(
                "sync_has_no_limits",
                "a sync sends no messages, so it has no `quiet_hours` or `caps`"
            )
        } else if kind.mode == Mode::Sync && self.cost.is_some() {
            message!(
                "sync_has_no_cost",
                "a sync sends no messages, so it has no `cost`"
            )
        } else if self.caps.iter().any(|cap| cap.messages == 0) {
            message!("cap_too_low", "a cap must allow at least 1 message")
        } else if self.rate.iter().any(|rate| rate.people == 0) {
            message!("rate_too_low", "a rate must allow at least 1 person")
        } else if self.batch_size == Some(0) {
            message!("batch_too_small", "`batch_size` must be at least 1")
        } else if let Some(problem) = self
            .tag_alerts
            .as_ref()
            .and_then(|to| to.problem(kind.name))
        {
            problem
        } else {
            return Ok(());
        };
        Err(Error::invalid(problem))
    }
}

impl QuietHours {
    /// Start and end, in microseconds after midnight.
    fn bounds(&self) -> Option<(i64, i64)> {
        let parse = |text: &str| {
            let (hours, minutes) = text.split_once(':')?;
            let (hours, minutes): (u8, u8) = (hours.parse().ok()?, minutes.parse().ok()?);
            let seconds = i64::from(hours) * 3_600 + i64::from(minutes) * 60;
            (hours < 24 && minutes < 60).then_some(seconds * MICROS_PER_SECOND)
        };
        Some((parse(&self.from)?, parse(&self.to)?)).filter(|(from, to)| from != to)
    }

    /// Their own zone, or else the cluster's.
    fn zone_or(&self, zone: Zone) -> Zone {
        let own = self.timezone.as_deref().map(tagma_core::time::zone);
        own.and_then(|own| own.ok()).unwrap_or(zone)
    }

    /// When they next begin, at or after `time`. `zone` is the cluster's.
    pub(crate) fn next_start(&self, time: i64, zone: Zone) -> Option<i64> {
        let zone = self.zone_or(zone);
        let (from, _) = self.bounds()?;
        let local = utc_to_local(time, zone).ok()?;
        let left = (from - local).rem_euclid(MICROS_PER_DAY);
        let start = local_to_utc(local + left, zone).ok();
        Some(start.filter(|&start| start >= time).unwrap_or(time + left))
    }

    /// The end of the quiet hours, if `time` is within them. `zone` is the cluster's.
    pub fn end(&self, time: i64, zone: Zone) -> Option<i64> {
        let zone = self.zone_or(zone);
        let (from, to) = self.bounds()?;
        let local = utc_to_local(time, zone).ok()?;
        let length = (to - from).rem_euclid(MICROS_PER_DAY);
        let left = length - (local - from).rem_euclid(MICROS_PER_DAY);
        // Where clocks are put back, the local end can also denote an earlier instant.
        let end = local_to_utc(local + left, zone)
            .ok()
            .filter(|&end| end > time);
        (left > 0).then(|| end.unwrap_or(time + left))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quiet_hours_next_begin_in_their_own_zone() {
        let hours = QuietHours {
            from: "20:00".to_owned(),
            to: "08:00".to_owned(),
            timezone: Some("Asia/Shanghai".to_owned()),
        };
        let hour = 3_600 * MICROS_PER_SECOND;
        let midnight = 20_000 * MICROS_PER_DAY;
        let utc = tagma_core::time::zone("UTC").unwrap();
        for (now, start) in [(1, 12), (11, 12), (13, 36)] {
            let found = hours.next_start(midnight + now * hour, utc);
            assert_eq!(found, Some(midnight + start * hour));
        }
    }

    #[test]
    fn flags_are_read_as_people_type_them() {
        let read = |yes: &str, no: &str| {
            let yaml = format!(
                "channel: a\nkind: sandbox\ntitle: Yes\nrequire_opt_in: {yes}\n\
                 third_party: {no}\nsettings: {{real_coupons: {yes}}}"
            );
            ChannelDocument::from_json(&tagma_core::document::yaml_to_json(&yaml, "a").unwrap())
        };
        let expected = read("true", "false").unwrap();
        assert_eq!(expected.title, "Yes");
        assert_eq!(read("Yes", "off").unwrap(), expected);
        assert_eq!(read("TRUE", "'no'").unwrap(), expected);
        assert!(read("true", "maybe").is_err());
    }
}
