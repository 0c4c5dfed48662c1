//! Bind parameters: `$1`, `$2` and so on, or `?`.
//!
//! Values are written into the text as literals before anything else reads it. The guard, the
//! audit log and the workers therefore see an ordinary query.

mod literals;
mod statement;
mod types;

pub(super) use self::literals::array_elements;
pub use self::statement::ParameterizedSql;
pub use self::types::{ParameterType, ScalarType};
