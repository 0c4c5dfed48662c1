//! The kept replies, under `reply/all`: their encryption, expiry and erasure.
//!
//! Consent does not depend on them. A pause outlasts its reply, until an opt-in or a lift ends it.

use std::collections::{BTreeSet, HashMap, HashSet};

use futures::TryStreamExt;
use serde::{Deserialize, Serialize};
use tagma_channels::{Medium, ReplyMeaning, Secret, SecretCipher};
use tagma_core::{OneId, Value, time::MICROS_PER_DAY};
use tokio::sync::{OnceCell, RwLock};

use crate::{
    Engine, ErasedPeople, Person, Result,
    channel::{OpenChannel, canonical, hash_text},
    storage::{AddressHash, KeyLog},
};

pub(crate) const REPLIES_KEY: &str = "reply/all";
/// Separate the keys of replies from other keys. Never change.
const CIPHER_DOMAIN: &str = "delivery.reply";
const SENDER_DOMAIN: &str = "delivery.reply_sender";

/// Beyond this number, the oldest replies are dropped, and the pending ones last.
const REPLIES_MAX: usize = 10_000;
const MAX_AGE: i64 = 90 * MICROS_PER_DAY;
const PENDING_MAX_AGE: i64 = 365 * MICROS_PER_DAY;

/// What has become of a reply that needs a decision, or has got one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum ReplyDecision {
    /// It pauses marketing to its sender.
    Pending,
    /// Staff have opted the sender out.
    Refusal,
    /// Staff have found that it refuses nothing.
    NoRefusal,
    /// The sender has refused or opted in since.
    Superseded,
}

impl ReplyDecision {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct StoredReply {
    pub(super) channel: String,
    pub(super) medium: Medium,
    /// The hash of the address, which is equal on all channels.
    pub(super) sender: AddressHash,
    /// The person who had the address when the reply arrived.
    pub(super) oneid: Option<OneId>,
    /// Encrypted: the address, and any other spelling of it.
    pub(super) addresses: Vec<String>,
    /// Encrypted.
    pub(super) text: String,
    pub(super) received: i64,
    pub(super) meaning: ReplyMeaning,
    pub(super) decision: Option<ReplyDecision>,
    pub(super) decided_by: String,
}

impl StoredReply {
    pub(super) fn is_pending(&self) -> bool {
        self.decision == Some(ReplyDecision::Pending)
    }

    pub(super) fn has_expired(&self, now: i64) -> bool {
        let max_age = if self.is_pending() {
            PENDING_MAX_AGE
        } else {
            MAX_AGE
        };
        now - self.received > max_age
    }
}

/// The replies of this term, loaded on first use.
#[derive(Default)]
pub(crate) struct Replies(OnceCell<ReplyStore>);

pub(super) struct ReplyStore {
    /// The replies by their IDs.
    pub(super) log: KeyLog<StoredReply>,
    /// Shared while replies arrive, and exclusive for a decision, which must not end the pause of
    /// a reply that staff have not seen.
    pub(super) deciding: RwLock<()>,
    cipher: SecretCipher,
    sender_key: [u8; 32],
}

impl ReplyStore {
    pub(super) fn sender(&self, address: &str) -> AddressHash {
        hash_text(
            &self.sender_key,
            canonical(address).as_deref().unwrap_or(address),
        )
    }

    /// The hashes of all addresses of a person who was read with [`OpenChannel::fields`].
    pub(super) fn senders(&self, channel: &OpenChannel, person: &Person) -> Vec<AddressHash> {
        let addresses = match person.values.get(1) {
            Some(Value::Set(all)) => {
                Vec::from_iter(all.iter().filter_map(|one| channel.client.normalize(one)))
            }
            value => Vec::from_iter(value.and_then(|value| channel.normalize(value))),
        };
        Vec::from_iter(addresses.iter().map(|address| self.sender(address)))
    }

    pub(super) fn encrypt(&self, text: &str) -> String {
        self.cipher.encrypt(&Secret::new(text), REPLIES_KEY)
    }

    pub(super) fn decrypt(&self, ciphertext: &str) -> String {
        let text = self.cipher.decrypt(ciphertext, REPLIES_KEY);
        text.map(|text| text.expose().to_owned())
            .unwrap_or_default()
    }

    pub(super) fn select(
        &self,
        is_selected: impl Fn(&StoredReply) -> bool,
    ) -> Vec<(AddressHash, StoredReply)> {
        let all = self.log.values();
        let selected = all.iter().filter(|(_, reply)| is_selected(reply));
        Vec::from_iter(selected.map(|(id, reply)| (*id, reply.clone())))
    }

