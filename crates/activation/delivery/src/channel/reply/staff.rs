//! Lists replies for staff and for a person's export, and records the decisions of staff.

use std::{
    cmp::Reverse,
    collections::{BTreeSet, HashSet},
};

use serde_json::{Value as Json, json};
use tagma_channels::ReplyMeaning;
use tagma_core::{
    ErrorKind, OneId, access::mask_identifier, message, schema::Normalizer, time::print_timestamp,
};

use super::store::{ReplyDecision, StoredReply};
use crate::{Engine, Error, Result, storage::AddressHash};

const DEFAULT_LIMIT: usize = 100;
const LIMIT_MAX: usize = 1_000;

/// The user who reads or decides replies.
#[derive(Debug, Clone, Default)]
pub struct ReplyViewer {
    /// The user's name.
    pub author: String,
    /// Whether the user has a row scope, and so sees no reply of an unknown sender.
    pub is_scoped: bool,
}

/// Which replies are listed.
#[derive(Debug, Clone, Default)]
pub struct ReplyQuery {
    /// The channel. Empty: all.
    pub channel: String,
    /// The sender.
    pub person: Option<OneId>,
    /// Whether only pending replies are listed.
    pub pending_only: bool,
    /// Maximum number of replies. 0: the default.
    pub limit: usize,
}

/// A reply, as staff see it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplyView {
    /// Its ID.
    pub id: String,
    /// The channel that received it.
    pub channel: String,
    /// The sender's masked address.
    pub address: String,
    /// The sender's current OneID, if the address identified a person.
    pub oneid: Option<OneId>,
    /// The start of its text.
    pub text: String,
    /// When it arrived.
    pub received: i64,
    /// How it was read.
    pub meaning: ReplyMeaning,
    /// `None`: it needs no decision, and has got none.
    pub decision: Option<ReplyDecision>,
    /// The user who decided, or empty.
    pub decided_by: String,
}

/// The result of a [`ReplyQuery`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplyList {
    /// The pending replies and then the others, each newest first.
    pub replies: Vec<ReplyView>,
    /// The number of matching replies, whatever the limit.
    pub total: u64,
    /// How many of those are pending.
    pub pending: u64,
}

type Found = Vec<(AddressHash, StoredReply)>;

impl Engine {
    /// The replies that `viewer` may see.
    #[tagma_macros::boxed]
    pub async fn list_replies(
        &self,
        viewer: &ReplyViewer,
        query: &ReplyQuery,
    ) -> Result<ReplyList> {
        let store = self.reply_store().await?;
        let mut found = match query.person {
            Some(person) => self.replies_of(person).await?,
            None => store.select(|_| true),
        };
        found.retain(|(_, reply)| {
            (query.channel.is_empty() || reply.channel == query.channel)
                && (reply.is_pending() || !query.pending_only)
        });
        let mut found = self.visible_replies(viewer, found).await?;
        found.sort_by_key(|(_, reply)| Reverse((reply.is_pending(), reply.received)));
        let total = found.len() as u64;
        let pending = found.iter().filter(|(_, reply)| reply.is_pending()).count() as u64;
        found.truncate(match query.limit {
            0 => DEFAULT_LIMIT,
            limit => limit.min(LIMIT_MAX),
        });
        let replies = found.into_iter().map(|(id, reply)| {
            let address = reply.addresses.first().map(|one| store.decrypt(one));
            ReplyView {
                id: hex::encode(id.0),
                channel: reply.channel,
                address: mask_identifier(&address.unwrap_or_default(), Normalizer::Phone),
                oneid: reply.oneid,
                text: store.decrypt(&reply.text),
                received: reply.received,
                meaning: reply.meaning,
                decision: reply.decision,
                decided_by: reply.decided_by,
            }
        });
        Ok(ReplyList {
            replies: replies.collect(),
            total,
            pending,
        })
    }

