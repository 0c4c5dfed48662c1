//! What text is allowed to become a query: checked before anything recursive runs.
//!
//! Owns the limits of size and nesting, the list of allowed forms (everything that is not listed
//! is refused) and the rewriting of forms that DataFusion would plan with another meaning. Must
//! not know tables or types: that is planning's and [`crate::analyse`]'s.
//!
//! Traps of DataFusion that are handled here: a chain of 20,000 ORs overflows the stack (chains
//! of AND and OR are balanced, the depth is bounded); a WITH is planned again at each of its uses
//! (tables are counted there); unary minus wraps (`-x` becomes `0 - x`); BETWEEN does not pass
//! through the planner of operators (it becomes two comparisons); `WITH ROLLUP` is ignored (it
//! becomes `ROLLUP (…)`).

mod aliases;
mod allowed;
mod calls;
mod dialect;
mod error;
mod expressions;
mod functions;
mod generators;
mod grouping;
mod information_schema;
mod metadata;
mod metrics;
mod operators;
mod parameters;
mod postgres;
mod queries;
mod read;
mod rewrite;
mod script;
mod size;
#[cfg(test)]
mod size_tests;
mod spark;
pub(crate) mod syntax;
mod tables;
#[cfg(test)]
mod tests;
mod tokens;
mod translate;
mod unique_names;
mod using;
mod variables;
mod views;
pub(crate) mod walk;

pub use self::error::{Error, Place};
pub(crate) use self::metrics::called_metric;
pub use self::parameters::{ParameterType, ParameterizedSql, ScalarType};
pub use self::postgres::{POSTGRES, declare_postgres};
pub use self::read::{check_new_text, check_text};
pub(crate) use self::read::{
    default_dialect_changes, read_ad_hoc_query, read_allowed_forms, read_query, read_query_on,
    read_with_placeholders, text_warnings, translate_ad_hoc_query,
};
pub(crate) use self::spark::{is_spark, mark_spark_operands, resolve_aliases};
pub(crate) use self::unique_names::{
    make_casts_visible, make_names_unique, quoted_names, sorts_by_position,
};
pub(crate) use self::using::{check_bare_names, resolve_using};
pub(crate) use self::variables::Today;
pub(crate) use self::views::WithScopes;
