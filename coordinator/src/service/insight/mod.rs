//! The host of `tagma-insight`, which has the use cases.

mod audience_sql;
mod host;
mod snapshot;

pub(crate) use self::host::InsightHost;
pub(super) use self::snapshot::{InsightSnapshot, RoutedQuery};
