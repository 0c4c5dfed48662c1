//! The layer around every served call: request id, metrics, span, and error details.

mod error_format;
mod methods;
mod observed;
mod served_call;
#[cfg(test)]
mod tests;

pub(crate) use self::error_format::ErrorFormat;
pub use self::observed::{CallSettings, ObservedRoutes};
