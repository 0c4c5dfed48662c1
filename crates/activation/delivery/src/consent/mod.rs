//! The record of consent: what each account and address that has ever refused has said (ADR 137).
//!
//! Bound columns and channels write the same statements, and one rule decides which refusals are in
//! effect. `channel::ConsentBook` applies those of addresses.

mod accounts;
mod column;
mod history;
mod host;
mod proposal;
mod record;
mod statement;
mod sweep;
mod table;
mod view;
mod watch;

pub use tagma_core::outbound::Medium;

pub use self::accounts::Lift;
pub(crate) use self::column::data_version;
pub use self::column::{ConsentColumn, may_have_refusals};
pub(crate) use self::history::History;
pub use self::host::{ConsentHost, ConsentRow, LoadRows, TableVersion};
pub use self::proposal::{Proposal, unbound_columns};
pub(crate) use self::record::{RECORD_PREFIX, Record, Records};
pub(crate) use self::statement::Statement;
pub use self::statement::{Choice, Source};
pub use self::table::is_table_behind;
pub(crate) use self::table::run;
pub(crate) use self::view::Scope;
pub use self::view::StatementView;
pub(crate) use self::watch::RefusalWatch;
