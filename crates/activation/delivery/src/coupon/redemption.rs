//! What codes cost. A code is redeemed when any order names it, and its holder bears the cost.

use std::collections::{BTreeSet, HashMap};

use futures::TryStreamExt;
use serde::{Deserialize, Serialize};
use tagma_core::{ErrorKind, OneId, time::MICROS_PER_DAY};

use super::{CouponPool, HolderQuery, holders::PAGE_MAX, record::StoredPool};
use crate::{
    Engine, EventQuery, Result,
    spec::{Price, amount_of},
};

/// What a redeemed code of a pool costs, and where orders name their codes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CouponValue {
    /// The cost of one code.
    pub amount: Price,
    /// The business event or table of the orders.
    pub table: String,
    /// Its column with the code, or with several that commas or spaces separate.
    pub column: String,
}

/// The codes that some messages had from one pool.
#[derive(Debug, Clone, PartialEq)]
pub struct CouponResult {
    /// Name of the pool.
    pub pool: String,
    /// The codes of messages that have arrived or may have arrived.
    pub issued: u64,
    /// `None`: the pool has no value, or the viewer cannot read its orders.
    pub redeemed: Option<u64>,
    /// The value of the redeemed codes.
    pub cost: f64,
}

impl CouponValue {
    fn query(&self, since: i64) -> EventQuery {
        let column = self.column.to_lowercase();
        EventQuery {
            table: self.table.clone(),
            filter: Some(format!("\"{}\" IS NOT NULL", column.replace('"', "\"\""))),
            since: Some(since),
            is_current: true,
            properties: vec![column],
            ..EventQuery::default()
        }
    }
}

impl Engine {
    /// Sets or removes the value of a pool's codes. `author` must be able to read its column.
    #[tagma_macros::boxed]
    pub async fn set_coupon_value(
        &self,
        author: &str,
        name: &str,
        value: Option<CouponValue>,
    ) -> Result<CouponPool> {
        if let Some(value) = &value {
            drop(
                self.host
                    .events(author, &value.query(self.host.now()), Some(&[]))
                    .await?,
            );
        }
        let _serial = self.coupons.changing.lock().await;
        let mut stored = StoredPool::read(&*self.host, name)?;
        stored.pool.value = value;
        self.host.commit(vec![stored.stage(Vec::new())]).await?;
        self.pool_view(stored.pool)
    }

    /// Removes the table and the column from a pool's value, unless `viewer` can read them.
    #[tagma_macros::boxed]
    pub async fn conceal_coupon_column(&self, viewer: &str, pool: &mut CouponPool) -> Result<()> {
        let Some(value) = &mut pool.value else {
            return Ok(());
        };
        let query = value.query(self.host.now());
        match self.host.events(viewer, &query, Some(&[])).await {
            Err(error) if error.is_permanent() => {
                value.table.clear();
                value.column.clear();
                Ok(())
            }
            other => other.map(drop),
        }
    }

    /// The codes that `deliveries` have sent from the time `since` on. Adds the cost of each
    /// redeemed one to `costs`, in millionths.
    pub(crate) async fn coupon_results(
        &self,
        viewer: &str,
        deliveries: &[String],
        since: i64,
        costs: &mut Vec<(OneId, u64)>,
    ) -> Result<Vec<CouponResult>> {
        let mut results = Vec::new();
        for StoredPool { pool, .. } in StoredPool::all(&*self.host)? {
            let mut own = self.coupon_deliveries(&pool.name)?;
            own.retain(|id| deliveries.contains(id));
            let mut codes = self.arrived_codes(viewer, &pool.name, &own).await?;
            codes.retain(|_, (_, time)| *time >= since);
            let Some(first) = codes.values().map(|code| code.1).min() else {
                continue;
            };
            let mut result = CouponResult {
                pool: pool.name,
                issued: codes.len() as u64,
                redeemed: None,
                cost: 0.0,
            };
            // An order's time can be only its date.
            if let Some(value) = &pool.value
                && let Some(holders) = self
                    .redeemed(viewer, &value.query(first - MICROS_PER_DAY), codes)
                    .await?
            {
                let each = value.amount.times(1).millionths();
                result.redeemed = Some(holders.len() as u64);
                result.cost = amount_of(each * holders.len() as u64);
                costs.extend(holders.into_iter().map(|holder| (holder, each)));
            }
            results.push(result);
        }
        Ok(results)
    }

    /// The holder of each code, and the time of its message.
    async fn arrived_codes(
        &self,
        viewer: &str,
        pool: &str,
        deliveries: &BTreeSet<String>,
    ) -> Result<HashMap<String, (OneId, i64)>> {
        let mut query = HolderQuery {
            pool: pool.to_owned(),
            limit: PAGE_MAX,
            ..HolderQuery::default()
        };
        let mut codes = HashMap::new();
        loop {
            let page = self.issued_codes(&query, deliveries).await?;
            let oneids = Vec::from_iter(page.holders.iter().map(|holder| holder.oneid));
            let people = self.visible_people(viewer, &oneids).await?;
            for (holder, person) in page.holders.into_iter().zip(people) {
                if let Some(person) = person.filter(|_| holder.outcome.may_arrive()) {
                    codes.insert(holder.code, (person, holder.time));
                }
            }
            if page.next.is_empty() {
                return Ok(codes);
            }
            query.cursor = page.next;
        }
    }

    /// The holder of each of `codes` that an order names. `None`: the orders cannot be read.
    async fn redeemed(
        &self,
        viewer: &str,
        orders: &EventQuery,
        mut codes: HashMap<String, (OneId, i64)>,
    ) -> Result<Option<Vec<OneId>>> {
        let mut pages = match self.host.events(viewer, orders, None).await {
            Err(error)
                if matches!(
                    error.kind(),
                    ErrorKind::NotFound | ErrorKind::Invalid | ErrorKind::PermissionDenied
                ) =>
            {
                return Ok(None);
            }
            other => other?,
        };
        let mut holders = Vec::new();
        while let Some(rows) = pages.try_next().await? {
            for value in rows.iter().flat_map(|row| &row.properties) {
                let text = value.to_text();
                holders.extend(
                    text.split([',', '，', ' '])
                        .filter_map(|code| Some(codes.remove(code)?.0)),
                );
            }
        }
        Ok(Some(holders))
    }
}
