//! Who has which code. Only the ledgers know, so this ends with erasure and with expiry.

use std::collections::{BTreeMap, BTreeSet, HashSet, btree_map};

use serde_json::{Value as Json, json};
use tagma_core::{ErrorKind, OneId, message, time::print_timestamp};

use super::{
    MessageCodes,
    record::{CodeHasher, CodeNumber, StoredPool},
};
use crate::{
    Engine, Error, Host, Outcome, Result,
    delivery::header_key,
    erasure::is_placeholder,
    ledger::{Entry, LedgerGuard},
};

const PAGE_DEFAULT: usize = 100;
pub(super) const PAGE_MAX: usize = 10_000;

/// Which issued codes of a pool to list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HolderQuery {
    /// Name of the pool.
    pub pool: String,
    /// Only this code.
    pub code: Option<String>,
    /// Only the codes of this person, under any of their OneIDs.
    pub person: Option<OneId>,
    /// [`HolderPage::next`] of the previous page, or empty.
    pub cursor: String,
    /// Maximum number of codes, up to 10,000. 0 means 100.
    pub limit: usize,
}

/// An issued code and its message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CouponHolder {
    /// The code.
    pub code: String,
    /// The person's current OneID.
    pub oneid: OneId,
    /// ID of the delivery.
    pub delivery: String,
    /// Name of its campaign, or empty.
    pub campaign: String,
    /// The outcome of the message.
    pub outcome: Outcome,
    /// When it was sent.
    pub time: i64,
}

/// A page of issued codes, by delivery and then in the order of its ledger.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HolderPage {
    /// Can be short, or empty, although more pages follow.
    pub holders: Vec<CouponHolder>,
    /// The cursor of the next page. Empty after the last.
    pub next: String,
}

/// Decrypts each upload of a pool once.
struct CodeReader<'a> {
    host: &'a dyn Host,
    stored: StoredPool,
    uploads: BTreeMap<usize, Vec<String>>,
}

impl<'a> CodeReader<'a> {
    fn new(host: &'a dyn Host, stored: StoredPool) -> Self {
        let uploads = BTreeMap::new();
        Self {
            host,
            stored,
            uploads,
        }
    }

    async fn code(&mut self, number: CodeNumber) -> Result<String> {
        if number.upload() >= self.stored.pool.uploads.len() {
            // It was added after the pool was read.
            self.stored = StoredPool::read(self.host, &self.stored.pool.name)?;
        }
        let codes = match self.uploads.entry(number.upload()) {
            btree_map::Entry::Occupied(known) => known.into_mut(),
            btree_map::Entry::Vacant(slot) => {
                slot.insert(self.stored.codes(self.host, number.upload()).await?)
            }
        };
        let code = codes.get(number.offset()).cloned();
        code.ok_or_else(|| Error::corrupt("a ledger names a code that its pool lacks"))
    }

    async fn find(&self, code: &str) -> Result<Option<CodeNumber>> {
        let hash = CodeHasher::new(self.host).hash(code.trim());
        for upload in 0..self.stored.pool.uploads.len() {
            let hashes = self.stored.hashes(self.host, upload).await?;
            if let Some(offset) = hashes.iter().position(|one| *one == hash) {
                return Ok(Some(CodeNumber::new(upload, offset)));
            }
        }
        Ok(None)
    }
}

/// The delivery and the position at which a page starts.
fn parse_cursor(cursor: &str) -> Result<(&str, u32)> {
    let parts = cursor.split_once('/');
    let start = parts.and_then(|(id, position)| Some((id, position.parse().ok()?)));
    let start = start.or(cursor.is_empty().then_some(("", 0)));
    start.ok_or_else(|| {
        Error::invalid(message!(
            "invalid_coupon_cursor",
            "the cursor is not that of a previous page"
        ))
    })
}

impl Engine {
    /// `None`: the delivery has expired.
    async fn unexpired_ledger(&self, id: &str) -> Result<Option<LedgerGuard>> {
        if self.host.record(&header_key(id)).is_none() {
            return Ok(None);
        }
        match self.lock_ledger(id).await {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            other => other.map(Some),
        }
    }

    /// The IDs of the deliveries that have had codes of a pool, including expired ones.
    pub fn coupon_deliveries(&self, pool: &str) -> Result<BTreeSet<String>> {
        let uses = StoredPool::read(&*self.host, pool)?.pool.uses(&*self.host);
        Ok(uses.into_iter().map(|(id, _)| id).collect())
    }

