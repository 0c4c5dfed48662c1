//! The worker's use cases, in domain types. Each one checks the request, then calls `exec`.
//!
//! Owns the checks. Knows no wire type.

mod admission;
mod concurrency_limits;
mod error;
mod jobs;
mod list_cache;
mod plan_cache;
mod purge;
mod queries;
mod sql;

use std::sync::{Arc, OnceLock};

use tagma_store::Store;

pub use self::admission::Address;
pub use self::concurrency_limits::Gates;
pub use self::error::{Error, Result};
pub use self::jobs::RunTags;
pub use self::list_cache::HeldPeople;
pub use self::plan_cache::PlanCache;
pub use self::queries::{IdentifiersAnswer, Read};
use crate::agent::{Contact, Owned};
use crate::exec::{Pool, SqlThreads};
pub use crate::shard::{PurgeRequest, PurgeTarget};
use crate::tags::Tags;
pub(crate) use tagma_sql::{
    from_ipc,
    global::{
        ExchangeServer, GatherError, GatheredRows, PartReader, PartRef, Peers, ShardLocation,
    },
};

/// Serves requests for the shards of this worker.
pub struct Service {
    /// Name of the cluster, once it is known.
    pub cluster_id: Arc<OnceLock<String>>,
    /// The last contact with a live leader.
    pub contact: Arc<Contact>,
    /// The shards that this worker holds.
    pub owned: Arc<Owned>,
    /// The cache of tag versions.
    pub tags: Arc<Tags>,
    /// Cached lists of people that queries refer to.
    pub people: Arc<HeldPeople>,
    /// Recently decoded plans.
    pub plans: PlanCache,
    /// The object store, to which tag runs write their packs.
    pub store: Store,
    /// The concurrency limits.
    pub gates: Gates,
    /// Threads for counts and for lookups of given people.
    pub quick: Arc<Pool>,
    /// Threads for all other evaluation, separate so that it cannot starve counts.
    pub pool: Arc<Pool>,
    /// Threads that read the rows of single people, and update live tags.
    pub serving: Arc<SqlThreads>,
    /// Threads that run batch SQL.
    pub threads: Arc<SqlThreads>,
}
