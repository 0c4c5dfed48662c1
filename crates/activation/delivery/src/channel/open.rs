//! A channel that is ready for use: its client, its shared state, and how it addresses a person.

use std::{sync::Arc, time::Instant};

use parking_lot::Mutex;
use tagma_channels::{AddressType, Channel, ChannelError, KindInfo, Limits};
use tagma_core::{LogIndex, OneId, Value, message};
use tokio::sync::OnceCell;

use super::{
    Identity, Usage, budget::Window, caps::RecentMessages, documents, suppression::Suppressions,
};
use crate::{
    AddressRules, Engine, Error, Field, Host, Person, Result,
    consent::{ADDRESS_BYTES_MAX, Address, Subject},
    spec::ChannelDocument,
    storage::AddressHash,
};

/// What all deliveries on a channel share. It outlives changes of the channel's document.
#[derive(Default)]
pub(crate) struct ChannelState {
    /// Held while people are checked against caps and rates and then reserved. Taken before the
    /// lock of a ledger.
    pub(crate) reserving: tokio::sync::Mutex<()>,
    pub(crate) recent: Mutex<RecentMessages>,
    pub(crate) usage: Mutex<Usage>,
    pub(super) suppressions: OnceCell<Arc<Suppressions>>,
}

/// One revision of a channel.
pub(crate) struct OpenChannel {
    pub(crate) document: ChannelDocument,
    pub(crate) revision: LogIndex,
    pub(crate) kind: &'static KindInfo,
    pub(crate) client: Arc<dyn Channel>,
    /// The service's limits, lowered by the document's `batch_size`.
    pub(crate) limits: Limits,
    pub(crate) windows: Vec<Window>,
    pub(crate) state: Arc<ChannelState>,
    /// Whether it was opened in a copy of the cluster.
    is_held: bool,
    hash_key: [u8; 32],
    address_rules: Option<Box<dyn AddressRules>>,
}

/// Where one person is reached.
pub(crate) struct Recipient {
    /// The normalized address.
    pub(crate) address: String,
    pub(crate) staff: Option<String>,
}

impl Engine {
    pub(crate) fn channel_state(&self, name: &str) -> Result<Arc<ChannelState>> {
        let mut states = self.channel_states.lock();
        if let Some(state) = states.get(name) {
            return Ok(state.clone());
        }
        let state = Arc::new(ChannelState::default());
        for delivery in self.deliveries_on(name)? {
            state.usage.lock().include(&delivery.progress.usage);
        }
        states.insert(name.to_owned(), state.clone());
        Ok(state)
    }

    /// The channel's current revision. Its client is kept, with its tokens and connections.
    pub(crate) fn open_channel(&self, name: &str) -> Result<Arc<OpenChannel>> {
        let key = documents::key(name);
        let revision = self.host.record(&key).map(|record| record.revision);
        let cached = self.open_channels.lock().get(&key).cloned();
        let cached = cached.filter(|channel| !channel.is_held || self.is_copy());
        if let Some(channel) = cached.filter(|channel| Some(channel.revision) == revision) {
            return Ok(channel);
        }
        let view = self.channel_view(name)?;
        let stored = self.stored_secrets(&view)?;
        // The secrets may be those of a later revision.
        if self.host.record(&key).map(|record| record.revision) != Some(view.revision) {
            return self.open_channel(name);
        }
        let document = view.document;
        let (name, kind) = (document.name.as_str(), &document.kind);
        let client = self.host.open_channel(kind, &document.settings, stored)?;
        let mut limits = client.limits();
        let batch_size = document.batch_size.unwrap_or(usize::MAX);
        limits.people_per_call = limits.people_per_call.min(batch_size).max(1);
        limits.concurrent_calls = limits.concurrent_calls.max(1);
        let channel = Arc::new(OpenChannel {
            revision: view.revision,
            kind: document.kind_info()?,
            windows: Window::all(&document.rate, &limits.rates),
            state: self.channel_state(name)?,
            is_held: self.is_copy(),
            hash_key: hash_key(&*self.host, name),
            address_rules: self.host.address_rules(),
            client,
            limits,
            document,
        });
        self.open_channels.lock().insert(key, channel.clone());
        Ok(channel)
    }

