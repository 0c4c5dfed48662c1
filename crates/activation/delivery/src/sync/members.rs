//! What Tagma has put in an outside set, stored under `set/CHANNEL/NAME`.
//!
//! Removing a member needs the address that was added, which the person may no longer have. It is
//! stored sealed: a random 12-byte nonce, then the ChaCha20-Poly1305 encryption of the MessagePack
//! array (OneID, address, staff), all in Base64. The key derives from the cluster's secret key.
//! In a sync of tags, a dot and a keyed digest of the values follow.

use std::sync::Arc;

use base64::{Engine as _, engine::general_purpose::STANDARD_NO_PAD};
use serde::{Deserialize, Serialize};
use tagma_channels::{Member, SecretCipher};
use tagma_core::{LogIndex, catalog::Record, outbound::DeliveryPurpose};

use crate::{
    Engine, Error, Host, Result,
    channel::OpenChannel,
    codec,
    storage::{AddressHash, KeyLog, RecordWriter},
};

pub(super) const MEMBERS_PREFIX: &str = "set/";

/// A member is `Uncertain` from before a call that adds or removes it until the call succeeds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Presence {
    Present,
    Uncertain,
    /// The service rejected the change at this time.
    AddRejected(i64),
    RemoveRejected(i64),
    /// The member is in the set with earlier tag values.
    UpdateRejected(i64),
}

/// A member's presence and sealed address.
#[derive(Serialize, Deserialize)]
pub(super) struct StoredMember(pub(super) Presence, pub(super) String);

impl StoredMember {
    /// The [`Members::digest`] with which it was stored.
    pub(super) fn digest(&self) -> &str {
        self.1.find('.').map_or("", |start| &self.1[start..])
    }
}

/// The members of one outside set.
pub(crate) struct Members {
    pub(super) log: KeyLog<StoredMember>,
    cipher: SecretCipher,
    digest_key: [u8; 32],
    pub(super) target: Target,
    target_writer: RecordWriter,
    /// How often members were removed outside a run, since they were loaded.
    pub(super) withdrawals: u64,
}

/// The outside set that has the members, stored under `set-id/CHANNEL/NAME`.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Target {
    /// The service's ID of the set.
    pub(super) id: String,
    /// The delivery, and the revision of the channel, for which the ID was looked up.
    pub(super) delivery: String,
    pub(super) channel_revision: LogIndex,
    /// The purpose of that delivery, which decides who is removed after it has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) purpose: Option<DeliveryPurpose>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) topic: Option<String>,
}

/// A set's members, loaded on demand. A sync that replaces a cancelled one continues from them.
pub(crate) type SetSlot = tokio::sync::Mutex<Option<Members>>;

pub(super) fn member_key(channel: &OpenChannel, address: &str, staff: Option<&str>) -> AddressHash {
    channel.hash_exactly(&format!("{address}\n{}", staff.unwrap_or_default()))
}

impl Engine {
    pub(crate) fn set_slot(&self, key: &str) -> Arc<SetSlot> {
        let mut sets = self.sets.lock();
        let slot = sets
            .get(key)
            .and_then(std::sync::Weak::upgrade)
            .unwrap_or_default();
        sets.insert(key.to_owned(), Arc::downgrade(&slot));
        slot
    }
}

impl Members {
    /// `set` is `CHANNEL/NAME`.
    pub(super) async fn load(host: &dyn Host, set: &str) -> Result<Self> {
        Self::load_record(host, set, host.record(&format!("{MEMBERS_PREFIX}{set}"))).await
    }

    /// The members as `record`, which may have been replaced since, describes them.
    pub(super) async fn load_record(
        host: &dyn Host,
        set: &str,
        record: Option<Record>,
    ) -> Result<Self> {
        let log = KeyLog::load_record(host, format!("{MEMBERS_PREFIX}{set}"), record).await?;
        let key = host.keyed_hash("delivery.seal", set.as_bytes());
        let target_key = format!("set-id/{set}");
        let record = host.record(&target_key);
        Ok(Self {
            log,
            cipher: SecretCipher::new(&key),
            digest_key: host.keyed_hash("delivery.values", set.as_bytes()),
            target: record
                .as_ref()
                .map(codec::from_record)
                .transpose()?
                .unwrap_or_default(),
            target_writer: RecordWriter::new(target_key, record.as_ref()),
            withdrawals: 0,
        })
    }

    pub(super) async fn save(&mut self, host: &dyn Host) -> Result<()> {
        self.log.save(host).await?;
        self.target_writer.flush(host).await
    }

    /// Another ID means another set, such as one that was deleted and created again. Nothing is
    /// known about its members.
    pub(super) async fn retarget(&mut self, host: &dyn Host, target: Target) -> Result<()> {
        if target.id != self.target.id {
            let keys = Vec::from_iter(self.log.values().keys().copied());
            for key in keys {
                self.log
                    .update(key, |old| Some(StoredMember(Presence::Uncertain, old?.1)));
            }
        }
        self.save(host).await?;
        self.target_writer.prepare(&target, Vec::new(), Vec::new());
        self.target = target;
        self.save(host).await
    }

    pub(super) fn seal(&self, member: &Member) -> String {
        let bytes = codec::encode(&(member.oneid, &member.address, &member.staff)).to_vec();
        STANDARD_NO_PAD.encode(self.cipher.seal(bytes, "")) + &self.digest(member)
    }

    /// Changes with a member's person and tags. Empty if it has no tags.
    pub(super) fn digest(&self, member: &Member) -> String {
        let Some(tags) = &member.tags else {
            return String::new();
        };
        let hash = blake3::keyed_hash(
            &self.digest_key,
            format!("{}{tags}", member.oneid).as_bytes(),
        );
        format!(".{}", STANDARD_NO_PAD.encode(&hash.as_bytes()[..12]))
    }

    pub(super) fn unseal(&self, sealed: &str) -> Result<Member> {
        let open = || {
            let mut bytes = STANDARD_NO_PAD.decode(sealed.split('.').next()?).ok()?;
            let plain = self.cipher.open(&mut bytes, "")?;
            let (oneid, address, staff) = tagma_core::msgpack::from_slice(plain).ok()?;
            Some(Member {
                oneid,
                address,
                staff,
                tags: None,
            })
        };
        open().ok_or_else(|| {
            Error::corrupt("cannot decrypt the set's members: the cluster's secret key has changed")
        })
    }

    pub(super) fn get(&self, key: AddressHash) -> Result<Option<Member>> {
        let values = self.log.values();
        values.get(&key).map(|one| self.unseal(&one.1)).transpose()
    }

    /// The number of members that are known to be in the set.
    pub(super) fn count(&self) -> u64 {
        let is_in =
            |one: &&StoredMember| !matches!(one.0, Presence::Uncertain | Presence::AddRejected(_));
        self.log.values().values().filter(is_in).count() as u64
    }
}
