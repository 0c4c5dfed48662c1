//! The one place where a DataFusion session is built.
//!
//! Owns what SQL may use (functions, types, operators) and what they mean where DataFusion means
//! something else than Tagma. Must not know tag runs; nobody else builds a `SessionContext`.
//!
//! Traps of DataFusion that are handled here:
//! - `file://` is registered by default: the registry of object stores is empty (`stores`);
//! - every `SQLOptions` flag defaults to *allowed*: statements, DDL and DML are switched off, and
//!   [`crate::guard`] has refused them before;
//! - literals with a point are Float64 by default: read as decimals here;
//! - Int64 `+ - *` and sums wrap, `/` by zero fails the query, `avg` goes through floats:
//!   replaced by `functions` over `tagma_core::number`, through `operators`;
//! - DATE against TIMESTAMP goes through nanoseconds at UTC's midnight and fails on year 9999: a
//!   date becomes its local midnight in microseconds; timestamps carry the zone of the tag as
//!   their label, which is what calendar functions, text and casts go by;
//! - functions that depend on a clock, chance or the machine are not registered;
//! - there is no statement time-out, many an operator goes on without letting anybody stop it, and
//!   windows and functions over texts hold memory without telling the pool: see `stop`, `bounded`
//!   and `functions`.

mod access;
mod allowance;
mod bounded;
mod build;
mod classify;
mod conversions;
mod corrections;
mod functions;
mod memory;
mod messages;
mod operators;
mod parameters;
mod planning;
pub(crate) mod postgres;
mod priority;
mod reservation;
mod runtime;
mod shareable;
mod stop;
mod stoppable;
mod stores;
mod threads;
mod time_literals;
mod types;
mod unnest;
mod variables;
mod whole_days;

pub(crate) use self::bounded::bounded;
pub use self::build::{CATALOG, SCHEMA};
pub(crate) use self::build::{
    SessionSpec, build_session, planning_session, running_session, scan_context,
};
pub(crate) use self::classify::{exhaustion_cause, kind_of};
pub(crate) use self::conversions::Conversion;
pub(crate) use self::corrections::safe_to_simplify;
pub(crate) use self::functions::with_column_casts;
pub(crate) use self::functions::{NOW_NAMES, TODAY_NAMES, TRAIN_MODEL};
pub use self::functions::{aggregate_names, function_reference, scalar_names, window_names};
pub(crate) use self::functions::{
    exact_decimals, exact_sum, is_arithmetic, mean, register_operators,
};
pub(crate) use self::memory::{Metered, ScanMeter};
pub(crate) use self::messages::{
    in_sql_terms, missing_table, planning_diagnostic, reason_of, reworded, type_list,
};
pub(crate) use self::operators::{Family, family};
pub(crate) use self::planning::{on_deep_stack, written_plan, written_plan_in};
pub use self::runtime::{SqlRuntime, SqlRuntimeOptions};
pub(crate) use self::shareable::{is_shareable_aggregate, is_shareable_scalar};
pub use self::stop::{Late, Stop};
pub(crate) use self::stop::{spelled, stopping};
pub use self::threads::{BrokenOff, SqlThreads};
pub(crate) use self::unnest::UNNEST_ELEMENT;
pub(crate) use self::variables::AS_OF;
pub(crate) use self::whole_days::{marked_comparison, whole_day_mark};