    /// As [`OpenChannel::hash`], also for a channel that cannot be opened.
    pub(crate) fn address_hash(&self, document: &ChannelDocument, address: &str) -> AddressHash {
        hash_address(
            &hash_key(&*self.host, document.name.as_str()),
            document,
            address,
        )
    }

    /// Drops a channel's client, so that its secrets are read again.
    pub(crate) fn close_channel(&self, name: &str) {
        self.open_channels.lock().remove(&documents::key(name));
    }
}

/// The key of a channel's hashes. The empty name has that of the vendors' accounts.
pub(crate) fn hash_key(host: &dyn Host, channel: &str) -> [u8; 32] {
    match channel {
        "" => host.keyed_hash("delivery.account", &[]),
        name => host.keyed_hash("delivery.address", name.as_bytes()),
    }
}

fn hash_address(key: &[u8; 32], document: &ChannelDocument, address: &str) -> AddressHash {
    let canonical = document.address.as_ref().and_then(|_| canonical(address));
    hash_text(key, canonical.as_deref().unwrap_or(address))
}

/// Stands in for the address of a person who has none.
pub(crate) fn placeholder(key: &[u8; 32], oneid: OneId) -> AddressHash {
    hash_text(key, &format!("\n{oneid}"))
}

pub(crate) fn hash_text(key: &[u8; 32], text: &str) -> AddressHash {
    let mut bytes = [0; 8];
    bytes.copy_from_slice(&blake3::keyed_hash(key, text.as_bytes()).as_bytes()[..8]);
    AddressHash(bytes)
}

/// The one spelling of an e-mail address or a phone number. Kinds that accept any text do not
/// normalize it, and an opt-out in another spelling than the data's would be void.
pub(crate) fn canonical(address: &str) -> Option<String> {
    if address.contains('@') {
        return Some(address.to_lowercase());
    }
    let compact = address.replace([' ', '-', '(', ')'], "");
    let international = compact
        .strip_prefix('+')
        .or_else(|| compact.strip_prefix("00"));
    let digits = international.unwrap_or(&compact);
    if digits.len() < 7 || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let national = digits
        .strip_prefix("86")
        .or(international.is_none().then_some(digits));
    let is_mobile =
        |number: &&str| number.len() == 11 && matches!(number.as_bytes(), [b'1', b'3'..=b'9', ..]);
    match national.filter(is_mobile) {
        Some(mobile) => Some(format!("+86{mobile}")),
        None => compact.starts_with('+').then(|| compact.clone()),
    }
}

impl OpenChannel {
    /// Fails in a copy of the cluster. Call it, or [`Self::measure`], for each call of the service.
    pub(crate) fn check_hold(&self) -> Result<(), ChannelError> {
        if self.is_held {
            return Err(ChannelError::Retry {
                after: None,
                reason: tagma_core::catalog::copy_held(),
            });
        }
        Ok(())
    }

    pub(crate) fn name(&self) -> &str {
        self.document.name.as_str()
    }

    /// The hash by which consent and deduplication know an address, however it is spelled.
    pub(crate) fn hash(&self, address: &str) -> AddressHash {
        hash_address(&self.hash_key, &self.document, address)
    }

    /// Normalizes an address that a user or a service has given.
    pub(crate) fn usable_address(&self, text: &str) -> Result<String> {
        let text = Some(text).filter(|text| text.len() <= ADDRESS_BYTES_MAX);
        text.and_then(|text| self.client.normalize(text))
            .ok_or_else(|| {
                Error::invalid(message!(
                    "unusable_address",
                    "the channel cannot use this address"
                ))
            })
    }

    /// A normalized address, as the record of consent knows it.
    pub(crate) fn address(&self, text: String, is_current: bool) -> Address {
        if self.document.address.is_none() {
            return Address::exact(text, is_current);
        }
        let may_be_phone = matches!(self.kind.address, AddressType::Any | AddressType::Phone);
        let rules = self.address_rules.as_deref().filter(|_| may_be_phone);
        Address::new(text, rules, is_current)
    }

    /// The unknown person at a normalized address.
    pub(crate) fn subject_at(&self, address: &str) -> Subject {
        Subject::default().with_addresses([self.address(address.to_owned(), true)])
    }

