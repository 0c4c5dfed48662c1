//! SQL whose answer needs everybody: ranks, thresholds by an average, joins between people.
//!
//! Owns how such a query is taken apart. Its plan is optimised; the largest parts of it that each
//! shard can answer for its own people run there, and one node runs the **rest** over their rows.
//! Nobody sends plans: who asks and who answers plan the same text, and the number of a part with
//! a checksum of what it says is all that is told. The exception is a part that only filters and
//! aggregates tags: it is also sent in the engine's terms, and needs no planning (`pushdown`).
//!
//! Why the number of shards never shows: a part gives the same rows over all shards as over one,
//! only in another order, and nothing in the rest depends on the order of rows. Where SQL leaves
//! an order open (`LIMIT`, `ntile`, `first_value` over equal keys) it is completed: by `oneid`,
//! then by the other columns; rows that are equal in all of them are the same row.
//!
//! Rows of parts come through [`Gather`]. If they are many, the workers run the rest together, and
//! only that plan is serialized (`exchange`).

mod binding;
mod columns;
mod combined;
mod error;
mod exchange;
mod execute;
mod gather;
mod ordered;
mod parameters;
mod part;
mod plan;
mod plan_cache;
mod pushdown;
mod ranked;
mod scalars;
mod scan_fallback;
mod shared_groups;
mod split;
#[cfg(test)]
mod tests;
mod two_phase;

pub(crate) use self::binding::Binding;
pub use self::columns::answer_columns;
pub use self::error::Error;
pub use self::exchange::{ExchangeServer, PartReader, PeerChannel, Peers, ShardLocation, Topology};
pub use self::execute::{Answer, ask};
pub use self::gather::{ChildRows, Gather, GatheredRows, PartRef};
pub use self::parameters::parameter_types;
pub use self::part::{PartRows, answer_part};
pub(crate) use self::plan_cache::{CachedTag, PlanCache};
pub(crate) use self::pushdown::with_filtered_scans;
pub use self::scan_fallback::{ScanFallback, ShardSource};
pub(crate) use self::shared_groups::GroupStore;
pub use crate::errors::GatherError;
pub use crate::session::{Question, table_columns};
