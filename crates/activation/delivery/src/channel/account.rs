//! What a service reports about its recipients. An opt-out or an opt-in is a statement. A bounce or
//! a complaint also suppresses the address on all channels of the same account, which has one
//! callback URL and one sender's reputation.

use std::collections::BTreeSet;

use futures::future::try_join_all;
use serde_json::Value as Json;
use tagma_channels::{CallbackEvent, DEFAULT_TAG_GROUP, Status};
use tagma_core::{ErrorKind, OneId, catalog::SAFE_DEFAULTS_LEVEL};

use super::OpenChannel;
use crate::{
    Engine, Result, SuppressionCause,
    consent::{Address, Choice, Medium, Source, Target},
    erasure::is_placeholder,
    spec::ChannelDocument,
    storage::AddressHash,
};

/// The settings, of any kind, that name an account.
const ACCOUNT_SETTINGS: [&str; 7] = [
    "account",
    "account_sid",
    "app_id",
    "corp_id",
    "host",
    "sdk_app_id",
    "username",
];

/// What a service has reported about a recipient.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Notice {
    OptOut,
    /// A reply that may be an opt-out.
    Unclear,
    /// A reply such as START.
    OptIn,
    Bounce,
    /// A mailbox has failed permanently, but may exist. Repeated, it counts as a bounce.
    Failure,
    /// Suppresses the address, and opts it out.
    Complaint,
}

impl Notice {
    /// What the result of a message says about its address.
    pub(crate) fn of_status(status: &Status, channel: &OpenChannel) -> Option<Self> {
        match status {
            Status::HardBounce => Some(Self::Bounce),
            Status::Failed(why) if why == "bad_address" && channel.kind.name == "email" => {
                Some(Self::Failure)
            }
            // Their block lists hold the numbers that have unsubscribed.
            Status::Failed(why)
                if why == "blocked"
                    && matches!(channel.kind.name, "tencent_sms" | "twilio_sms") =>
            {
                Some(Self::OptOut)
            }
            _ => None,
        }
    }

    /// What it says about consent. A provider of e-mail reports the use of its own link.
    fn statement(self, channel: &OpenChannel, level: u32) -> Option<(Choice, Source)> {
        let source = match self {
            Self::Bounce | Self::Failure => return None,
            Self::OptIn => return Some((Choice::Agreed, Source::Reply)),
            Self::Complaint => Source::Complaint,
            // 0.5.0 knows no such source, and staff can lift their own opt-outs.
            Self::Unclear if level < SAFE_DEFAULTS_LEVEL => Source::Staff,
            Self::Unclear => Source::UnclearReply,
            Self::OptOut if channel.document.medium() == Medium::Email => Source::Link,
            Self::OptOut => Source::Reply,
        };
        Some((Choice::Refused, source))
    }
}

/// The recipient that a notice is about.
pub(crate) enum NoticeSubject {
    /// A normalized address.
    Address(String),
    /// The recipient of a ledger entry. The hash is valid only on that channel.
    Entry {
        channel: String,
        address: AddressHash,
        oneid: OneId,
    },
}

/// Whether the settings that name an account are equal. Kinds share an account only by a name.
fn names_same_account(one: &ChannelDocument, other: &ChannelDocument) -> bool {
    let names = |document: &ChannelDocument| {
        ACCOUNT_SETTINGS.map(|key| {
            let name = match document.settings.get(key) {
                Some(Json::String(text)) => text.to_lowercase(),
                None | Some(Json::Null) => String::new(),
                Some(value) => value.to_string(),
            };
            Some(name).filter(|name| !name.is_empty())
        })
    };
    let own = names(one);
    own == names(other) && (one.kind == other.kind || own.iter().any(Option::is_some))
}

impl Engine {
    /// The channels to the customers of the WeCom corporation or WeChat app with this ID.
    pub(crate) fn wechat_channels(&self, id: &str) -> Result<Vec<ChannelDocument>> {
        let mut all = Vec::from_iter(self.list_channels()?.into_iter().map(|view| view.document));
        all.retain(|one| {
            let own = one.settings.get("corp_id").or(one.settings.get("app_id"));
            own.and_then(Json::as_str) == Some(id) && one.kind != "wecom_staff"
        });
        Ok(all)
    }

    /// Stores opt-outs for an account that may have no channel yet.
    pub(crate) async fn record_account_opt_outs(
        &self,
        account: &str,
        events: &[CallbackEvent],
    ) -> Result<()> {
        let writer = self
            .statement_writer("", Choice::Refused, Source::Reply)
            .await?;
        for event in events {
            if let CallbackEvent::OptOut { address } = event {
                let address = Address::exact(format!("{account}\n{address}"), true);
                writer.write(Target::Address(&address), None, false);
            }
        }
        writer.finish().await
    }