    /// The person whom a normalized address identifies.
    pub(crate) fn holder(&self, address: &str) -> Option<OneId> {
        if self.document.address.is_none() {
            return OneId::from_i64(address.parse().ok()?);
        }
        self.address_rules.as_ref()?.owner(address)
    }

    pub(crate) fn hash_exactly(&self, address: &str) -> AddressHash {
        hash_text(&self.hash_key, address)
    }

    /// The fields that [`Self::identify`] expects at the start of a person's values.
    pub(crate) fn fields(&self) -> Vec<Field> {
        let mut fields = Vec::new();
        if let Some(source) = &self.document.address {
            fields.extend([
                Field::Address(source.clone()),
                Field::AllAddresses(source.clone()),
            ]);
        }
        fields.extend(self.document.staff.clone().map(Field::Address));
        fields
    }

    pub(crate) fn normalize(&self, value: &Value) -> Option<String> {
        match value {
            Value::Null => None,
            Value::Text(text) => self.client.normalize(text),
            Value::Set(texts) => texts.iter().find_map(|text| self.client.normalize(text)),
            other => self.client.normalize(&other.to_text()),
        }
    }

    /// `person` with all their addresses. `aliases` are their other OneIDs.
    pub(crate) fn subject_of(&self, person: &Person, aliases: &[OneId]) -> Subject {
        let (address, others): (Option<String>, Vec<String>) = if self.document.address.is_some() {
            let current = person.values.first().unwrap_or(&Value::Null);
            let all = match person.values.get(1) {
                Some(Value::Set(texts)) => texts.as_slice(),
                _ => &[],
            };
            let is_current = |text: &String| matches!(current, Value::Text(own) if own == text);
            let others = all.iter().filter(|text| !is_current(text));
            let others = others.filter_map(|text| self.client.normalize(text));
            (self.normalize(current), others.collect())
        } else {
            let others = aliases.iter().map(OneId::to_string);
            (Some(person.oneid.to_string()), others.collect())
        };
        let current = address.into_iter().map(|own| self.address(own, true));
        let others = others.into_iter().map(|other| self.address(other, false));
        Subject::new(person.oneid, aliases).with_addresses(current.chain(others))
    }

    /// Who `person` is, and where they are reached, if anywhere. `aliases` are their other OneIDs.
    pub(crate) fn identify(
        &self,
        person: &Person,
        aliases: &[OneId],
    ) -> (Identity, Option<Recipient>) {
        let subject = self.subject_of(person, aliases);
        let address = subject.current_address().map(|own| own.text.clone());
        let address_fields = 2 * usize::from(self.document.address.is_some());
        let staff = person.values.get(address_fields);
        let staff = staff.filter(|staff| self.document.staff.is_some() && !staff.is_null());
        let identity = Identity {
            address: address.as_ref().map_or_else(
                || placeholder(&self.hash_key, person.oneid),
                |own| self.hash(own),
            ),
            oneid: person.oneid,
            subject,
        };
        let address = address.filter(|_| staff.is_some() == self.document.staff.is_some());
        let staff = staff.map(Value::to_text);
        let recipient = address.map(|address| Recipient { address, staff });
        (identity, recipient)
    }

    /// Awaits a call to the service, and records its metrics.
    pub(crate) async fn measure<T>(
        &self,
        call: impl Future<Output = Result<T, ChannelError>>,
    ) -> Result<T, ChannelError> {
        self.check_hold()?;
        let start = Instant::now();
        let result = call.await;
        let label = match &result {
            Ok(_) => "ok",
            Err(ChannelError::Retry { .. }) => "retry",
            Err(ChannelError::Unknown(_)) => "unknown",
            Err(ChannelError::Rejected(_)) => "rejected",
            Err(ChannelError::Fatal(_) | ChannelError::Invalid(_)) => "fatal",
            Err(ChannelError::NotAllowed(_)) => "fatal",
        };
        let name = self.name().to_owned();
        metrics::histogram!("tagma_channel_call_seconds", "channel" => name.clone())
            .record(start.elapsed());
        metrics::counter!("tagma_channel_calls_total", "channel" => name, "result" => label)
            .increment(1);
        result
    }
}
