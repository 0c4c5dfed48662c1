//! The records of coupon pools. None has personal data.
//!
//! | Key | Body | Objects |
//! | --- | --- | --- |
//! | `coupon-pool/NAME` | [`Pool`] | For each upload, its sealed codes and then their hashes |
//! | `coupon-use/POOL_ID/DELIVERY` | [`IssuedCodes`] | Once the delivery has expired, its numbers |
//! | `coupon-spent/POOL_ID` | The name | Hashes of a deleted pool's codes that may have been sent |
//!
//! Sealed codes are a random 12-byte nonce, and then the ChaCha20-Poly1305 encryption of the codes
//! joined by line feeds. The key derives from the cluster's secret key, as does that of the hashes.

use std::{collections::BTreeMap, num::NonZeroU32};

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tagma_channels::SecretCipher;
use tagma_core::{
    Message,
    catalog::{Expected, ObjectRef, Record, RecordChange},
    time::local_date,
};

use super::CouponValue;
use crate::{Error, Host, Result, codec};

pub(super) const POOL_PREFIX: &str = "coupon-pool/";
pub(super) const USE_PREFIX: &str = "coupon-use/";
pub(super) const SPENT_PREFIX: &str = "coupon-spent/";

const OFFSET_BITS: u32 = 20;
const SAMPLE: &str = "SAMPLE";
const SAMPLE_LENGTH: usize = 10;

/// The key of a pool's record.
pub fn pool_key(name: &str) -> String {
    format!("{POOL_PREFIX}{}", name.to_lowercase())
}

pub(crate) fn use_key(pool_id: &str, delivery: &str) -> String {
    format!("{USE_PREFIX}{pool_id}/{delivery}")
}

/// The place of a code in its pool: the upload's index plus 1, and then 20 bits of offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct CodeNumber(NonZeroU32);

impl CodeNumber {
    pub(super) fn new(upload: usize, offset: usize) -> Self {
        let number = ((upload as u32 + 1) << OFFSET_BITS) | offset as u32;
        Self(NonZeroU32::new(number).expect("a pool has fewer than 4,096 uploads"))
    }

    pub(crate) fn upload(self) -> usize {
        ((self.0.get() >> OFFSET_BITS) as usize).saturating_sub(1)
    }

    pub(super) fn offset(self) -> usize {
        (self.0.get() % (1 << OFFSET_BITS)) as usize
    }
}

/// How many codes one delivery has from one pool. Only its ledger's commits change it.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct IssuedCodes {
    /// By index of the upload.
    pub(crate) issued: BTreeMap<usize, u64>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Pool {
    /// Differs from the ID of a deleted pool with the same name.
    pub(super) id: String,
    pub(super) name: String,
    pub(super) title: String,
    pub(super) creator: String,
    pub(super) created_at: i64,
    /// Only appended to.
    pub(super) uploads: Vec<Upload>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) value: Option<CouponValue>,
}

/// The codes that one request added.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Upload {
    pub(super) codes: usize,
    /// Characters in the longest.
    pub(super) length: usize,
    pub(super) added_at: i64,
    /// The last local day on which they are sent, in days since 1970.
    pub(super) last_day: Option<i32>,
    /// The cluster that knows all uses. A restored cluster has another ID.
    pub(super) cluster: String,
}

/// Whether the unissued codes of an upload can be sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Validity {
    Valid,
    Expired,
    /// They may have been sent after the backup from which the cluster was restored.
    Withheld,
}

/// A pool and its record.
pub(super) struct StoredPool {
    pub(super) pool: Pool,
    pub(super) record: Record,
}

impl StoredPool {
    pub(super) fn read(host: &dyn Host, name: &str) -> Result<Self> {
        let record = host.record(&pool_key(name));
        let unknown = || Error::not_found(Message::unknown("coupon pool", &name));
        Self::decode(record.ok_or_else(unknown)?)
    }

    /// All pools, by name.
    pub(super) fn all(host: &dyn Host) -> Result<Vec<Self>> {
        let records = host.records(POOL_PREFIX).into_iter();
        records.map(|(_, record)| Self::decode(record)).collect()
    }

