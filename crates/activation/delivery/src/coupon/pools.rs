//! Creates, shows, changes and deletes coupon pools.

use std::collections::BTreeMap;

use tagma_core::{
    ErrorKind,
    catalog::Expected,
    message,
    schema::Name,
    time::{parse_date, print_date},
};

use super::CouponValue;
use super::record::{
    CodeNumber, IssuedCodes, Pool, SPENT_PREFIX, StoredPool, Validity, pool_key, use_key,
};
use crate::{Engine, Error, Result, codec, delivery::Delivery};

const POOLS_MAX: usize = 1_000;
const TITLE_CHARACTERS_MAX: usize = 200;
const OBJECT_HASHES: usize = 500_000;

/// Numbers of codes. The last four add up to `total`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CouponCounts {
    /// All that were added.
    pub total: u64,
    /// Those that can be sent.
    pub available: u64,
    /// Those that belong to a message.
    pub issued: u64,
    /// Those whose last day passed before they were issued.
    pub expired: u64,
    /// Those that may have been sent after the backup from which the cluster was restored.
    pub withheld: u64,
}

/// The codes that one request added to a pool.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CouponUpload {
    /// Its number in the pool, from 1.
    pub number: u32,
    /// When it was added.
    pub added_at: i64,
    /// The last local day on which its codes are sent, as `YYYY-MM-DD`.
    pub expires: Option<String>,
    /// Its codes.
    pub counts: CouponCounts,
}

/// A pool, without its codes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CouponPool {
    /// The name in templates.
    pub name: String,
    /// Name to show to users.
    pub title: String,
    /// The user who created it.
    pub creator: String,
    /// When it was created.
    pub created_at: i64,
    /// The codes of all uploads.
    pub counts: CouponCounts,
    /// Oldest first.
    pub uploads: Vec<CouponUpload>,
    /// What a redeemed code costs.
    pub value: Option<CouponValue>,
}

/// What a dry run would take from a pool.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CouponNeed {
    /// Name of the pool.
    pub pool: String,
    /// The messages that would have a code.
    pub needed: u64,
    /// The codes that can be sent.
    pub available: u64,
}

pub(super) fn parse_last_day(expires: Option<&str>) -> Result<Option<i32>> {
    let parse = |text: &str| {
        parse_date(text).map_err(|_| {
            Error::invalid(message!(
                "coupon_date",
                "`{text}` is not a date: write the last valid day as YYYY-MM-DD",
                text
            ))
        })
    };
    expires.map(parse).transpose()
}

impl Engine {
    /// All pools, by name.
    pub fn coupon_pools(&self) -> Result<Vec<CouponPool>> {
        let pools = StoredPool::all(&*self.host)?.into_iter();
        pools.map(|stored| self.pool_view(stored.pool)).collect()
    }

    /// A pool and its counts.
    pub fn coupon_pool(&self, name: &str) -> Result<CouponPool> {
        self.pool_view(StoredPool::read(&*self.host, name)?.pool)
    }

    pub(super) fn pool_view(&self, pool: Pool) -> Result<CouponPool> {
        let mut issued: BTreeMap<usize, u64> = BTreeMap::new();
        for (_, record) in pool.uses(&*self.host) {
            for (upload, codes) in codec::from_record::<IssuedCodes>(&record)?.issued {
                *issued.entry(upload).or_default() += codes;
            }
        }
        let (mut sums, mut uploads) = (CouponCounts::default(), Vec::new());
        let validities = pool.validities(&*self.host);
        for (index, upload) in pool.uploads.iter().enumerate() {
            let (total, issued) = (upload.codes as u64, issued.remove(&index).unwrap_or(0));
            let mut counts = CouponCounts::default();
            for counts in [&mut counts, &mut sums] {
                (counts.total, counts.issued) = (counts.total + total, counts.issued + issued);
                *match validities[index] {
                    Validity::Valid => &mut counts.available,
                    Validity::Expired => &mut counts.expired,
                    Validity::Withheld => &mut counts.withheld,
                } += total.saturating_sub(issued);
            }
            uploads.push(CouponUpload {
                number: index as u32 + 1,
                added_at: upload.added_at,
                expires: upload.last_day.map(print_date),
                counts,
            });
        }
        Ok(CouponPool {
            name: pool.name,
            title: pool.title,
            creator: pool.creator,
            created_at: pool.created_at,
            counts: sums,
            value: pool.value,
            uploads,
        })
    }

