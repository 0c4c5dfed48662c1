//! Opt-outs, bounces and complaints that a service reports, which apply to all channels of the
//! same account: an account has one callback URL, and one sender's reputation.
//!
//! They are copied to each channel that exists, so they survive a change of its settings. Opt-outs
//! are also stored under `account-opt-outs/all`, for channels that join the account later.

use std::{collections::BTreeSet, sync::Arc};

use futures::future::try_join_all;
use serde_json::Value as Json;
use tagma_channels::{CallbackEvent, DEFAULT_TAG_GROUP, Status};
use tagma_core::{ErrorKind, OneId, catalog::BUSINESS_EVENTS_LEVEL};

use super::OpenChannel;
use crate::{
    Engine, Host, Result, SuppressionCause,
    consent::{Choice, Medium, Source, Statement},
    spec::ChannelDocument,
    storage::{AddressHash, KeyLog},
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

    fn opts_out(self) -> bool {
        matches!(self, Self::OptOut | Self::Complaint)
    }

    /// Where its opt-out comes from. A provider of e-mail reports the use of its own link.
    fn source(self, channel: &OpenChannel) -> Source {
        match self {
            Self::Complaint => Source::Complaint,
            _ if channel.document.medium() == Medium::Email => Source::Link,
            _ => Source::Reply,
        }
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

impl NoticeSubject {
    fn holder(&self, channel: &OpenChannel) -> Option<OneId> {
        match self {
            Self::Address(address) => channel.holder(address),
            Self::Entry { oneid, .. } => Some(*oneid),
        }
    }
}

/// The time of each opt-out that a service has reported, by a hash of the account and the address.
pub(crate) struct AccountOptOuts {
    pub(super) log: KeyLog<i64>,
    key: [u8; 32],
}

impl AccountOptOuts {
    pub(super) async fn load(host: &dyn Host) -> Result<Arc<Self>> {
        Ok(Arc::new(Self {
            log: KeyLog::load(host, "account-opt-outs/all".to_owned()).await?,
            key: host.keyed_hash("delivery.account", &[]),
        }))
    }

    fn hash(&self, channel: &OpenChannel, address: &str) -> Option<AddressHash> {
        self.hash_in(&channel.client.account()?, address)
    }

    fn hash_in(&self, account: &str, address: &str) -> Option<AddressHash> {
        let text = format!("{account}\n{address}");
        let hash = blake3::keyed_hash(&self.key, text.as_bytes());
        hash.as_bytes().first_chunk().copied().map(AddressHash)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.log.values().is_empty()
    }

    pub(super) fn contains(&self, channel: &OpenChannel, address: &str) -> bool {
        let hash = self.hash(channel, address);
        hash.is_some_and(|hash| self.log.values().contains_key(&hash))
    }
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
        let host = &*self.host;
        for event in events {
            let CallbackEvent::OptOut { address } = event else {
                continue;
            };
            let all = self
                .account_opt_outs
                .get_or_try_init(|| AccountOptOuts::load(host))
                .await?;
            if let Some(hash) = all.hash_in(account, address) {
                all.log.update(hash, |_| Some(host.now()));
            }
            all.log.save(host).await?;
            host.archive_consent().await?;
        }
        Ok(())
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

    /// Applies notices to all channels of the account at once, and then makes them durable.
    pub(crate) async fn record_notices(
        &self,
        channel: &OpenChannel,
        notices: &[(Notice, NoticeSubject)],
    ) -> Result<()> {
        if notices.is_empty() {
            return Ok(());
        }
        let (host, now) = (&*self.host, self.host.now());
        let documents = self.account_channels(channel)?;
        let books = documents.iter().map(|one| self.consent(one.name.as_str()));
        let books = try_join_all(Vec::from_iter(books)).await?;
        let opt_outs = &books[0].account_opt_outs;
        for (notice, subject) in notices {
            for (document, book) in documents.iter().zip(&books) {
                let Some((address, person)) = self.locate(document, *notice, subject) else {
                    continue;
                };
                if notice.opts_out() {
                    let said = Statement::new(Choice::Refused, notice.source(channel), now, "");
                    book.set(address, &said, person);
                    book.assign(address, &said, || subject.holder(channel));
                }
                match notice {
                    Notice::Bounce => book.suppress(address, SuppressionCause::Bounce, now),
                    Notice::Failure if host.feature_level() >= BUSINESS_EVENTS_LEVEL => {
                        book.count_failure(address, now);
                    }
                    Notice::Complaint if person.is_none() => {
                        book.suppress(address, SuppressionCause::Complaint, now);
                    }
                    _ => {}
                }
            }
            if let (Notice::OptOut | Notice::Complaint, NoticeSubject::Address(address)) =
                (notice, subject)
                && let Some(hash) = opt_outs.hash(channel, address)
            {
                opt_outs.log.update(hash, |_| Some(now));
            }
        }
        try_join_all(Vec::from_iter(books.iter().map(|book| book.save(host)))).await?;
        for book in &books {
            book.failures.save(host).await?;
        }
        let suppressions = books.iter().map(|book| book.suppressions.save(host));
        let suppressions = try_join_all(Vec::from_iter(suppressions));
        match futures::try_join!(suppressions, opt_outs.log.save(host)) {
            // During an upgrade they apply in memory, and a later save includes them.
            Err(error) if error.kind() == ErrorKind::Incompatible => Ok(()),
            Ok(_) if notices.iter().any(|one| one.0.opts_out()) => host.archive_consent().await,
            result => result.map(drop),
        }
    }

    /// The hash of a subject on one channel. Where the address is unknown, a complaint applies to
    /// the person instead, whose OneID is then returned too.
    fn locate(
        &self,
        document: &ChannelDocument,
        notice: Notice,
        subject: &NoticeSubject,
    ) -> Option<(AddressHash, Option<OneId>)> {
        match subject {
            NoticeSubject::Address(address) => {
                let channel = self.open_channel(document.name.as_str()).ok();
                let channel = channel.filter(|_| notice == Notice::OptOut);
                let owner = channel.and_then(|channel| channel.owner(address));
                Some((self.address_hash(document, address), owner))
            }
            NoticeSubject::Entry {
                channel, address, ..
            } if channel == document.name.as_str() => Some((*address, None)),
            NoticeSubject::Entry { .. } if !notice.opts_out() => None,
            NoticeSubject::Entry { oneid, .. } => {
                let other = self.open_channel(document.name.as_str()).ok()?;
                Some((other.placeholder(*oneid), Some(*oneid)))
            }
        }
    }
}