    /// Opts the sender of a reply out, or ends the pause that the reply has caused.
    ///
    /// # Errors
    /// NotFound; Conflict if that would end a refusal.
    #[tagma_macros::boxed]
    pub async fn decide_reply(&self, viewer: &ReplyViewer, id: &str, refuses: bool) -> Result<()> {
        let store = self.reply_store().await?;
        let _deciding = store.deciding.write().await;
        let key = u64::from_str_radix(id, 16).ok().map(AddressHash::from);
        let found = key.and_then(|key| Some((key, store.log.values().get(&key)?.clone())));
        let mut found = self.visible_replies(viewer, Vec::from_iter(found)).await?;
        let Some((key, reply)) = found.pop() else {
            let message = message!("reply_not_found", "no reply has the ID `{id}`", id);
            return Err(Error::new(ErrorKind::NotFound, message));
        };
        let is_refusal = reply.meaning == ReplyMeaning::Refusal
            || reply.decision == Some(ReplyDecision::Refusal);
        if is_refusal && !refuses {
            let message = message!(
                "reply_is_refusal",
                "this reply has opted its sender out, which only an opt-in ends: record one if the \
                 customer asks for messages"
            );
            return Err(Error::new(ErrorKind::Conflict, message));
        }
        let ends_pause = reply.is_pending() && store.pending_like(&reply).len() == 1;
        if refuses || ends_pause {
            let channel = self.channel_of_reply(&reply)?;
            for address in &reply.addresses {
                let address = store.decrypt(address);
                self.decide_unclear_reply(&viewer.author, &channel, &address, refuses)
                    .await?;
            }
        }
        if refuses {
            store.supersede(&reply);
            store.set_decision(key, ReplyDecision::Refusal, &viewer.author);
        } else if reply.is_pending() {
            store.set_decision(key, ReplyDecision::NoRefusal, &viewer.author);
        }
        store.log.save(&*self.host).await
    }

    /// A person's replies, for the export of their data.
    pub(crate) async fn reply_data(&self, person: OneId) -> Result<Vec<Json>> {
        let store = self.reply_store().await?;
        let mut found = self.replies_of(person).await?;
        found.sort_by_key(|(_, reply)| reply.received);
        let objects = found.iter().map(|(_, reply)| {
            json!({
                "time": print_timestamp(reply.received),
                "channel": reply.channel,
                "text": store.decrypt(&reply.text),
                "kind": reply.meaning.name(),
                "outcome": reply.decision.map(ReplyDecision::name),
            })
        });
        Ok(objects.collect())
    }

    /// The channel that received a reply or, after its deletion, another of the same medium.
    fn channel_of_reply(&self, reply: &StoredReply) -> Result<String> {
        let mut channels = self.list_channels()?;
        channels.retain(|view| view.document.medium() == reply.medium);
        let mut names = channels.iter().map(|view| view.document.name.as_str());
        let other = names
            .next()
            .filter(|_| self.channel_view(&reply.channel).is_err());
        Ok(other.unwrap_or(&reply.channel).to_owned())
    }

    /// The replies of a person's OneIDs, and those without a OneID from the person's addresses.
    async fn replies_of(&self, person: OneId) -> Result<Found> {
        let store = self.reply_store().await?;
        let mut oneids = self.host.aliases(&[person]).await?.concat();
        oneids.push(person);
        let anonymous = store.select(|reply| reply.oneid.is_none());
        let mut senders = HashSet::new();
        for name in BTreeSet::from_iter(anonymous.iter().map(|(_, reply)| &reply.channel)) {
            let Ok(channel) = self.open_channel(name) else {
                continue;
            };
            let people = match self.host.read("", &[person], &channel.fields()).await {
                // Its addresses cannot be read, as after the deletion of their table.
                Err(error) if error.is_permanent() => continue,
                people => people?,
            };
            let people = people.iter().flatten();
            senders.extend(people.flat_map(|one| store.senders(&channel, one)));
        }
        Ok(store.select(|reply| match reply.oneid {
            Some(oneid) => oneids.contains(&oneid),
            None => senders.contains(&reply.sender),
        }))
    }

    /// Omits what has expired, is erased or is outside the row scope, and updates the OneIDs.
    async fn visible_replies(&self, viewer: &ReplyViewer, mut found: Found) -> Result<Found> {
        let erased = self.host.erased().await?;
        let now = self.host.now();
        found.retain(|(_, reply)| {
            !reply.has_expired(now) && !reply.oneid.is_some_and(|oneid| erased.contains(oneid))
        });
        let oneids = Vec::from_iter(found.iter().filter_map(|(_, reply)| reply.oneid));
        if !oneids.is_empty() {
            let people = self.host.read(&viewer.author, &oneids, &[]).await?;
            let known = found.iter_mut().filter(|(_, reply)| reply.oneid.is_some());
            for ((_, reply), person) in known.zip(people) {
                reply.oneid = person.map(|person| person.oneid);
            }
        }
        found.retain(|(_, reply)| reply.oneid.is_some() || !viewer.is_scoped);
        Ok(found)
    }
}