    /// Creates a pool without codes.
    #[tagma_macros::boxed]
    pub async fn create_coupon_pool(
        &self,
        author: &str,
        name: &str,
        title: &str,
    ) -> Result<CouponPool> {
        let name = Name::new(name).map_err(|error| {
            Error::invalid(message!(
                "coupon_pool_name",
                "`{name}` is not a valid name: use letters, digits and `_`, and do not start with \
                 a digit",
                name = error.text
            ))
        })?;
        let key = pool_key(name.as_str());
        let _serial = self.coupons.changing.lock().await;
        if self.host.record(&key).is_some() {
            let message = message!(
                "coupon_pool_exists",
                "coupon pool `{name}` already exists",
                name
            );
            return Err(Error::new(ErrorKind::AlreadyExists, message));
        } else if title.chars().count() > TITLE_CHARACTERS_MAX {
            return Err(Error::invalid(message!(
                "coupon_pool_title",
                "a title can have at most {limit} characters",
                limit = TITLE_CHARACTERS_MAX
            )));
        } else if StoredPool::all(&*self.host)?.len() >= POOLS_MAX {
            return Err(Error::invalid(message!(
                "too_many_coupon_pools",
                "there can be at most {limit} coupon pools: delete one first",
                limit = POOLS_MAX
            )));
        }
        let pool = Pool {
            id: hex::encode(rand::random::<[u8; 8]>()),
            name: name.into(),
            title: title.trim().to_owned(),
            creator: author.to_owned(),
            created_at: self.host.now(),
            uploads: Vec::new(),
            value: None,
        };
        let change = codec::put_record(key, Expected::Absent, &pool, Vec::new());
        self.host.commit(vec![change]).await?;
        self.pool_view(pool)
    }

    /// Sets the last valid day of an upload, or of all uploads. A day in the past withdraws the
    /// codes that are not issued. `None`: they do not expire.
    #[tagma_macros::boxed]
    pub async fn set_coupon_expiry(
        &self,
        name: &str,
        upload: Option<u32>,
        expires: Option<&str>,
    ) -> Result<CouponPool> {
        let last_day = parse_last_day(expires)?;
        let _serial = self.coupons.changing.lock().await;
        let mut stored = StoredPool::read(&*self.host, name)?;
        let uploads = &mut stored.pool.uploads;
        if let Some(number) = upload.filter(|&one| one == 0 || one as usize > uploads.len()) {
            return Err(Error::not_found(message!(
                "unknown_coupon_upload",
                "coupon pool `{name}` has no upload {number}",
                name,
                number
            )));
        }
        for (number, one) in (1..).zip(uploads) {
            if upload.is_none_or(|wanted| wanted == number) {
                one.last_day = last_day;
            }
        }
        self.host.commit(vec![stored.stage(Vec::new())]).await?;
        self.pool_view(stored.pool)
    }

    /// Makes the codes available that are withheld since a restore. The caller asserts that none
    /// was sent after the backup.
    #[tagma_macros::boxed]
    pub async fn release_coupons(&self, name: &str) -> Result<CouponPool> {
        let _serial = self.coupons.changing.lock().await;
        let mut stored = StoredPool::read(&*self.host, name)?;
        for upload in &mut stored.pool.uploads {
            upload.cluster = self.host.cluster_id();
        }
        self.host.commit(vec![stored.stage(Vec::new())]).await?;
        self.pool_view(stored.pool)
    }

    /// Deletes a pool that no active delivery reads. The hashes of the codes that may have been
    /// sent remain, so that those cannot be added again.
    #[tagma_macros::boxed]
    pub async fn delete_coupon_pool(&self, name: &str) -> Result<()> {
        let host = &*self.host;
        let _serial = self.coupons.changing.lock().await;
        let _reserving = self.reserving.lock().await;
        let stored = StoredPool::read(host, name)?;
        let pool = &stored.pool;
        let readers = self.deliveries(|one| one.spec.inputs().coupons.contains(&pool.name))?;
        if readers.iter().any(Delivery::has_work) {
            return Err(Error::conflict(message!(
                "coupon_pool_in_use",
                "a send or a campaign that has not ended uses coupon pool `{name}`: end it first, \
                 or remove the coupon from its message",
                name
            )));
        }
        let (stock, mut spent) = (self.stock(pool).await?, Vec::new());
        for (index, upload) in pool.uploads.iter().enumerate() {
            let is_uncertain = upload.cluster != host.cluster_id();
            let hashes = stored.hashes(host, index).await?.into_iter().enumerate();
            let stock = stock.lock();
            let is_spent = |offset| is_uncertain || stock.is_issued(CodeNumber::new(index, offset));
            spent.extend(hashes.filter(|one| is_spent(one.0)).map(|one| one.1));
        }
        let expected = Expected::Revision(stored.record.revision);
        let mut changes = vec![codec::delete_record(pool_key(name), expected)];
        for (delivery, record) in pool.uses(host) {
            let expected = Expected::Revision(record.revision);
            changes.push(codec::delete_record(use_key(&pool.id, &delivery), expected));
        }
        let mut objects = Vec::new();
        for hashes in spent.chunks(OBJECT_HASHES) {
            objects.push(host.put(codec::encode(&hashes)).await?);
        }
        if !objects.is_empty() {
            let key = format!("{SPENT_PREFIX}{}", pool.id);
            changes.push(codec::put_record(key, Expected::Any, &pool.name, objects));
        }
        host.commit(changes).await?;
        self.coupons.drop_stock(&pool.id);
        Ok(())
    }
}
