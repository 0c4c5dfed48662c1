//! Implements the traits of `tagma-host`. Other service areas add their feature's traits to these
//! types.

mod node;
mod snapshot;

pub(crate) use self::node::NodeHost;
pub(super) use self::snapshot::NodeSnapshot;
