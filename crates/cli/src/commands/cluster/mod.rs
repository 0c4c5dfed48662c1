//! The cluster: what it is like, which workers hold its shards, and who keeps its log.

mod add_coordinator;
mod drain;
mod finalize;
mod integrity;
mod promote;
mod queries;
mod recover;
mod remove;
mod remove_coordinator;
mod replace_coordinator;
mod replicate;
mod scale;
mod settled;
mod skip;
mod status;
mod timezone;
mod verb;

pub(crate) use self::verb::{ClusterVerb, run};
