//! Operators over blocks of whole people (ADR 142).
//!
//! A [`Block`] has all rows of some people, ordered by person. Its text is dictionary codes, and
//! its numbers have at most 64 bits where they fit. A [`Plan`] computes the result for the same
//! people of all its inputs at a time, so it needs no state across people, except for [`Totals`].
//!
//! The modules are in one order, and each imports only from earlier ones:
//!
//! | Layer | Modules |
//! | --- | --- |
//! | Values | `simd`, `bits`, `selection`, `numbers`, `dictionary`, `column`, `table` |
//! | Rows | `block`, `frame` |
//! | Expressions | `kernel`, `memo`, `expr` |
//! | Keys | `numbering`, `groups`, `order` |
//! | Operators | `aggregate`, `window`, `join`, `totals`, `plan` |
//!
//! The crate is synchronous, and knows neither SQL nor storage. Its caller provides each
//! [`Function`] that has no [`Kernel`], and with it the meaning of every error.

mod aggregate;
mod bits;
mod block;
mod column;
mod dictionary;
mod expr;
mod frame;
mod groups;
mod join;
mod kernel;
mod memo;
mod numbering;
mod numbers;
mod order;
mod people;
mod plan;
mod selection;
mod simd;
mod table;
#[cfg(test)]
mod tests;
mod totals;
mod window;

pub use self::aggregate::{Aggregate, Fold, GroupFunction, Grouping};
pub use self::block::{Block, next_frames};
pub use self::column::{Column, Values};
pub use self::dictionary::Dictionary;
pub use self::expr::{Expr, Function};
pub use self::frame::Frame;
pub use self::groups::Groups;
pub use self::join::{Join, JoinKind, LookupTable, SharedTable};
pub use self::kernel::{Comparison, Kernel};
pub use self::numbers::Numbers;
pub use self::order::person_order;
pub use self::people::People;
pub use self::plan::{Inputs, Plan};
pub use self::simd::{mask_where, set_rows};
pub use self::totals::Totals;
pub use self::window::{Bound, Window, WindowCall, WindowFunction};

/// The result of an operator.
pub type Result<T> = std::result::Result<T, arrow::error::ArrowError>;

/// In a list of rows or codes, there is none.
pub(crate) const NONE: u32 = u32::MAX;
