//! Connectors: their records in the catalog, and the calls that manage them.
//!
//! `tagma_load::connector` reads the sources, and `tasks::connectors` runs it on the leader.

mod calls;
pub(crate) mod contacts;
mod documents;
mod environment;
mod host;
pub(crate) mod inbound;
mod records;
mod sample;
mod secrets;

pub(crate) use self::calls::{ConnectorMonitors, control, reset, save, status};
pub(super) use self::documents::{key_changes, stage};
pub(crate) use self::environment::OperatorLimits;
pub(crate) use self::host::{JobFactory, JobInputs};
pub(crate) use self::records::StoredConnector;
pub(crate) use self::sample::{DatabaseAccess, ImportScope};
