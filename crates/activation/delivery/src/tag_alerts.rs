//! Alerts to the owners of failing and stale tags, through channels that have `tag_alerts`.
//!
//! One record lists the problems that each address has been sent. It is written after the send, so
//! a change of leader can repeat an alert but cannot lose one.

use std::collections::{BTreeMap, BTreeSet};

use tagma_channels::{Batch, Content, Message, Status};
use tagma_core::{
    OneId, ShardId,
    catalog::{Expected, RecordChange},
    limits::SHARDS_MAX,
};

use crate::{
    Engine, Error, Result,
    channel::{UnsubscribeLinks, Usage},
    codec::{from_record, to_json},
    consent::Contact,
    spec::{AlertLanguage, ChannelDocument},
};

const RECORD: &str = "tag-alerts";

/// Lines of one message. With the longest names, they still fit into a WeCom message.
const LINES_MAX: usize = 10;

/// A tag that needs its owner's attention.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TagAlert {
    /// The tag's name.
    pub tag: String,
    /// Its owner.
    pub owner: Option<String>,
    /// The reason code of its worst finding.
    pub reason: &'static str,
    /// Whether messages must omit its name.
    pub is_confidential: bool,
}

impl Engine {
    /// Sends each address one message with those of the current `problems` that are new to it.
    /// Returns why messages failed; the next call retries them. Calls must not overlap.
    #[tagma_macros::boxed]
    pub async fn alert_tag_owners(&self, problems: &[TagAlert]) -> Result<Vec<String>> {
        if self.is_copy() {
            return Ok(Vec::new());
        }
        let known = self
            .host
            .record(RECORD)
            .as_ref()
            .map(from_record)
            .transpose()?;
        let known: BTreeSet<String> = known.unwrap_or_default();
        let (mut sent, mut failures) = (BTreeSet::new(), Vec::new());
        for channel in self.list_channels()? {
            let document = &channel.document;
            let Some(routes) = &document.tag_alerts else {
                continue;
            };
            let key = |address: &str, alert: &TagAlert| {
                format!("{}/{}/{}/{address}", document.name, alert.tag, alert.reason)
            };
            let mut due: BTreeMap<&str, Vec<&TagAlert>> = BTreeMap::new();
            for alert in problems {
                let Some(address) = routes.address(alert.owner.as_deref()) else {
                    continue;
                };
                if known.contains(&key(address, alert)) {
                    sent.insert(key(address, alert));
                } else {
                    due.entry(address).or_default().push(alert);
                }
            }
            let hours = document.quiet_hours.as_ref();
            if hours.is_some_and(|hours| hours.end(self.host.now(), self.host.zone()).is_some()) {
                continue;
            }
            for (address, mut alerts) in due {
                // A position in the alphabetical order would hint at an omitted name.
                alerts.sort_by_key(|alert| alert.is_confidential);
                let content = content(&document.kind, routes.language, &alerts);
                match self.send_alert(document, address, content).await {
                    Ok(()) => sent.extend(alerts.iter().map(|alert| key(address, alert))),
                    Err(error) => failures.push(format!("channel `{}`: {error}", document.name)),
                }
            }
        }
        if sent != known {
            let change = RecordChange::put(RECORD, Expected::Any, to_json(&sent));
            self.host.commit(vec![change]).await?;
        }
        Ok(failures)
    }

    async fn send_alert(
        &self,
        document: &ChannelDocument,
        address: &str,
        content: Content,
    ) -> Result<()> {
        let channel = self.open_channel(document.name.as_str())?;
        let address = channel.client.normalize(address);
        let address =
            address.ok_or_else(|| Error::invalid("`tag_alerts` has an invalid address"))?;
        let hash = channel.hash(&address);
        let consent = self.address_gate(Contact::on(&channel, true, "")).await?;
        if consent.forbids_address(&channel, &address) {
            return Ok(());
        }
        let mut unsubscribe_url = None;
        if channel.kind.needs_unsubscribe_url() {
            unsubscribe_url =
                Some(UnsubscribeLinks::new(&*self.host, channel.name(), None)?.url(hash, None));
        }
        let now = self.tick();
        if channel.allowance(now, 1).is_err() {
            return Err(Error::conflict("its rate limit is reached"));
        }
        channel.spend(&mut Usage::default(), now, 1, 1);
        let key = format!("alert-{now:x}");
        // A message needs a OneID, and an alert is about no person.
        let last_shard = ShardId::new(SHARDS_MAX).expect("the maximum is a valid shard");
        let message = Message {
            id: key.clone(),
            oneid: OneId::new(last_shard, u32::MAX),
            address,
            staff: None,
            content,
            unsubscribe_url,
        };
        let batch = Batch {
            key,
            time_us: now,
            messages: vec![message],
        };
        // Unlike a message to a customer, an alert whose outcome is unknown is sent again.
        let sent = channel.measure(channel.client.send(&batch)).await?;
        match sent.statuses.first() {
            Some(Status::Accepted | Status::Delivered) => Ok(()),
            _ => Err(Error::invalid("the service did not accept the message")),
        }
    }
}

/// Reasons and non-confidential names only: an error of a run can quote a person's values.
fn content(kind: &str, language: AlertLanguage, alerts: &[&TagAlert]) -> Content {
    let choose = |english: &'static str, chinese: &'static str| match language {
        AlertLanguage::En => english,
        AlertLanguage::Zh => chinese,
    };
    let heading = choose("Tagma: tags that need attention", "Tagma：需要处理的标签");
    let title = format!("{heading} ({})", alerts.len());
    let mut lines = vec![title.clone()];
    for alert in alerts.iter().take(LINES_MAX) {
        let problem = match alert.reason {
            "stale" => choose("its values are behind schedule", "未按计划更新"),
            "emptied" => choose("no person has a value any more", "已无人有值"),
            "tests_failed" => choose("its new values failed a test", "新结果未通过校验"),
            "blocked" => choose("a tag that it reads failed", "上游标签计算失败"),
            _ => choose("its last run failed", "最近一次计算失败"),
        };
        let name = if alert.is_confidential {
            choose("(confidential tag)", "（保密标签）")
        } else {
            alert.tag.as_str()
        };
        lines.push(format!("{name}: {problem}"));
    }
    lines.extend((alerts.len() > LINES_MAX).then(|| "…".to_owned()));
    lines.push(choose("Details: tagma tag health", "详情见控制台的标签页面").to_owned());
    let mut fields = vec![("text".to_owned(), lines.join("\n"))];
    if kind == "email" {
        fields.push(("subject".to_owned(), title));
    } else if kind == "webhook" {
        fields.push(("title".to_owned(), title));
        fields.extend(
            alerts
                .iter()
                .filter(|one| !one.is_confidential)
                .map(|one| (format!("data.{}", one.tag), one.reason.to_owned())),
        );
    }
    fields.into_iter().collect()
}
