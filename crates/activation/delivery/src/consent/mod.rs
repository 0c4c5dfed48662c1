//! Consent: one record of statements, and one rule that decides by it (ADR 137).
//!
//! Columns (`sweep`), and links, replies, staff and programs (`changes`), only write statements to
//! the `record`. `lookup` collects those of a person, and `rule` judges them.

mod address_list;
mod changes;
mod column;
mod column_name;
mod contacts;
mod history;
mod host;
mod lifts;
mod lookup;
mod migration;
mod order;
mod packed;
mod previous_release;
mod proposal;
mod record;
mod rule;
mod statement;
mod subject;
mod sweep;
mod table;
mod view;
mod watch;
mod wording;

pub use tagma_core::outbound::Medium;

pub use self::address_list::{ConsentList, PersonFinder};
pub use self::changes::ConsentChange;
pub(crate) use self::changes::{Target, check_request_size};
pub use self::column::ConsentColumn;
pub(crate) use self::column::data_version;
pub(crate) use self::history::History;
pub use self::host::{ConsentHost, ConsentRow, LoadRows, TableVersion};
pub use self::lifts::{Lift, RowSelection};
pub(crate) use self::lookup::ConsentRules;
pub use self::proposal::{
    Proposal, has_occurrences, is_identifier, source_tables, unbound_columns,
};
pub use self::record::may_have_refusals;
pub(crate) use self::record::{RECORD_KEY, Record};
pub(crate) use self::rule::{Contact, Reach};
pub(crate) use self::statement::Statement;
pub use self::statement::{Choice, Source, check_topic};
pub use self::subject::ADDRESS_BYTES_MAX;
pub(crate) use self::subject::{Address, Subject};
pub use self::table::is_table_behind;
pub(crate) use self::table::run;
pub use self::view::{ChannelConsent, StatementView};
pub(crate) use self::watch::RefusalWatch;
