//! What a worker answers, in domain types: checks who may be answered, then computes.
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

/// Answers for the shards of this worker.
pub struct Service {
    /// Name of the cluster, once it is known.
    pub cluster_id: Arc<OnceLock<String>>,
    /// When a live leader was last heard of.
    pub contact: Arc<Contact>,
    /// The shards.
    pub owned: Arc<Owned>,
    /// Tag versions.
    pub tags: Arc<Tags>,
    /// People whom questions name.
    pub people: Arc<HeldPeople>,
    /// Recently decoded plans.
    pub plans: PlanCache,
    /// Where packs go.
    pub store: Store,
    /// How much is done at once.
    pub gates: Gates,
    /// Threads that count, and answer about people who are named.
    pub quick: Arc<Pool>,
    /// Threads that evaluate everything else: however much that is, counts have theirs.
    pub pool: Arc<Pool>,
    /// Threads that read the rows of single people, and update live tags.
    pub serving: Arc<SqlThreads>,
    /// Threads that run batch SQL.
    pub threads: Arc<SqlThreads>,
}
