//! Query routing: sends a bound query to each worker in one message, and adds up the results.

mod calls;
mod gather;
mod holders;
mod member_parts;
mod removals;
mod request;
mod router;

pub(crate) use self::calls::{
    CollectedRows, CountAnswer, EncodedScan, ExchangeTransport, Leavers, Letters, MemberParts,
    MembersCall, PersonAnswer, PersonSets, PurgeCall, Recent, RecentRow, RunTagsCall, ShardCalls,
    ShardRead, SqlPartCall, SqlRows, TallyAnswer, UndoneLoad, Unsettled, named,
};
pub(crate) use self::gather::ShardRows;
pub(crate) use self::member_parts::{first_members, people_of};
pub(crate) use self::removals::{LastRemoval, last_removal};
pub(crate) use self::request::Question;
pub(crate) use self::router::{Router, tally_time};
pub(crate) use tagma_host::CatalogScope;
pub(crate) use tagma_sql::global::Peers;