    /// The WeCom tag groups, or the WeChat tags, that syncs write in the account with this ID.
    pub fn synced_tags(&self, id: &str) -> Result<BTreeSet<String>> {
        let mut names = BTreeSet::from([DEFAULT_TAG_GROUP.to_owned()]);
        for channel in self.wechat_channels(id)? {
            let group = channel.settings.get("group");
            names.extend(group.map(|name| name.as_str().map_or(name.to_string(), str::to_owned)));
            if channel.kind == "wechat_tags" {
                let syncs = self.deliveries_on(channel.name.as_str())?.into_iter();
                names.extend(syncs.filter_map(|sync| sync.header.spec.set));
                let sets = self.set_names().into_iter();
                names.extend(
                    sets.filter(|set| set.channel == channel.name.as_str())
                        .map(|set| set.name),
                );
            }
        }
        Ok(names)
    }

    /// The channels that share the account and the type of address of `channel`, including itself.
    ///
    /// A channel that cannot be opened now is compared by its settings.
    pub(crate) fn account_channels(&self, channel: &OpenChannel) -> Result<Vec<ChannelDocument>> {
        let mut documents = vec![channel.document.clone()];
        let Some(account) = channel.client.account() else {
            return Ok(documents);
        };
        for view in self.list_channels()? {
            let other = view.document;
            if other.name == channel.document.name
                || other.kind_info()?.address != channel.kind.address
            {
                continue;
            }
            let is_shared = match self.open_channel(other.name.as_str()) {
                Ok(open) => open.client.account().as_ref() == Some(&account),
                Err(_) => names_same_account(&other, &channel.document),
            };
            documents.extend(is_shared.then_some(other));
        }
        Ok(documents)
    }

    /// Applies notices at once, and then makes them durable.
    pub(crate) async fn record_notices(
        &self,
        channel: &OpenChannel,
        notices: &[(Notice, NoticeSubject)],
    ) -> Result<()> {
        let mut last = None;
        for (notice, subject) in notices {
            let Some((choice, source)) = notice.statement(channel, self.host.feature_level())
            else {
                continue;
            };
            let place = match subject {
                NoticeSubject::Address(_) => channel.name(),
                NoticeSubject::Entry { channel, .. } => channel,
            };
            let writer = self.statement_writer(place, choice, source).await?;
            match subject {
                NoticeSubject::Address(address) => {
                    let addresses = std::slice::from_ref(address);
                    writer.write_addresses(channel, addresses).await?;
                }
                NoticeSubject::Entry { address, oneid, .. } => {
                    let person = Some(*oneid).filter(|one| !is_placeholder(*one));
                    writer.write(Target::Hash(*address), person, false);
                }
            }
            last = Some(writer);
        }
        let suppressed = self.suppress(channel, notices).await;
        if let Some(writer) = last {
            writer.finish().await?;
        }
        match suppressed {
            // During an upgrade they apply in memory, and a later save includes them.
            Err(error) if error.kind() == ErrorKind::Incompatible => Ok(()),
            result => result,
        }
    }

    /// Applies bounces and complaints to all channels of the account that know the address.
    async fn suppress(
        &self,
        channel: &OpenChannel,
        notices: &[(Notice, NoticeSubject)],
    ) -> Result<()> {
        let is_about_delivery =
            |notice| matches!(notice, Notice::Bounce | Notice::Failure | Notice::Complaint);
        if !notices.iter().any(|one| is_about_delivery(one.0)) {
            return Ok(());
        }
        let host = &*self.host;
        let now = host.now();
        let documents = self.account_channels(channel)?;
        let all = documents
            .iter()
            .map(|one| self.suppressions(one.name.as_str()));
        let all = try_join_all(Vec::from_iter(all)).await?;
        for (notice, subject) in notices {
            for (document, own) in documents.iter().zip(&all) {
                let address = match subject {
                    NoticeSubject::Address(address) => self.address_hash(document, address),
                    NoticeSubject::Entry {
                        channel, address, ..
                    } if channel == document.name.as_str() => *address,
                    NoticeSubject::Entry { .. } => continue,
                };
                match notice {
                    Notice::Bounce => own.suppress(address, SuppressionCause::Bounce, now),
                    Notice::Complaint => own.suppress(address, SuppressionCause::Complaint, now),
                    Notice::Failure => own.count_failure(address, now),
                    _ => {}
                }
            }
        }
        for own in &all {
            own.failures.save(host).await?;
            own.addresses.save(host).await?;
        }
        Ok(())
    }
}
