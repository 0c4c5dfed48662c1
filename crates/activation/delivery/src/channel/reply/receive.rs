//! Applies arriving replies to the record of consent, and then keeps them.
//!
//! In that order, a kept reply has taken effect, so its repetition by the service changes nothing:
//! it neither opts in after a later STOP, nor pauses again after a decision.

use tagma_channels::{ReplyMeaning, TextReply};
use tagma_core::{catalog::SAFE_DEFAULTS_LEVEL, time::MICROS_PER_SECOND};

use super::store::{ReplyDecision, ReplyStore, StoredReply};
use crate::{
    Engine, Result,
    channel::{Notice, NoticeSubject, OpenChannel},
    consent::ADDRESS_BYTES_MAX,
    storage::AddressHash,
};

const TEXT_CHARS_MAX: usize = 500;
/// How long a reply without an ID counts as a repetition of its sender's last one.
const REPEAT_WINDOW: i64 = 3_600 * MICROS_PER_SECOND;

/// A reply that is about to be kept.
struct Arrival {
    id: AddressHash,
    has_service_id: bool,
    addresses: Vec<String>,
    text: String,
    stored: StoredReply,
}

impl Arrival {
    fn is_repetition(&self, store: &ReplyStore) -> bool {
        let all = store.log.values();
        if self.has_service_id {
            return all.contains_key(&self.id);
        }
        let own = all
            .values()
            .filter(|one| one.sender == self.stored.sender && one.channel == self.stored.channel);
        own.max_by_key(|one| one.received).is_some_and(|last| {
            self.stored.received - last.received < REPEAT_WINDOW
                && store.decrypt(&last.text) == self.text
        })
    }

    fn notice(&self, store: &ReplyStore) -> Option<Notice> {
        match self.stored.meaning {
            // Without an ID, this can be a new refusal after an opt-in by other means.
            ReplyMeaning::Refusal if !self.has_service_id => Some(Notice::OptOut),
            _ if self.is_repetition(store) => None,
            ReplyMeaning::Refusal => Some(Notice::OptOut),
            ReplyMeaning::OptIn => Some(Notice::OptIn),
            ReplyMeaning::Unclear => Some(Notice::Unclear),
            ReplyMeaning::Other => None,
        }
    }
}

impl Engine {
    /// Handles a reply that a program forwards, and returns its meaning.
    #[tagma_macros::boxed]
    pub async fn record_reply(&self, channel: &str, reply: TextReply) -> Result<ReplyMeaning> {
        let channel = self.open_channel(channel)?;
        channel.usable_address(&reply.address)?;
        self.receive_replies(&channel, &[&reply]).await?;
        Ok(reply.meaning)
    }

    pub(crate) async fn receive_replies(
        &self,
        channel: &OpenChannel,
        replies: &[&TextReply],
    ) -> Result<()> {
        if replies.is_empty() {
            return Ok(());
        }
        let store = self.reply_store().await?;
        let no_decision = store.deciding.read().await;
        let replies = replies.iter();
        let replies = replies.filter(|reply| reply.address.trim().len() <= ADDRESS_BYTES_MAX);
        // Below this level no reply is kept, so staff could not review a pause.
        let are_kept = self.host.feature_level() >= SAFE_DEFAULTS_LEVEL;
        let replies = replies.filter(|reply| are_kept || !reply.is_unrecognized());
        let arrivals = Vec::from_iter(replies.map(|reply| self.arrival(store, channel, reply)));
        let mut notices = Vec::new();
        for arrival in &arrivals {
            if let Some(notice) = arrival.notice(store) {
                let subjects = arrival.addresses.iter().cloned();
                notices.extend(subjects.map(|one| (notice, NoticeSubject::Address(one))));
            }
        }
        self.record_notices(channel, &notices).await?;
        if !are_kept {
            return Ok(());
        }
        for arrival in arrivals {
            if arrival.is_repetition(store) {
                continue;
            }
            let stored = arrival.stored;
            if matches!(stored.meaning, ReplyMeaning::Refusal | ReplyMeaning::OptIn) {
                store.supersede(&stored);
            }
            store.log.update(arrival.id, |_| Some(stored));
        }
        store.trim();
        drop(no_decision);
        store.log.save(&*self.host).await
    }

    fn arrival(&self, store: &ReplyStore, channel: &OpenChannel, reply: &TextReply) -> Arrival {
        let address = channel.client.normalize(&reply.address);
        let address = address.unwrap_or_else(|| reply.address.clone());
        let sender = store.sender(&address);
        let text = String::from_iter(reply.text.trim().chars().take(TEXT_CHARS_MAX));
        let received = self.tick();
        let unique = reply.id.clone().unwrap_or_else(|| received.to_string());
        let identity = format!("{}\n{address}\n{unique}\n{text}", channel.name());
        let hash = self
            .host
            .keyed_hash("delivery.reply_id", identity.as_bytes());
        let international = reply.may_lack_plus.then(|| format!("+{address}"));
        let addresses = Vec::from_iter([address].into_iter().chain(international));
        let is_unclear = reply.meaning == ReplyMeaning::Unclear;
        let stored = StoredReply {
            channel: channel.name().to_owned(),
            medium: channel.document.medium(),
            sender,
            oneid: addresses.iter().find_map(|one| channel.holder(one)),
            addresses: Vec::from_iter(addresses.iter().map(|one| store.encrypt(one))),
            text: store.encrypt(&text),
            received,
            meaning: reply.meaning,
            decision: is_unclear.then_some(ReplyDecision::Pending),
            decided_by: String::new(),
        };
        Arrival {
            id: AddressHash(std::array::from_fn(|index| hash[index])),
            has_service_id: reply.id.is_some(),
            addresses,
            text,
            stored,
        }
    }
}
