//! The one place where a DataFusion session is built.
//!
//! Owns what SQL may use (functions, types, operators) and what they mean where DataFusion means
//! something else than Tagma. Must not know tag runs; nobody else builds a `SessionContext`.
//!
//! Traps of DataFusion that are handled here:
//! - `file://` is registered by default: the registry of object stores is empty (`runtime`);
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
//!   windows and functions over texts hold memory without telling the pool: see `limits`,
//!   `bounded` and `functions`.

mod access;
mod allowance;
mod bounded;
mod build;
mod conversions;
mod corrections;
mod empty_population;
mod functions;
mod messages;
mod operators;
mod optimizer;
mod parameters;
pub(crate) mod postgres;
mod question;
mod reservation;
mod shareable;
mod spark_operands;
mod stoppable;
mod time_literals;
mod types;
mod unnest;
mod variables;
mod whole_days;

pub(crate) use self::access::JsonUse;
pub(crate) use self::bounded::bounded;
pub use self::build::{CATALOG, SCHEMA, ShardAt};
pub(crate) use self::build::{SessionSpec, build_session, planning_session, running_session};
pub(crate) use self::conversions::Conversion;
pub(crate) use self::corrections::{corrected, safe_to_simplify, shadowed_outer_names};
pub(crate) use self::functions::with_column_casts;
pub(crate) use self::functions::{ALIASES, DIALECT_FUNCTIONS, UNSUPPORTED};
pub(crate) use self::functions::{NOW_NAMES, TODAY_NAMES, TRAIN_MODEL};
pub use self::functions::{aggregate_names, function_reference, scalar_names, window_names};
pub(crate) use self::functions::{
    exact_decimals, exact_sum, is_arithmetic, mean, register_operators,
};
pub(crate) use self::messages::{
    in_sql_terms, missing_table, planning_diagnostic, reason_of, reworded, type_list,
};
pub(crate) use self::operators::{Family, family};
pub use self::question::{Question, table_columns};
pub(crate) use self::shareable::SessionFunctions;
pub(crate) use self::spark_operands::spark_operator;
pub(crate) use self::unnest::{UNNEST_ELEMENT, unnest_joins};
pub(crate) use self::variables::AS_OF;
pub(crate) use self::whole_days::{marked_comparison, whole_day_mark};
pub use crate::limits::{Late, Stop};
pub use crate::runtime::{BrokenOff, SqlRuntime, SqlRuntimeOptions, SqlThreads};
