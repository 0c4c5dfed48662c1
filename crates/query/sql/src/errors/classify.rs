//! Which kind of error DataFusion's errors are.

use datafusion::common::DataFusionError;
use tagma_core::ErrorKind;
use tagma_core::error::find_cause;

use super::gather::GatherError;
use super::people::PeopleError;
use crate::limits::Stopped;
use crate::run;

/// What the caller of a query should do about `error`.
///
/// Damage that the verified reader found surfaces wrapped in errors of Parquet, the object store
/// and DataFusion: it is looked for first.
pub(crate) fn kind_of(error: &DataFusionError) -> ErrorKind {
    if let Some(found) = run::find(error) {
        return found.kind();
    }
    if let Some(found) = find_cause::<PeopleError>(error) {
        return found.kind();
    }
    if let Some(found) = find_cause::<GatherError>(error) {
        return found.kind;
    }
    if find_cause::<Stopped>(error).is_some() {
        return ErrorKind::Timeout;
    }
    match error.find_root() {
        DataFusionError::ResourcesExhausted(_) => ErrorKind::Exhausted,
        DataFusionError::ObjectStore(_) | DataFusionError::IoError(_) => ErrorKind::Unavailable,
        DataFusionError::Internal(_)
        | DataFusionError::ExecutionJoin(_)
        | DataFusionError::External(_)
        | DataFusionError::Configuration(_) => ErrorKind::Internal,
        _ => ErrorKind::Invalid,
    }
}

/// The innermost cause of an exhaustion. Each wrapper repeats its text, and a worker's message
/// starts with the advice that the caller adds too.
pub(crate) fn exhaustion_cause(error: &DataFusionError) -> DataFusionError {
    let text = match find_cause::<GatherError>(error) {
        Some(remote) => remote.message.clone(),
        None => error.find_root().strip_backtrace(),
    };
    let cause = text.rsplit("Resources exhausted: ").next();
    DataFusionError::ResourcesExhausted(cause.unwrap_or_default().to_owned())
}
