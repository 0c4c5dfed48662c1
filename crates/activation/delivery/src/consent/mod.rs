//! Marketing consent that is kept in a table's column. It applies beside the opt-outs of channels,
//! and never lifts one.

mod column;
mod proposal;
mod watch;

pub use tagma_core::outbound::Medium;

pub use self::column::{ColumnValues, ConsentColumn};
pub(crate) use self::column::{data_version, refusing};
pub use self::proposal::{Proposal, unbound_columns};
pub(crate) use self::watch::RefusalWatch;
