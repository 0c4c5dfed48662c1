//! Scheduled exports. The logic is in `tagma_exports`, and `tasks::snapshots` runs it.

mod calls;
mod documents;
mod host;
mod source;

pub(super) use self::calls::named;
pub(crate) use self::calls::{VisibleExports, control, list};
pub(super) use self::documents::{key_changes, stage};
pub(crate) use self::host::set_environment;
