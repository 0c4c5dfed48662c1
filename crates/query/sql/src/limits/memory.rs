//! How the workloads share the SQL memory of a process.
//!
//! Serving and batch work use the *production* pool, which has the whole limit and never counts ad
//! hoc queries, so no such query can make them fail. Ad hoc queries get what production leaves, and
//! are evicted if it grows and they do not shrink.

use std::any::Any;
use std::cmp::Reverse;
use std::fmt;
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use bytes::Bytes;
use datafusion::common::Result;
use datafusion::execution::memory_pool::{
    FairSpillPool, MemoryConsumer, MemoryLimit, MemoryPool, MemoryReservation, TrackConsumersPool,
};
use tagma_core::job::Workload;

use super::stop::Stop;

/// The number of consumers that an error of exhaustion names.
const NAMED_CONSUMERS: NonZeroUsize = NonZeroUsize::new(5).expect("5 is not zero");

/// A query opens this many shards at a time, and their rows are unread until their turn.
const UNREAD_PARTS_MIN: usize = 8;

/// The pools of one process.
#[derive(Debug)]
pub(crate) struct SqlMemory {
    limit: usize,
    production: Arc<dyn MemoryPool>,
    ad_hoc: Arc<dyn MemoryPool>,
    /// The part of `ad_hoc` that its queries cannot use. As a reservation, it also reduces the fair
    /// shares of the operators that spill.
    withheld: Mutex<MemoryReservation>,
    queries: Mutex<Vec<Weak<Account>>>,
}

/// The use of a pool by all serving work, or by one ad hoc query.
#[derive(Debug)]
struct Account {
    memory: Arc<SqlMemory>,
    is_ad_hoc: bool,
    bytes: AtomicUsize,
    /// The row groups that its scans hold. They are in no pool, because a scan cannot spill.
    scan_bytes: AtomicUsize,
    /// `None`: it cannot be evicted.
    stop: Option<Stop>,
}

/// Counts the row groups that the scans of an ad hoc query hold.
#[derive(Debug, Clone)]
pub(crate) struct ScanMeter(Arc<Account>);

/// Bytes that count until this is dropped.
struct MeteredBytes {
    bytes: Bytes,
    account: Arc<Account>,
}

impl ScanMeter {
    /// `None` unless `pool` is that of an ad hoc query.
    pub(crate) fn of(pool: Arc<dyn MemoryPool>) -> Option<Self> {
        let pool: Arc<dyn Any + Send + Sync> = pool;
        let account = pool.downcast::<Account>().ok()?;
        account.is_ad_hoc.then_some(Self(account))
    }

    /// The same bytes, which count until their last slice is dropped.
    pub(crate) fn track(&self, bytes: Bytes) -> Bytes {
        let account = Arc::clone(&self.0);
        account.scan_bytes.fetch_add(bytes.len(), Relaxed);
        Bytes::from_owner(MeteredBytes { bytes, account })
    }
}