    pub(super) fn set_decision(&self, id: AddressHash, decision: ReplyDecision, author: &str) {
        self.log.update(id, |reply| {
            Some(StoredReply {
                decision: Some(decision),
                decided_by: author.to_owned(),
                ..reply?
            })
        });
    }

    /// The pending replies that share a pause with `reply`: those of its sender and its medium.
    pub(super) fn pending_like(&self, reply: &StoredReply) -> Vec<(AddressHash, StoredReply)> {
        self.select(|one| {
            one.sender == reply.sender && one.medium == reply.medium && one.is_pending()
        })
    }

    /// Ends the wait of the replies that `reply` settles.
    pub(super) fn supersede(&self, reply: &StoredReply) {
        for (id, _) in self.pending_like(reply) {
            self.set_decision(id, ReplyDecision::Superseded, "");
        }
    }

    /// Drops the replies beyond [`REPLIES_MAX`].
    pub(super) fn trim(&self) {
        let all = self.log.values();
        let excess = all.len().saturating_sub(REPLIES_MAX);
        if excess == 0 {
            return;
        }
        let rank =
            |(id, reply): (&AddressHash, &StoredReply)| (reply.is_pending(), reply.received, *id);
        let mut ranked = Vec::from_iter(all.iter().map(rank));
        drop(all);
        ranked.select_nth_unstable(excess);
        for (_, _, id) in &ranked[..excess] {
            self.log.update(*id, |_| None);
        }
    }
}

impl Engine {
    pub(super) async fn reply_store(&self) -> Result<&ReplyStore> {
        let host = &*self.host;
        let load = || async {
            Ok(ReplyStore {
                log: KeyLog::load(host, REPLIES_KEY.to_owned()).await?,
                deciding: RwLock::default(),
                cipher: SecretCipher::new(&host.keyed_hash(CIPHER_DOMAIN, &[])),
                sender_key: host.keyed_hash(SENDER_DOMAIN, &[]),
            })
        };
        self.replies.0.get_or_try_init(load).await
    }

    /// Waits for a write that is under way, and repeats one that is not confirmed.
    pub(crate) async fn save_replies(&self) -> Result<()> {
        self.reply_store().await?.log.save(&*self.host).await
    }

    pub(crate) async fn expire_replies(&self) -> Result<()> {
        let store = self.reply_store().await?;
        let now = self.host.now();
        for (id, _) in store.select(|reply| reply.has_expired(now)) {
            store.log.update(id, |_| None);
        }
        store.log.compact(&*self.host).await.map(drop)
    }

    /// Deletes the replies of erased people, and returns whether it wrote. An address that is no
    /// identifier names no person, so its replies stay only if a remaining person has it.
    pub(crate) async fn erase_replies(&self, erased: &dyn ErasedPeople) -> Result<bool> {
        let store = self.reply_store().await?;
        let anonymous = store.select(|reply| reply.oneid.is_none());
        let senders: HashSet<_> =
            HashSet::from_iter(anonymous.iter().map(|(_, reply)| reply.sender));
        let mut holders = HashMap::new();
        for channel in BTreeSet::from_iter(anonymous.iter().map(|(_, reply)| &reply.channel)) {
            match self.find_holders(channel, &senders).await {
                // The channel or its addresses are gone.
                Err(error) if error.is_permanent() => {}
                found => holders.extend(found?),
            }
        }
        for (id, reply) in &anonymous {
            store.log.update(*id, |stored| {
                Some(StoredReply {
                    oneid: Some(*holders.get(&reply.sender)?),
                    ..stored?
                })
            });
        }
        let former = erased.former_holders();
        let is_erased = |reply: &StoredReply| {
            reply.oneid.is_some_and(|oneid| {
                let until = former.get(&oneid);
                erased.contains(oneid) || until.is_some_and(|until| reply.received <= *until)
            })
        };
        for (id, _) in store.select(is_erased) {
            store.log.update(id, |_| None);
        }
        store.log.compact(&*self.host).await
    }

    /// Reads the addresses of all people.
    async fn find_holders(
        &self,
        channel: &str,
        senders: &HashSet<AddressHash>,
    ) -> Result<HashMap<AddressHash, OneId>> {
        let store = self.reply_store().await?;
        let channel = self.open_channel(channel)?;
        let mut pages = self.host.scan("", "TRUE", &channel.fields()).await?;
        let mut holders = HashMap::new();
        while let Some(people) = pages.try_next().await? {
            for person in &people {
                let hashes = store.senders(&channel, person).into_iter();
                let found = hashes.filter(|hash| senders.contains(hash));
                holders.extend(found.map(|hash| (hash, person.oneid)));
            }
        }
        Ok(holders)
    }
}
