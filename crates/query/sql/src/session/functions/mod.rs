//! The functions that SQL may call.
//!
//! All are deterministic and bounded in memory. `library` selects those of DataFusion and its
//! extensions, `native` and the other modules are Tagma's own, and `allowed` puts them together.
//! What could take long over one batch of rows works `in_steps`.

mod adapted;
mod aggregate;
mod allowed;
mod arithmetic;
mod calendar;
mod clock;
mod column_cast;
mod constant_case;
mod exact_group;
mod exact_one;
mod has;
mod in_steps;
mod instant_cast;
mod internal;
mod joined;
mod last_value;
mod library;
mod mean;
mod midnight;
mod native;
mod nested_value;
mod numbers;
mod quantile;
mod recommend;
mod reference;
mod rounding;
mod shift;
mod sizes;
mod small_operands;
mod sorted;
mod spellings;
mod summary;
mod to_array;

pub use self::allowed::{aggregate_names, scalar_names, window_names};
pub(super) use self::allowed::{aggregates, call, scalar, scalars, windows};
pub(crate) use self::allowed::{exact_sum, mean};
pub(crate) use self::arithmetic::is_arithmetic;
pub(super) use self::arithmetic::{Op, arithmetic, as_postgres, rejects_zero};
pub(crate) use self::clock::{NOW_NAMES, TODAY_NAMES};
pub(super) use self::column_cast::projecting_column_casts;
pub(crate) use self::column_cast::with_column_casts;
pub(super) use self::instant_cast::instant_cast;
pub(crate) use self::internal::register_operators;
pub(super) use self::joined::joined;
pub(super) use self::midnight::midnight;
pub(crate) use self::numbers::exact_decimals;
pub(crate) use self::recommend::TRAIN_MODEL;
pub use self::reference::function_reference;
pub(super) use self::shift::shift;
pub(super) use self::sorted::order_window_input;
pub(crate) use self::spellings::{ALIASES, DIALECT_FUNCTIONS, UNSUPPORTED};