impl AsRef<[u8]> for MeteredBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for MeteredBytes {
    fn drop(&mut self) {
        self.account.scan_bytes.fetch_sub(self.bytes.len(), Relaxed);
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl SqlMemory {
    pub(crate) fn new(limit: usize) -> Arc<Self> {
        let pool = || -> Arc<dyn MemoryPool> {
            Arc::new(TrackConsumersPool::new(
                FairSpillPool::new(limit),
                NAMED_CONSUMERS,
            ))
        };
        let ad_hoc = pool();
        let withheld = MemoryConsumer::new("reserved for lookups, tag runs and sends");
        Arc::new(Self {
            limit,
            production: pool(),
            withheld: Mutex::new(withheld.register(&ad_hoc)),
            ad_hoc,
            queries: Mutex::default(),
        })
    }

    /// A pool for `workload`. An ad hoc query is evicted through its `stop`.
    pub(crate) fn pool(
        self: &Arc<Self>,
        workload: Workload,
        stop: Option<Stop>,
    ) -> Arc<dyn MemoryPool> {
        if workload == Workload::Batch {
            return Arc::clone(&self.production);
        }
        let account = Arc::new(Account {
            memory: Arc::clone(self),
            is_ad_hoc: workload == Workload::AdHoc,
            bytes: AtomicUsize::new(0),
            scan_bytes: AtomicUsize::new(0),
            stop,
        });
        if account.stop.is_some() {
            let mut queries = lock(&self.queries);
            queries.retain(|query| query.strong_count() > 0);
            queries.push(Arc::downgrade(&account));
        }
        account
    }

    /// The bytes that all workloads hold.
    pub(crate) fn used(&self) -> usize {
        self.production.reserved() + self.ad_hoc_used()
    }

    /// The bytes that a cache may borrow. A quarter of the limit stays free, so that queries can
    /// grow until the cache notices.
    pub(crate) fn idle(&self) -> usize {
        (self.limit - self.limit / 4).saturating_sub(self.used())
    }

    /// The bytes that ad hoc queries hold and production needs.
    pub(crate) fn excess(&self) -> usize {
        let limit = self.ad_hoc_limit();
        if limit == self.ad_hoc_max() {
            return 0;
        }
        self.ad_hoc_used().saturating_sub(limit)
    }

    /// Evicts the largest ad hoc queries, as many as hold the excess.
    pub(crate) fn reclaim(&self) {
        let mut excess = self.excess();
        let mut queries = Vec::from_iter(lock(&self.queries).iter().filter_map(Weak::upgrade));
        queries.sort_by_cached_key(|query| Reverse(query.reserved()));
        for query in queries {
            let bytes = query.reserved();
            if let Some(stop) = &query.stop
                && excess > 0
                && bytes > 0
            {
                stop.evict();
                excess = excess.saturating_sub(bytes);
            }
        }
    }

    /// Evicts the queries that have been unread the longest, until the row groups of the other
    /// unread ones fit into the largest ad hoc share.
    pub(crate) fn evict_unread(&self) {
        let mut unread = Vec::new();
        for query in lock(&self.queries).iter().filter_map(Weak::upgrade) {
            let bytes = query.scan_bytes.load(Relaxed);
            if let Some(stop) = &query.stop
                && bytes > 0
            {
                let since = *stop.unread_since();
                unread.extend(since.map(|since| (since, bytes, stop.clone())));
            }
        }
        unread.sort_by_key(|(since, ..)| Reverse(*since));
        let limit = self.ad_hoc_max();
        let mut total = 0;
        for (newer, (_, bytes, stop)) in unread.into_iter().enumerate() {
            total += bytes;
            if newer >= UNREAD_PARTS_MIN && total > limit {
                stop.evict();
            }
        }
    }

    /// What serving work and ad hoc queries each get even if batch work has filled the pool.
    fn guaranteed(&self) -> usize {
        self.limit / 8
    }

    /// Less than the limit, so that a small job evicts nothing.
    fn ad_hoc_max(&self) -> usize {
        self.limit - self.limit / 4
    }

    fn ad_hoc_limit(&self) -> usize {
        let free = self.limit.saturating_sub(self.production.reserved());
        free.clamp(self.guaranteed(), self.ad_hoc_max())
    }

    fn ad_hoc_used(&self) -> usize {
        let withheld = lock(&self.withheld);
        self.ad_hoc.reserved() - withheld.size()
    }
}

impl Account {
    fn shared(&self) -> &dyn MemoryPool {
        if self.is_ad_hoc {
            self.memory.ad_hoc.as_ref()
        } else {
            self.memory.production.as_ref()
        }
    }
}

impl fmt::Display for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl MemoryPool for Account {
    fn name(&self) -> &str {
        if self.is_ad_hoc { "ad hoc" } else { "serving" }
    }

    fn register(&self, consumer: &MemoryConsumer) {
        self.shared().register(consumer);
    }

    fn unregister(&self, consumer: &MemoryConsumer) {
        self.shared().unregister(consumer);
    }

    fn grow(&self, reservation: &MemoryReservation, additional: usize) {
        self.shared().grow(reservation, additional);
        self.bytes.fetch_add(additional, Relaxed);
    }

    fn shrink(&self, reservation: &MemoryReservation, shrink: usize) {
        self.shared().shrink(reservation, shrink);
        self.bytes.fetch_sub(shrink, Relaxed);
    }

    fn try_grow(&self, reservation: &MemoryReservation, additional: usize) -> Result<()> {
        let memory = &self.memory;
        if self.is_ad_hoc {
            let withheld = memory.limit - memory.ad_hoc_limit();
            lock(&memory.withheld).resize(withheld);
        } else if self.reserved().saturating_add(additional) <= memory.guaranteed() {
            self.grow(reservation, additional);
            return Ok(());
        }
        self.shared().try_grow(reservation, additional)?;
        self.bytes.fetch_add(additional, Relaxed);
        Ok(())
    }

    fn reserved(&self) -> usize {
        self.bytes.load(Relaxed)
    }

    fn memory_limit(&self) -> MemoryLimit {
        MemoryLimit::Finite(if self.is_ad_hoc {
            self.memory.ad_hoc_max()
        } else {
            self.memory.limit
        })
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;

    fn reserve(pool: &Arc<dyn MemoryPool>, bytes: usize) -> MemoryReservation {
        let reservation = MemoryConsumer::new("test").register(pool);
        reservation.try_grow(bytes).expect("it fits");
        reservation
    }

    #[test]
    fn the_oldest_unread_scans_are_evicted() {
        let memory = SqlMemory::new(800);
        let start = Instant::now();
        let scans = Vec::from_iter((0..13).map(|second| {
            let stop = Stop::after(Duration::MAX);
            *stop.unread_since() = (second > 0).then(|| start + Duration::from_secs(second));
            let meter = ScanMeter::of(memory.pool(Workload::AdHoc, Some(stop.clone())));
            (stop, meter.expect("ad hoc").track(vec![0; 60].into()))
        }));
        memory.evict_unread();
        let evicted = (0..scans.len()).filter(|at| scans[*at].0.is_over());
        assert_eq!(Vec::from_iter(evicted), [1, 2]);
    }

    #[test]
    fn a_job_gets_all_memory_and_only_the_largest_query_is_evicted() {
        let memory = SqlMemory::new(800);
        let stops = [Duration::MAX; 2].map(Stop::after);
        let pools = stops
            .clone()
            .map(|stop| memory.pool(Workload::AdHoc, Some(stop)));
        let small = reserve(&pools[0], 90);
        let large = reserve(&pools[1], 510);
        assert!(small.try_grow(1).is_err(), "a quarter stays free");
        let job = reserve(&memory.pool(Workload::Batch, None), 200);
        assert_eq!(memory.excess(), 0);
        job.try_grow(600).expect("queries do not count");
        memory.reclaim();
        assert_eq!(stops.map(|stop| stop.is_over()), [false, true]);
        drop(large);
        small.try_grow(10).expect("an eighth is guaranteed");
        assert!(small.try_grow(1).is_err());
        let lookup = reserve(&memory.pool(Workload::Serving, None), 100);
        assert!(lookup.try_grow(1).is_err());
        drop((job, lookup));
        small.try_grow(500).expect("the job has ended");
        assert_eq!(memory.used(), 600);
    }
}