    /// The issued codes of the people whom `viewer` may see, in some of the pool's `deliveries`. A
    /// code that is only reserved is not listed.
    #[tagma_macros::boxed]
    pub async fn coupon_holders(
        &self,
        viewer: &str,
        query: &HolderQuery,
        deliveries: &BTreeSet<String>,
    ) -> Result<HolderPage> {
        let mut page = self.issued_codes(query, deliveries).await?;
        let oneids = Vec::from_iter(page.holders.iter().map(|holder| holder.oneid));
        if !oneids.is_empty() {
            let mut people = self.host.read(viewer, &oneids, &[]).await?.into_iter();
            page.holders.retain_mut(|holder| {
                let person = people.next().flatten();
                person.map(|person| holder.oneid = person.oneid).is_some()
            });
        }
        Ok(page)
    }

    pub(super) async fn issued_codes(
        &self,
        query: &HolderQuery,
        deliveries: &BTreeSet<String>,
    ) -> Result<HolderPage> {
        let host = &*self.host;
        let mut reader = CodeReader::new(host, StoredPool::read(host, &query.pool)?);
        let (start, mut page) = (parse_cursor(&query.cursor)?, HolderPage::default());
        let limit = Some(query.limit.min(PAGE_MAX)).filter(|&limit| limit > 0);
        let limit = limit.unwrap_or(PAGE_DEFAULT);
        let wanted = match &query.code {
            Some(code) => Some(reader.find(code).await?),
            None => None,
        };
        let mut oneids: HashSet<OneId> = HashSet::from_iter(query.person);
        oneids.extend(host.aliases(query.person.as_slice()).await?.concat());
        let is_wanted = |number: CodeNumber, entry: &Entry| {
            wanted.is_none_or(|wanted| wanted == Some(number))
                && (oneids.is_empty() || oneids.contains(&entry.oneid))
                && entry.outcome != Outcome::Pending
                && !is_placeholder(entry.oneid)
        };
        for id in deliveries {
            if id.as_str() < start.0 || wanted == Some(None) {
                continue;
            }
            let Some(ledger) = self.unexpired_ledger(id).await? else {
                continue;
            };
            let from = if id == start.0 { start.1 } else { 0 };
            let found = ledger.codes_from(&reader.stored.pool.id, from);
            let found = found.map(|(position, number)| (position, number, ledger.entry(position)));
            let found = found.filter(|(_, number, entry)| is_wanted(*number, entry));
            let found = Vec::from_iter(found.take(limit + 1 - page.holders.len()));
            let campaign = ledger.campaign().to_owned();
            drop(ledger);
            for (position, number, entry) in found {
                if page.holders.len() == limit {
                    page.next = format!("{id}/{position}");
                    return Ok(page);
                }
                page.holders.push(CouponHolder {
                    code: reader.code(number).await?,
                    oneid: entry.oneid,
                    delivery: id.clone(),
                    campaign: campaign.clone(),
                    outcome: entry.outcome,
                    time: entry.time,
                });
            }
        }
        Ok(page)
    }

    /// A person's codes, for their export.
    pub(crate) async fn coupon_data(&self, person: OneId) -> Result<Vec<Json>> {
        let mut rows = Vec::new();
        for stored in StoredPool::all(&*self.host)? {
            let query = HolderQuery {
                pool: stored.pool.name,
                person: Some(person),
                limit: PAGE_MAX,
                ..HolderQuery::default()
            };
            let deliveries = self.coupon_deliveries(&query.pool)?;
            for holder in self.issued_codes(&query, &deliveries).await?.holders {
                rows.push(json!({
                    "time": print_timestamp(holder.time),
                    "pool": query.pool,
                    "code": holder.code,
                    "delivery": holder.delivery,
                    "campaign": holder.campaign,
                    "outcome": holder.outcome.name(),
                }));
            }
        }
        Ok(rows)
    }

    /// The codes of the messages at `positions` of a delivery, unless their pool is deleted.
    pub(crate) async fn sent_codes(
        &self,
        id: &str,
        positions: &[u32],
    ) -> Result<Vec<MessageCodes>> {
        let mut codes = vec![MessageCodes::new(); positions.len()];
        for stored in StoredPool::all(&*self.host)? {
            let numbers = {
                let ledger = self.lock_ledger(id).await?;
                Vec::from_iter(positions.iter().map(|&at| ledger.code(&stored.pool.id, at)))
            };
            let name = stored.pool.name.clone();
            let mut reader = CodeReader::new(&*self.host, stored);
            for (codes, number) in codes.iter_mut().zip(numbers) {
                if let Some(number) = number {
                    codes.push((name.clone(), reader.code(number).await?));
                }
            }
        }
        Ok(codes)
    }
}