    fn decode(record: Record) -> Result<Self> {
        let pool = codec::from_record(&record)?;
        Ok(Self { pool, record })
    }

    /// The change that stores `self.pool`, and appends the objects of a new upload.
    pub(super) fn stage(&self, added: Vec<ObjectRef>) -> RecordChange {
        let objects = self.record.objects.iter().cloned().chain(added).collect();
        let expected = Expected::Revision(self.record.revision);
        codec::put_record(pool_key(&self.pool.name), expected, &self.pool, objects)
    }

    fn object(&self, index: usize) -> Result<&ObjectRef> {
        let object = self.record.objects.get(index);
        object.ok_or_else(|| Error::corrupt("a coupon pool lacks the object of an upload"))
    }

    pub(super) async fn codes(&self, host: &dyn Host, upload: usize) -> Result<Vec<String>> {
        let corrupt = || Error::corrupt("cannot decrypt coupon codes: check the secret key");
        let mut bytes = host.get(self.object(2 * upload)?).await?.to_vec();
        let text = self.pool.cipher(host).open(&mut bytes, "");
        let text = str::from_utf8(text.ok_or_else(corrupt)?).map_err(|_| corrupt())?;
        Ok(text.split('\n').map(str::to_owned).collect())
    }

    /// The [`CodeHasher`] hashes of an upload's codes, in their order.
    pub(super) async fn hashes(&self, host: &dyn Host, upload: usize) -> Result<Vec<u64>> {
        codec::load(host, self.object(2 * upload + 1)?).await
    }
}

impl Pool {
    fn cipher(&self, host: &dyn Host) -> SecretCipher {
        SecretCipher::new(&host.keyed_hash("delivery.coupon.seal", self.id.as_bytes()))
    }

    pub(super) fn seal(&self, host: &dyn Host, codes: &[&str]) -> Bytes {
        let text = codes.join("\n");
        self.cipher(host).seal(text.into_bytes(), "").into()
    }

    /// The validity of each upload now.
    pub(super) fn validities(&self, host: &dyn Host) -> Vec<Validity> {
        let (today, cluster) = (today(host), host.cluster_id());
        let validity = |upload: &Upload| {
            if upload.last_day.is_some_and(|day| day < today) {
                Validity::Expired
            } else if upload.cluster == cluster {
                Validity::Valid
            } else {
                Validity::Withheld
            }
        };
        self.uploads.iter().map(validity).collect()
    }

    /// The ID and the record of each delivery that has had codes.
    pub(super) fn uses(&self, host: &dyn Host) -> Vec<(String, Record)> {
        let prefix = use_key(&self.id, "");
        let records = host.records(&prefix).into_iter();
        Vec::from_iter(records.map(|(key, record)| (key[prefix.len()..].to_owned(), record)))
    }
}

/// The local date, in days since 1970.
pub(super) fn today(host: &dyn Host) -> i32 {
    local_date(host.now(), host.zone()).unwrap_or(i32::MAX)
}

/// Hashes codes alike in all pools, so that duplicates are found without decrypting.
pub(super) struct CodeHasher([u8; 32]);

impl CodeHasher {
    pub(super) fn new(host: &dyn Host) -> Self {
        Self(host.keyed_hash("delivery.coupon.hash", &[]))
    }

    pub(super) fn hash(&self, code: &str) -> u64 {
        let mut bytes = [0; 8];
        bytes.copy_from_slice(&blake3::keyed_hash(&self.0, code.as_bytes()).as_bytes()[..8]);
        u64::from_le_bytes(bytes)
    }
}

/// The stand-in for a pool's codes in previews. It is as long as the codes of the last upload.
pub(crate) fn sample_code(host: &dyn Host, name: &str) -> String {
    let stored = StoredPool::read(host, name).ok();
    let length = stored.and_then(|stored| Some(stored.pool.uploads.last()?.length));
    let characters = SAMPLE.chars().chain(std::iter::repeat('0'));
    characters.take(length.unwrap_or(SAMPLE_LENGTH)).collect()
}
