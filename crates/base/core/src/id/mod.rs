//! Fixed-width newtypes for numeric IDs and positions.

mod log;
mod node;
mod one_id;
mod owner;
mod people_list;

pub use self::log::{AsOf, LogIndex, RowSeq, ShardEpoch, TagVersion, Term};
pub use self::node::NodeId;
pub use self::one_id::{OneId, Ordinal, ShardId};
pub use self::owner::{DETACHED, GUEST_SLOTS, Owners, WAITING, guest_shard, guest_slot};
pub use self::people_list::PeopleList;
